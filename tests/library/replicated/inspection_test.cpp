// Values as the bytes that logs and snapshots hold.
#include "tests/support/caf_versions.hpp"
#include "troupe/replicated_machine.hpp"

#include <doctest/doctest.h>

#include <deque>
#include <filesystem>
#include <map>
#include <unordered_map>
#include <unordered_set>

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-result" // CAF 1.1 wants the error of each `f(...)` used.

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
#ifdef TROUPE_CAF_1
  return f(p.x, p.name);
#else
  return f(caf::meta::type_name("point"), p.x, p.name);
#endif
}

struct grown_point : point {
  std::int32_t z = 7;
  bool is_loaded = false;
};
auto inspect(auto& f, grown_point& p) {
  return f(p.x, p.name, p.z, load_callback([&] {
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
  CHECK(survives(std::tuple{-0.5, std::numeric_limits<std::int64_t>::min(), std::array{1, 2}}));
  CHECK(survives(std::pair{caf::timestamp{caf::timespan{-5}}, std::chrono::minutes{3}}));
  CHECK(survives(std::vector<bool>{true, false, true}));
  CHECK(survives(std::set<colour>{colour::green}));
  CHECK(survives(std::variant<std::monostate, point>{point{3, "c"}}));
#ifndef TROUPE_CAF_1
  CHECK(survives(caf::atom("x")));
  CHECK(survives(std::vector<caf::optional<int>>{1, caf::none}));
  CHECK(survives(caf::variant<int, std::string>{"v"s}));
#endif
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

/// `How` stands in for its `inspect`, so that each test can write one in place.
template <class How>
struct record {
  friend caf::error inspect(auto& f, record& x) { return How{}(f, x); }
  std::filesystem::path path;
  std::string name;
  int count = 0;
  std::size_t cached = 0;
};

template <class How>
record<How> reloaded(How) {
  return load_value<record<How>>(bytes_of(record<How>{"/srv", "Name", 3, 4}));
}

auto after_load(auto act) {
  return load_callback([act] { return act(), caf::error{}; });
}

struct as_text {
  friend caf::error inspect(auto& f, as_text& x) {
    auto text = x.path.string();
    return f(text, after_load([&] { x.path = text; }));
  }
  std::filesystem::path& path;
};

/// A save would clear its path.
struct only_loads {
  friend caf::error inspect(auto& f, only_loads& x) {
    std::string text;
    auto failure = f(std::uint8_t{1}, text);
    x.path = text;
    return failure;
  }
  std::filesystem::path& path;
};

struct by_value {
  friend caf::error inspect(auto& f, by_value x) { return f(x.count); }
  int count = 0;
};

TEST_CASE("A value that is loaded into a temporary is an error, which names the type and the remedies") {
  using typed_parts::lost_field;
  CHECK_THROWS_AS(reloaded([](auto& f, auto& x) { return f(x.name, x.path.string()); }), lost_field);
  CHECK_THROWS_AS(reloaded([](auto& f, auto& x) { return f(std::uint8_t{1}, x.count + 0); }), lost_field);
  CHECK_THROWS_AS(reloaded([](auto& f, auto& x) { return f(std::make_tuple(x.name, x.count)); }), lost_field);
  CHECK_THROWS_AS(reloaded([](auto& f, auto& x) { return f(point{1, x.name}); }), lost_field);
  CHECK_THROWS_AS(reloaded([](auto& f, auto& x) { return f(x.path.string()), f(x.name); }), lost_field);
  CHECK_THROWS_AS(reloaded([](auto& f, auto& x) {
                    return f(std::tuple<int&, std::string>{x.count, x.name});
                  }),
                  lost_field);
  const auto lossy = [](auto& f, auto& x) { return f(x.path.string()); };
  using nested = std::unordered_map<int, std::optional<record<decltype(lossy)>>>;
  CHECK_NOTHROW(static_cast<void>(load_value<nested>(bytes_of(nested{{1, record<decltype(lossy)>{}}}))));
  CHECK_THROWS_AS(
      static_cast<void>(load_value<nested>(bytes_of(nested{{1, {{"", "", 0, 0}}}, {2, {{"/", "", 0, 0}}}}))),
      lost_field);
  for (const auto* words : {"the inspect of troupe::library::inspection_test::by_value ", "To keep", "To drop"})
    CHECK_THROWS_WITH(static_cast<void>(load_value<std::vector<by_value>>(bytes_of(std::vector{by_value{1}}))),
                      doctest::Contains{words});
}

TEST_CASE("Constants, ties, proxies and derived values load, also beside fields that a load changes") {
  const auto check_with = [](auto more) {
    using more_fields = decltype(more);
    CHECK(reloaded([](auto& f, auto& x) { return f(std::uint8_t{2}, x.count), more_fields{}(f, x); }).count == 3);
    CHECK(reloaded([](auto& f, auto& x) { return f(std::tie(x.count, x.cached)), more_fields{}(f, x); }).count == 3);
    CHECK(reloaded([](auto& f, auto& x) { return f(as_text{x.path}), more_fields{}(f, x); }).path == "/srv");
    CHECK(reloaded([](auto& f, auto& x) { return f(x.count * 2, x.count), more_fields{}(f, x); }).count == 3);
    CHECK(reloaded([](auto& f, auto& x) {
            return f(x.count, x.cached + 0, after_load([&] { x.cached = x.count + 1; })), more_fields{}(f, x);
          }).cached
          == 4);
    CHECK(reloaded([]<class F>(F& f, auto& x) {
            if constexpr (F::reads_state)
              return f(std::pair{std::uint8_t{1}, x.path.string()}), more_fields{}(f, x);
            else
              return f(only_loads{x.path}), more_fields{}(f, x);
          }).path
          == "/srv");
  };
  check_with([](auto& f, auto&) { return f(); });
  check_with([](auto& f, auto& x) { return f(x.name, after_load([&] { x.name += '!'; })); });
  CHECK(reloaded([](auto& f, auto& x) { return f(std::tie(x.count), after_load([&] { ++x.count; })); }).count == 4);
  CHECK(reloaded([](auto& f, auto& x) { return f(as_text{x.path}, after_load([&] { x.path /= "a"; })); }).path
        == "/srv/a");
}

TEST_CASE("A temporary that was appended since the save is no loss, and hides none") {
  const auto appended = [](auto& f, auto& x) { return f(x.count, after_load([&] { ++x.count; }), x.count + 1); };
  CHECK(load_value<record<decltype(appended)>>(bytes_of(7), true).count == 8);
  const auto lossy = [](auto& f, auto& x) { return f(x.count + 0, x.name); };
  CHECK_THROWS_AS(static_cast<void>(load_value<record<decltype(lossy)>>(bytes_of(7), true)), typed_parts::lost_field);
}

template <class T>
std::uint64_t layout_of() {
  return typed_parts::layout_inspector::of_message<T>();
}

TEST_CASE("A message's layout never changes, and ignores only what its bytes ignore") {
  CHECK(layout_of<std::tuple<point, std::optional<float>>>() == crc32c("i2*(i1,)?(f4,)"));
  CHECK(layout_of<int>() == layout_of<by_value>());
  CHECK(layout_of<int>() != layout_of<float>());
  CHECK(layout_of<point>() != layout_of<grown_point>());
  CHECK(layout_of<std::variant<int, int>>() != layout_of<std::variant<std::pair<int, int>>>());
  const auto proxied = [](auto& f, auto& x) { return f(as_text{x.path}); };
  CHECK(layout_of<record<decltype(proxied)>>() == layout_of<std::string>());
}

} // namespace troupe::library::inspection_test

#pragma GCC diagnostic pop
