// Nodes of the first release speak version 1 of the link, and refuse any other to the byte.
#include "tests/links/host.hpp"
#include "tests/links/raw_end.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::testing;

namespace {

const link_identity old_two{"test", peer_id{2}, disk(2), 1, {20}};

/// The frames that the first release puts on the wire, in hexadecimal digits.
std::string bytes_of(std::string_view digits) {
  std::string bytes;
  for (std::size_t at = 0; at + 1 < digits.size(); at += 2)
    bytes.push_back(static_cast<char>(std::stoi(std::string{digits.substr(at, 2)}, nullptr, 16)));
  return bytes;
}

/// Node 2 to node 1, and node 1's answer.
const auto old_hello = bytes_of("3e0000002156be7a01000000000000003e0000005452504c010001020000000000000001000000000000"
                                "00d15c00000000000000000000000000020100000000000000011400000000000000040074657374");
const auto old_answer = bytes_of("3e000000c97f920802000000000000003e0000005452504c010001010000000000000002000000000000"
                                 "00d15c00000000000000000000000000010100000000000000010a00000000000000040074657374");
/// Node 2 to a caller that speaks version 2.
const auto old_refusal = bytes_of("3d0000002382d48405000000000000003d000000020039006e6f6465203220737065616b732070726f74"
                                  "6f636f6c2076657273696f6e20312c20746865206f7468657220656e642076657273696f6e2032");

/// Plays a node of the first release at its door, as it meets a newer one: refuses versions 5 to 2, and hears
/// version 1.
raw_end welcome_as_old(raw_door& door) {
  for (const int version : {5, 4, 3, 2}) {
    auto first = door.accept();
    CHECK(decode_hello(first.hear().value().second)->version == version);
    REQUIRE(first.say(old_refusal));
    CHECK(first.is_closed_by_other());
  }
  auto second = door.accept();
  const auto words = second.hear().value();
  CHECK(words.first == link_frame::hello);
  CHECK(words.second == encode(introduce(options_of(1).me, peer_id{2}, 1)));
  REQUIRE(second.say(link_frame::hello_ack, encode(introduce(old_two, peer_id{1}, 1))));
  return second;
}

} // namespace

TEST_CASE("a node of the first release is answered in its own version, to the byte") {
  host one{options_of(1)};
  one.open({{peer_id{2}, {"127.0.0.1", free_port()}}});
  auto end = raw_end::dial(one.door.bound.port);
  REQUIRE(end.say(old_hello));
  CHECK(end.hear_bytes(old_answer.size()) == old_answer);
  REQUIRE(end.say(encode(heartbeat(2, 1, 5))));
  CHECK(await<append_entries>(one.local).number == 5);
}

TEST_CASE("a node that is refused for its version asks again in version 1, and in its own when the link is made anew") {
  raw_door door;
  host one{options_of(1)};
  one.open({{peer_id{2}, {"127.0.0.1", door.port()}}});
  {
    auto old = welcome_as_old(door);
    one.await_up(2);
    one.tell(2, heartbeat(1, 2, 7));
    CHECK(old.hear_past_pings().first == static_cast<link_frame>(message_type::append_entries));
  }
  auto old = welcome_as_old(door);
  one.await_up(2);
}

TEST_CASE("a caller of version 2 is answered in version 2") {
  host one{options_of(1)};
  one.open({{peer_id{2}, {"127.0.0.1", free_port()}}});
  auto end = raw_end::dial(one.door.bound.port);
  REQUIRE(end.say(link_frame::hello, encode(introduce(old_two, peer_id{1}, 2))));
  const auto answer = end.hear();
  REQUIRE(answer);
  CHECK(decode_hello(answer->second)->version == 2);
}
