// All that a stranger reaches, with TLS in front: the handshake, frames and hellos, and Redis commands before AUTH.
// Input: u8 how | u8 how the bytes are cut | u16 a byte on the wire that is changed, if it is there | the bytes.
// Bits of `how`: 1 the port for nodes; 2 the bytes go through TLS; 4 they follow a good ClientHello; 8 one is changed.
#include "actors/link/frame.hpp"
#include "actors/link/hello.hpp"
#include "tests/deep/fuzz/input.hpp"
#include "tests/server/app/fake_node.hpp"
#include "tests/support/certificates.hpp"

using namespace troupe;
using namespace troupe::testing;

namespace {

void hear_as_node(std::string_view plain) {
  frame_parser frames;
  frames.feed(plain);
  while (const auto came = frames.next())
    if (const auto words = decode_hello(came->head))
      TROUPE_ASSERT(judge({"troupe", peer_id{1}, {{1}}, 1, {1}}, {}, *words), "nobody is believed who is no member");
}

void hear_as_gateway(std::string_view plain) {
  resp::fake_node node;
  // Longer than any input.
  node.known.settings = resp::server_settings{resp::server_settings::pairs{{"requirepass", std::string(5000, 'p')}}};
  node.known.access.start(true);
  const auto client = node.connect();
  static_cast<void>(node.ask(client, plain));
  TROUPE_ASSERT(!node.clients.at(client)->core.client().as.may, "nobody logs in without the password");
  TROUPE_ASSERT(node.store.last_index() == 0, "a stranger writes no entry");
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  static const test_authority ca;
  static const auto of_server = ca.trusted_by(ca.node(1));
  static const auto of_dialer = ca.trusted_by(ca.node(2));
  fuzz::input in{bytes, size};
  const auto how = in.byte();
  const auto cuts = in.byte();
  auto changed_at = in.number(2);
  std::string said{in.rest()};
  const bool is_node = (how & 1) != 0;
  const bool is_encrypted = (how & 2) != 0;
  const bool is_changed = (how & 8) != 0;
  if (is_node && is_encrypted && (how & 4) != 0) { // As a hello with a good checksum, or nothing else would be fuzzed.
    std::vector<char> frame;
    append_frame(frame, link_frame::hello, said);
    said = fuzz::view(frame);
  }

  tls_end server{of_server, is_node ? tls::from_node("troupe") : tls::from_client("troupe", false)};
  tls_end dialer{of_dialer, {.is_dialing = true, .needs_certificate = false}};
  const auto carry = [&](std::string wire) {
    if (is_changed && changed_at < wire.size())
      wire[changed_at] = static_cast<char>(wire[changed_at] ^ (cuts | 1));
    changed_at -= wire.size();
    for (fuzz::pieces cut{wire, cuts}; cut.any();)
      server.hear(fuzz::view(cut.next()));
    dialer.hear(server.take());
  };
  if ((how & 6) != 0)
    carry(dialer.take());
  if (is_encrypted && dialer.session.can_send())
    dialer.say(said);
  carry(is_encrypted ? dialer.take() : said);

  if (server.session.state() != tls::session::phase::plain)
    TROUPE_ASSERT(server.heard.empty() || (is_encrypted && server.heard == said), "only what was encrypted passes");
  TROUPE_ASSERT(!is_encrypted || is_changed || server.heard == said, "and that does, however it is cut");
  is_node ? hear_as_node(server.heard) : hear_as_gateway(server.heard);
  return 0;
}
