#include "app/cli/options/plain_text.hpp"

#include <doctest/doctest.h>

#include <string_view>

using namespace troupe;

namespace {

std::string in_utf16(std::u16string_view text, bool is_little_endian) {
  std::string bytes;
  for (const char16_t unit : text) {
    const auto high = static_cast<char>(unit >> 8);
    const auto low = static_cast<char>(unit & 0xff);
    (bytes += is_little_endian ? low : high) += is_little_endian ? high : low;
  }
  return bytes;
}

std::string read(const std::string& bytes) {
  const auto result = as_plain_text({bytes, std::nullopt});
  CHECK(!result.wrong);
  return result.text;
}

} // namespace

TEST_CASE("A file says the same in UTF-8 and UTF-16, with any line ends") {
  const std::string plain = "a = 1\n# \xc3\xbc \xe2\x82\xac \xf0\x9d\x84\x9e\n\nb\n";
  CHECK(read(plain) == plain);
  CHECK(read("\xef\xbb\xbf" + plain) == plain);
  CHECK(read("a = 1\r\n# \xc3\xbc \xe2\x82\xac \xf0\x9d\x84\x9e\r\n\r\nb\r\n") == plain);
  CHECK(read("a = 1\r# \xc3\xbc \xe2\x82\xac \xf0\x9d\x84\x9e\r\rb\r") == plain);
  const std::u16string_view marked = u"\ufeffa = 1\r\n# \u00fc \u20ac \U0001d11e\r\n\r\nb\r\n";
  CHECK(read(in_utf16(marked, true)) == plain);
  CHECK(read(in_utf16(marked, false)) == plain);
  CHECK(read("\xfc\n") == "\xfc\n"); // Whoever reads it judges that.
  CHECK(read("").empty());
}

TEST_CASE("Bytes that are no text are refused, with what to do") {
  const std::u16string half_a_pair{0xfeff, 0xd834, u'a'}, wrong_half{0xfeff, 0xdd1e, 0xd834};
  for (const auto& bytes : {in_utf16(u"a", true), in_utf16(half_a_pair, true), in_utf16(wrong_half, false),
                            in_utf16(u"\ufeffa", true) + "b", std::string{"\xff\xfe\0\0a\0\0\0", 8}}) {
    const auto result = as_plain_text({bytes, std::nullopt});
    REQUIRE(result.wrong);
    CHECK(result.wrong->find("save it as UTF-8") != std::string::npos);
  }
  CHECK(*as_plain_text({"", "No such file"}).wrong == "No such file");
}
