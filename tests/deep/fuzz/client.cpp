// The stream between a remote client and its host, as either end receives it. Input: u8 how to cut | u8 | the stream.
// If the second byte is odd, a sound hello comes first.
#include "actors/connect/client_connections.hpp"
#include "actors/connect/handle_core.hpp"
#include "actors/connect/host_connection.hpp"
#include "tests/deep/fuzz/checksums.hpp"
#include "tests/deep/fuzz/input.hpp"

using namespace troupe;

namespace {

using chunks = std::vector<std::vector<char>>;

/// Returns the messages that reach the port.
std::vector<std::string> receive_at_host(const chunks& stream) {
  client_connections host{{.cluster = "troupe", .most_connections = 1}};
  static_cast<void>(host.step(connection_event::accepted{1, "client"}, {}));
  std::vector<std::string> messages;
  for (const auto& each : stream) {
    const std::vector<char> piece(each.begin(), each.end()); // A view that outlives its step is then found.
    for (auto& [id, bytes] : host.step(connection_event::received{1, fuzz::view(piece)}, {}).for_port) {
      static_cast<void>(decode_handle_message(bytes));
      messages.push_back(std::move(bytes));
    }
  }
  return messages;
}

void receive_at_handle(const chunks& stream) {
  handle_core handle{{"host"}, {"signature"}, std::chrono::seconds{30}};
  const auto step = [&handle](auto event) {
    const bool is_closed = !handle.step(std::move(event), {}).closes.empty();
    return handle.step(handle_event::flush{}, {}).closes.empty() && !is_closed;
  };
  step(handle_event::request{1, 1, 0, "fields"});
  step(handle_event::looked_up{0, std::vector<std::string>{"host"}});
  host_connection host{"troupe"};
  for (const auto& each : stream) {
    const auto out = host.step(fuzz::view(each));
    if (out.is_accepted)
      step(handle_event::connected{0});
    for (const auto& message : out.messages)
      if (!step(handle_event::received{0, message}))
        return;
    if (out.end)
      return;
  }
}

chunks with_first(link_frame type, chunks stream, bool is_wanted) {
  if (is_wanted)
    append_frame(*stream.emplace(stream.begin()), type, encode(client_hello{.cluster = "troupe"}));
  return stream;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  fuzz::input in{bytes, size};
  const auto how = in.byte();
  const bool has_hello = in.byte() % 2 != 0;
  const auto stream = in.rest();
  chunks cut;
  for (fuzz::pieces all{stream, how}; all.any();)
    cut.push_back(all.next());
  const chunks whole{{stream.begin(), stream.end()}};
  TROUPE_ASSERT(receive_at_host(with_first(link_frame::client_hello, cut, has_hello))
                    == receive_at_host(with_first(link_frame::client_hello, whole, has_hello)),
                "a stream means the same however it is cut");
  receive_at_handle(with_first(link_frame::hello_ack, cut, has_hello));
  return 0;
}

extern "C" std::size_t LLVMFuzzerMutate(std::uint8_t* bytes, std::size_t size, std::size_t most);

extern "C" std::size_t LLVMFuzzerCustomMutator(std::uint8_t* bytes, std::size_t size, std::size_t most, unsigned seed) {
  size = LLVMFuzzerMutate(bytes, size, most);
  if (seed % 4 != 0 && size > 2)
    fuzz::mend_frames({reinterpret_cast<char*>(bytes) + 2, size - 2}, false);
  return size;
}
