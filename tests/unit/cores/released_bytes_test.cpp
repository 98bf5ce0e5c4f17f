// What the first release says on a link, every later one says to the byte: clusters are upgraded node by node.
#include "actors/link/frame.hpp"
#include "tests/unit/cores/codec_samples.hpp"
#include "troupe/entry.hpp"

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("each message between peers has the bytes that the first release gives it") {
  struct framed {
    unsigned type;
    std::size_t bytes;
    std::uint32_t checksum;
  };
  // As that program frames the same messages.
  constexpr framed released[] = {
      {16, 70, 0x0ca6e63b},  {17, 54, 0xbb638908},  {18, 1204, 0xee60d958}, {18, 108, 0x62a4f4e6},
      {19, 106, 0xce89019d}, {32, 208, 0x3a5f4032}, {33, 105, 0xd5acc1a6},  {20, 44, 0x031f9c5d},
      {21, 85, 0x777a9291},  {22, 81, 0x0a2f0dc9},  {22, 61, 0x72e32a1d},
  };
  const auto messages = testing::sample_messages();
  REQUIRE(messages.size() == std::size(released));
  for (std::size_t i = 0; i < messages.size(); ++i) {
    CAPTURE(released[i].type);
    std::vector<char> out;
    append_frame(out, messages[i]);
    CHECK(static_cast<unsigned>(messages[i].type) == released[i].type);
    CHECK(out.size() == released[i].bytes);
    CHECK(crc32c({out.data(), out.size()}) == released[i].checksum);
  }
}
