// Values as the bytes that logs and snapshots hold.
#include "troupe/replicated_machine.hpp"

#include <caf/optional.hpp>
#include <caf/sec.hpp>
#include <caf/variant.hpp>
#include <doctest/doctest.h>

#include <deque>
#include <map>
#include <unordered_map>
#include <unordered_set>

namespace troupe::library::inspection_test {

using namespace std::string_literals;
using typed_parts::load_value;

enum class colour : std::uint8_t { red, green };

struct point {
  std::int16_t x = 0;
  std::string name;
  friend bool operator==(const point&, const point&) = default;
};
template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, point& p) {
  return f(caf::meta::type_name("point"), p.x, p.name);
}

struct grown_point : point {
  std::int32_t z = 7;
  bool is_loaded = false;
};
auto inspect(auto& f, grown_point& p) {
  return f(p.x, p.name, p.z, caf::meta::load_callback([&] {
             p.is_loaded = true;
             return p.x < 0 ? caf::make_error(caf::sec::invalid_argument) : caf::error{};
           }));
}

std::string bytes_of(const auto& value) {
  std::string bytes;
  typed_parts::save_value(value, bytes);
  return bytes;
}

template <class T>
bool survives(const T& value) {
  return load_value<T>(bytes_of(value)) == value;
}

TEST_CASE("The bytes of values never change") {
  CHECK(bytes_of(point{-2, "ab"}) == "\xfe\xff\2ab");
  CHECK(bytes_of(std::tuple{true, colour::green, 1.0F}) == "\1\1\0\0\x80\x3f"s);
  CHECK(bytes_of(std::vector<std::optional<char>>{'a', {}}) == "\2\1a\0"s);
  CHECK(bytes_of(std::variant<int, char>{'a'}) == "\1a");
  CHECK(bytes_of(std::string(300, 'x')).substr(0, 3) == "\xac\2x");
  std::string message;
  tags<tag<"at", point>>::save(point{1, ""}, message);
  CHECK(message == "\2at\1\0\0"s);
}

TEST_CASE("A vector of bytes has the encoding of any other container") {
  const std::vector<std::uint8_t> all{0, 1, 0x80, 0xff};
  CHECK(bytes_of(all) == bytes_of(std::deque<std::uint8_t>{all.begin(), all.end()}));
  CHECK(bytes_of(std::vector{std::byte{0xfe}}) == "\1\xfe");
  CHECK(survives(std::tuple{all, std::vector<signed char>{-1}, std::vector<char>{}, std::vector{std::byte{7}}}));
  CHECK_THROWS_WITH(static_cast<void>(load_value<std::vector<char>>("\xff\xff\xff\xff\x7f"
                                                                    "ab")),
                    "bytes are missing");
}

TEST_CASE("The elements of a hashed container are sorted by their unsigned bytes") {
  const std::unordered_map<std::string, std::unordered_set<char>> nested{
      {"\xff", {}}, {"ab", {'z', '\x80'}}, {"c", {}}};
  CHECK(bytes_of(nested)
        == "\3"
           "\1c\0"
           "\1\xff\0"
           "\2ab\2z\x80"s);
}

TEST_CASE("Every kind of value comes back as it was") {
  CHECK(survives(std::map<std::string, std::vector<point>>{{"a", {{1, "b"}, {-1, ""}}}, {"", {}}}));
  CHECK(survives(std::tuple{-0.5, std::numeric_limits<std::int64_t>::min(), caf::atom("x"), std::array{1, 2}}));
  CHECK(survives(std::pair{caf::timestamp{caf::timespan{-5}}, std::chrono::minutes{3}}));
  CHECK(survives(std::vector<bool>{true, false, true}));
  CHECK(survives(std::set<colour>{colour::green}));
  CHECK(survives(std::variant<std::monostate, point>{point{3, "c"}}));
  CHECK(survives(std::vector<caf::optional<int>>{1, caf::none}));
  CHECK(survives(caf::variant<int, std::string>{"v"s}));
}

TEST_CASE("Equal hash tables have equal bytes, whatever their history") {
  std::unordered_map<int, int> rising;
  std::unordered_map<int, int> falling(1000);
  for (int i = 0; i < 50; ++i) {
    rising[i] = i;
    falling[49 - i] = 49 - i;
  }
  CHECK(bytes_of(rising) == bytes_of(falling));
  CHECK(survives(rising));
}

TEST_CASE("Bytes that do not fit are refused, but a state may gain fields at its end") {
  const auto bytes = bytes_of(point{1, "name"});
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK_THROWS_WITH(static_cast<void>(load_value<point>(bytes.substr(0, size))), "bytes are missing");
  CHECK_THROWS_WITH(static_cast<void>(load_value<point>(bytes + 'x')), "bytes are left over");
  CHECK_THROWS(static_cast<void>(load_value<std::string>(std::string(20, '\xff'))));
  CHECK_THROWS(static_cast<void>(load_value<std::variant<char>>("\1a")));
  CHECK_THROWS(static_cast<void>(load_value<grown_point>(bytes)));
  const auto grown = load_value<grown_point>(bytes, true);
  CHECK(grown.name == "name");
  CHECK(grown.z == 7);
  CHECK(grown.is_loaded);
  CHECK_THROWS(static_cast<void>(load_value<grown_point>(bytes_of(point{-1, ""}), true)));
}

} // namespace troupe::library::inspection_test
