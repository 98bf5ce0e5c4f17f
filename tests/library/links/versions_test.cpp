// Releases before 0.7 speak older versions of the link, and are refused with the upgrade step.
#include "tests/library/links/host.hpp"
#include "tests/library/links/raw_end.hpp"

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

/// Node 2 to node 1.
const auto old_hello = bytes_of("3e0000002156be7a01000000000000003e0000005452504c010001020000000000000001000000000000"
                                "00d15c00000000000000000000000000020100000000000000011400000000000000040074657374");
/// Node 2 to a caller that speaks version 2.
const auto old_refusal = bytes_of("3d0000002382d48405000000000000003d000000020039006e6f6465203220737065616b732070726f74"
                                  "6f636f6c2076657273696f6e20312c20746865206f7468657220656e642076657273696f6e2032");

} // namespace

TEST_CASE("a caller of an older version is refused with the upgrade step") {
  host one{options_of(1)};
  one.open({{peer_id{2}, {"127.0.0.1", free_port()}}});
  auto end = raw_end::dial(one.door.bound.port);
  SUBCASE("version 1") {
    REQUIRE(end.say(old_hello));
  }
  SUBCASE("version 4") {
    REQUIRE(end.say(link_frame::hello, encode(introduce(old_two, peer_id{1}, 4))));
  }
  const auto notice = end.hear_closing();
  CHECK(notice.reason == link_refusal::wrong_version);
  CHECK(notice.words.ends_with("to release 0.8 first, or stop all nodes and start them with the new program"));
}

TEST_CASE("a node that an older release refuses reports that, and links once the other end is upgraded") {
  raw_door door;
  host one{options_of(1)};
  one.open({{peer_id{2}, {"127.0.0.1", door.port()}}});
  {
    auto old = door.accept();
    REQUIRE(old.hear());
    REQUIRE(old.say(old_refusal));
    CHECK(await<link_refused>(one.listener).reason == link_refusal::wrong_version);
  }
  const auto upgraded = door.welcome(old_two);
  one.await_up(2);
}
