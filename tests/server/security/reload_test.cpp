// A reload of certificates among many connections of one event loop.
#include "actors/loop/sockets.hpp"
#include "tests/support/certificates.hpp"

#include <doctest/doctest.h>

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <deque>

using namespace troupe;
using namespace troupe::testing;

namespace {

struct counting_owner final : stream_owner {
  void on_stream_connection(stream&) override {}
  void hear_bytes(stream&, std::string_view bytes) override { received += bytes; }
  void on_stream_sent(stream&, std::size_t) override {}
  void on_stream_end_of_input(stream&) override {}
  void on_stream_end(stream&) override { ++ended; }

  std::string received;
  std::size_t ended = 0;
};

void take_turn(sockets& all) {
  all.wait(instant{});
  all.send_flushed();
}

/// A client whose handshake with a stream of `all` is complete.
struct open_client {
  open_client(sockets& all, stream_owner& owner, const tls::shared_credentials& of_node,
              const tls::shared_credentials& own)
      : end{own, tls::to_host("127.0.0.1")} {
    REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, descriptors.data()) == 0);
    at_node = &all.add(descriptors[0], owner);
    at_node->start_tls(of_node, tls::from_client("troupe", true));
    for (int i = 0; i < 10 && !at_node->tls_session()->can_send(); ++i) {
      send();
      take_turn(all);
      receive();
    }
    REQUIRE(at_node->tls_session()->can_send());
  }
  ~open_client() { ::close(descriptors[1]); }

  void send() {
    const auto bytes = end.take();
    REQUIRE(::write(descriptors[1], bytes.data(), bytes.size()) == std::ssize(bytes));
  }
  void receive() {
    std::array<char, 4096> some{};
    for (ssize_t count = 0; (count = ::read(descriptors[1], some.data(), some.size())) > 0;)
      end.hear({some.data(), static_cast<std::size_t>(count)});
  }

  tls_end end;
  std::array<int, 2> descriptors{};
  stream* at_node = nullptr;
};

} // namespace

TEST_CASE("TLS: a reload ends hundreds of revoked connections over several turns, and none passes a byte meanwhile") {
  constexpr auto count = sockets::turn_renewals + 50;
  const test_authority ca;
  const auto revoked = ca.client();
  const auto before = ca.trusted_by(ca.node(1));
  const auto of_revoked = ca.trusted_by(revoked);
  counting_owner owner;
  counting_owner other_owner;
  sockets all;
  std::deque<open_client> clients;
  for (std::size_t i = 0; i < count; ++i)
    clients.emplace_back(all, owner, before, of_revoked);
  open_client trusted{all, owner, before, ca.trusted_by(ca.client())};
  const open_client not_reloaded{all, other_owner, before, of_revoked};

  all.renew_tls(owner, ca.trusted_by(ca.node(1), ca.revoking(revoked)));
  auto& sender = clients[count - 1];
  auto& receiver = clients[count - 2];
  sender.end.say("revoked");
  sender.send();
  trusted.end.say("trusted");
  trusted.send();
  receiver.at_node->output().push_back('x');
  receiver.at_node->flush();
  take_turn(all);
  CHECK(owner.ended < count);
  for (int turn = 0; turn < 10 && owner.ended < count; ++turn)
    take_turn(all);
  CHECK(owner.ended == count);
  CHECK(other_owner.ended == 0);
  CHECK(owner.received == "trusted");
  receiver.receive();
  CHECK(receiver.end.heard.empty());
}
