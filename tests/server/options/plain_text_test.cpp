#include "app/cli/options/plain_text.hpp"
#include "app/cli/options/shown.hpp"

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
  CHECK(read("\xff\xfe").empty());
  for (const bool is_little_endian : {false, true}) // These grow the most, and only the first mark is one.
    CHECK(read(in_utf16(u"\ufeff\u20ac\ufeff\uffff", is_little_endian)) == "\xe2\x82\xac\xef\xbb\xbf\xef\xbf\xbf");
}

TEST_CASE("Bytes that are no text are refused, with what to do") {
  const std::u16string half_a_pair{0xfeff, 0xd834, u'a'}, wrong_half{0xfeff, 0xdd1e, 0xd834};
  for (const auto& bytes : {in_utf16(u"a", true), in_utf16(half_a_pair, true), in_utf16(wrong_half, false),
                            in_utf16(half_a_pair.substr(0, 2), false), in_utf16(u"\ufeffa", true) + "b",
                            std::string{"\xff\xfe\0\0a\0\0\0", 8}}) {
    const auto result = as_plain_text({bytes, std::nullopt});
    REQUIRE(result.wrong);
    CHECK(result.wrong->find("save it as UTF-8") != std::string::npos);
  }
  CHECK(*as_plain_text({"", "No such file"}).wrong == "No such file");
}

TEST_CASE("Text that is shown is cut between characters") {
  const std::string text = "a\xc3\xbc\xe2\x82\xac\xf0\x9d\x84\x9e";
  const std::size_t kept[] = {0, 1, 1, 3, 3, 3, 6, 6, 6, 6};
  for (std::size_t longest = 0; longest < text.size(); ++longest)
    CHECK(in_plain(text, longest) == text.substr(0, kept[longest]) + "...");
  CHECK(in_plain(text, text.size()) == text);
  CHECK(in_plain("\x80\x80\x80", 2) == R"(\x80\x80...)");
}

TEST_CASE("Text that is shown is UTF-8 without control characters") {
  CHECK(in_plain("\x1f ~\x7f\xc2\x80\xc2\x9f\xc2\xa0\xc3\x9b") == "\\x1f ~\\x7f\\xc2\\x80\\xc2\\x9f\xc2\xa0\xc3\x9b");
  CHECK(in_plain("\x9b[2J \xfc \xe2\x82") == R"(\x9b[2J \xfc \xe2\x82)");
  CHECK(in_plain("\xc0\x9b \xed\xa0\x80 \xf4\x90\x80\x80") == R"(\xc0\x9b \xed\xa0\x80 \xf4\x90\x80\x80)");
}
