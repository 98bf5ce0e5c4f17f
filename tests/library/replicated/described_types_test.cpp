// Each way to describe a type in CAF 1.1's manual: the value comes back as from CAF's serializer, or it is refused.
// With CAF 0.17, the same forms run through Troupe's inspectors alone.
#include "tests/library/replicated/log_lines.hpp"
#include "tests/support/caf_versions.hpp"
#include "troupe/replicated.hpp"

#include <deque>
#include <list>
#include <numeric>
#include <unordered_map>

#ifdef TROUPE_CAF_1
#include <caf/ipv4_endpoint.hpp>
#include <caf/ipv6_address.hpp>
#include <caf/uuid.hpp>
#endif

namespace troupe::library::described_types_test {

using namespace std::string_literals;
using doctest::Contains;
using typed_parts::layout_inspector;
using typed_parts::load_value;

std::string bytes_of(const auto& value) {
  std::string bytes;
  typed_parts::save_value(value, bytes);
  return bytes;
}

template <class Field>
struct holder {
  using messages = tags<tag<"set", int>>;
  void handle(int) {}
  friend bool inspect(auto& f, holder& x) { return f.apply(x.field); }
  Field field{};
};

template <class T>
void check_comes_back(T sent) { // NOLINT(performance-unnecessary-value-param)
  CHECK_NOTHROW(replicated_machine<holder<T>>{});
  CHECK((load_value<T>(bytes_of(sent)) == sent));
#ifdef TROUPE_CAF_1
  T by_caf{};
  REQUIRE(compat::from_bytes(compat::to_bytes(sent), by_caf));
  CHECK((by_caf == sent));
#endif
}

/// `How` stands in for its `inspect`, so that each test can write one in place.
template <class How, class Value>
struct described {
  friend bool inspect(auto& f, described& x) { return How{}(f, x); }
  bool operator==(const described&) const = default;
  Value value{};
};

/// Checks a form, and that it stores what `Value` itself does.
template <class Value, class How>
void check_form(const Value& value, How) {
  using type = described<How, Value>;
  check_comes_back(type{value});
  CHECK(bytes_of(type{value}) == bytes_of(value));
  CHECK(layout_inspector::of_message<type>() == layout_inspector::of_message<Value>());
}

TEST_CASE("Described types: getters and setters") {
  check_form("text"s, [](auto& f, auto& x) {
    const auto get = [&x]() -> decltype(auto) { return std::as_const(x.value); };
    return f.object(x).fields(f.field("value", get, [&x](std::string&& text) { x.value = std::move(text); }));
  });
  check_form(7, [](auto& f, auto& x) {
    return f.apply([&x] { return x.value; }, [&x](int number) { return x.value = number, caf::error{}; });
  });
  for (const auto& each : {std::optional<int>{}, std::optional{3}})
    check_form(each, [](auto& f, auto& x) {
      return f.virtual_object("optional")
          .fields(f.field(
              "value", [&x] { return x.value.has_value(); }, [&x] { return x.value.value_or(0); },
              [&x] { x.value.reset(); }, [&x](int number) { return x.value = number, true; }));
    });
}

TEST_CASE("Described types: fallbacks, invariants and callbacks") {
  const auto is_positive = [](const auto& number) { return number > 0; };
  using predicate = std::remove_const_t<decltype(is_positive)>;
  for (const int each : {1, 5})
    check_form(each, [](auto& f, auto& x) {
      return f.object(x).fields(f.field("value", x.value).fallback(5).invariant(predicate{}));
    });
  for (const auto& each : {std::optional<int>{}, std::optional{3}})
    check_form(each,
               [](auto& f, auto& x) { return f.object(x).fields(f.field("value", x.value).invariant(predicate{})); });
  check_form(2, [](auto& f, auto& x) {
    int number = f.is_loading ? 0 : x.value;
    return f.object(x)
        .on_save([] { return true; })
        .on_load([&] { return x.value = number, true; })
        .fields(f.field("value", number));
  });
}

bool pass_sequence(auto& f, auto& all) {
  auto count = all.size();
  if (!f.begin_sequence(count))
    return false;
  all.resize(count);
  return std::ranges::all_of(all, [&f](auto& each) { return f.apply(each); }) && f.end_sequence();
}

template <class F, class Map>
bool pass_map(F& f, Map& all) {
  auto count = all.size();
  bool is_fine = f.begin_associative_array(count);
  std::vector<std::pair<typename Map::key_type, typename Map::mapped_type>> pairs{all.begin(), all.end()};
  pairs.resize(count);
  for (auto& [key, value] : pairs)
    is_fine = is_fine && f.begin_key_value_pair() && f.apply(key) && f.apply(value) && f.end_key_value_pair();
  if constexpr (F::is_loading)
    all = {pairs.begin(), pairs.end()};
  return is_fine && f.end_associative_array();
}

TEST_CASE("Described types: sequences, maps, tuples and objects by hand") {
  const std::list<std::string> texts{"a", "", "bc"};
  check_form(texts, [](auto& f, auto& x) { return pass_sequence(f, x.value); });
  check_form(texts, [](auto& f, auto& x) { return f.list(x.value); });
  const std::map<int, std::string> names{{1, "a"}, {2, "b"}};
  check_form(names, [](auto& f, auto& x) { return pass_map(f, x.value); });
  check_form(std::unordered_map<int, char>{{9, 'a'}, {2, 'b'}, {5, 'c'}},
             [](auto& f, auto& x) { return f.map(x.value); });
  check_form(std::tuple{1, "a"s}, [](auto& f, auto& x) { return f.tuple(x.value); });
  check_form(std::pair{1, 2.5}, [](auto& f, auto& x) {
    return f.begin_object(0, "pair") && f.begin_field("both") && f.begin_tuple(2) && f.value(x.value.first)
        && f.value(x.value.second) && f.end_tuple() && f.end_field() && f.end_object();
  });
}

TEST_CASE("Described types: variants and optionals") {
  check_comes_back(std::vector<std::variant<std::int32_t, std::string>>{7, "a"s});
  const auto by_hand = [](auto& f, auto& x) {
    bool is_present = x.value != 0;
    return f.begin_field("value", is_present) && (!is_present || f.apply(x.value)) && f.end_field();
  };
  for (const int each : {0, 4})
    check_comes_back(described<std::remove_const_t<decltype(by_hand)>, int>{each});
}

enum class weekday : std::uint8_t { monday, tuesday };
bool inspect(auto& f, weekday& x) {
  return f.apply([&x] { return static_cast<std::uint8_t>(x); },
                 [&x](std::uint8_t number) { return x = weekday{number}, number < 2; });
}

enum class colour : std::uint8_t { red, green };
auto inspect(auto& f, colour& x) {
  return compat::converted(
      f, [&x] { return x == colour::red ? "red"s : "green"s; },
      [&x](const std::string& name) { return x = name == "red" ? colour::red : colour::green, !name.empty(); });
}

struct paint {
  friend auto inspect(auto& f, paint& x) { return compat::fields(f, x, x.shade, x.day); }
  bool operator==(const paint&) const = default;
  colour shade = colour::red;
  weekday day = weekday::monday;
};

TEST_CASE("Described types: an enum is its number, or on both versions the value of compat::converted") {
  check_comes_back(std::set{weekday::tuesday});
  check_comes_back(std::set{colour::green});
  paint sent{colour::green, weekday::tuesday};
  check_comes_back(sent);
  CHECK(bytes_of(sent) == "\5green\1");
  CHECK((layout_inspector::of<paint>() == std::vector<std::uint64_t>{crc32c("(*(i1))"), crc32c("i1")}));
  CHECK_THROWS(static_cast<void>(load_value<paint>("\0\1"s)));

  CHECK(compat::to_bytes(sent) == "\1\1");
  paint received;
  CHECK((compat::from_bytes("\1\1", received) && received == sent));
}

struct printed {
  friend auto inspect(auto& f, printed& x) { return f(x.amount); }
  friend auto inspect(auto& f, const printed& x) { return f(x.amount, &x); }
  int amount = 0;
};
struct keeps_printed {
  friend auto inspect(auto& f, keeps_printed& x) { return f(x.all); }
  std::vector<printed> all;
};
struct copied {
  friend auto inspect(auto& f, copied x) { return f(x.amount); }
  int amount = 0;
};
struct sliced : copied {};

TEST_CASE("Described types: a second inspect for const objects is not used, and one by value is still found") {
  CHECK_NOTHROW(replicated_machine<holder<keeps_printed>>{});
  CHECK(load_value<keeps_printed>(bytes_of(keeps_printed{{{3}}})).all.at(0).amount == 3);
  CHECK_THROWS_AS(static_cast<void>(load_value<sliced>(bytes_of(sliced{{3}}))), typed_parts::lost_field);
}

template <int Fallback>
struct grown {
  friend bool inspect(auto& f, grown& x) {
    return f.object(x).fields(f.field("first", x.first), f.field("limit", x.limit).fallback(Fallback));
  }
  char first = 0;
  int limit = 10;
};

TEST_CASE("Described types: an appended field whose fallback is not its initial value is refused") {
  CHECK(load_value<grown<10>>("a", true).limit == 10);
  CHECK(load_value<grown<20>>(bytes_of(grown<20>{'a', 5}), true).limit == 5);
  CHECK_THROWS_WITH(static_cast<void>(load_value<grown<20>>("a", true)), Contains("\"limit\" has a fallback"));
}

struct amount {
  friend bool inspect(auto& f, amount& x) {
    return f.object(x).fields(f.field("cents", x.cents).invariant([](int cents) { return cents >= 0; }));
  }
  int cents = 0;
};
struct accounts {
  using messages = tags<tag<"add", amount>>;
  void handle(amount m) { all[0].cents += m.cents; }
  friend bool inspect(auto& f, accounts& x) { return f.apply(x.all); }
  std::unordered_map<int, amount> all;
};

TEST_CASE("Described types: a broken invariant is logged at the snapshot, and stops no replica") {
  using machine = replicated_machine<accounts>;
  const log_lines logged;
  machine first;
  const auto add = [&](int cents) {
    const auto content = machine::encode(amount{cents});
    const command committed{.index = {}, .term = {}, .leader_time = 0, .content = content};
    answer_list answers;
    CHECK(first.apply({&committed, 1}, answers) == 1);
    return first.why_no_message(content);
  };
  CHECK_FALSE(add(5).has_value());
  static_cast<void>(first.save());
  CHECK(logged.count("invariant_broken") == 0);

  CHECK(add(-4).has_value()); // A host refuses it from a client. But a timer or an older program may bring it.
  CHECK(add(-4).has_value());
  CHECK(logged.count("event=invariant_broken field=\"cents\" tag=\"add\"") == 1);
  const auto view = first.save();
  CHECK(logged.count("event=invariant_broken field=\"cents\" tag=\"\"") == 1);
  machine second;
  second.load(*view);
  CHECK(second.state().all.at(0).cents == -3);
  CHECK(logged.count("event=invariant_broken field=\"cents\" tag=\"\"") == 2);
}

#ifdef TROUPE_CAF_1

/// Types of another project, which only a specialization describes.
namespace vendor {

struct point {
  bool operator==(const point&) const = default;
  int x = 0;
  int y = 0;
};

/// The specialization passes only the elements up to `summed`. For the others, the elements do not restore it all.
enum class passes { list, field, by_hand, text, bytes, columns, summed, capacity, packed, resized };

template <passes How>
struct ring : std::deque<int> {
  ring() = default;
  ring(std::initializer_list<int> all) : std::deque<int>{all} {}
  void insert(const const_iterator& at, int each) {
    if (How != passes::resized || std::ssize(*this) < more)
      std::deque<int>::insert(at, each);
  }
  int more = 0;
};

/// Has no default constructor, and neither has its field.
struct shop {
  struct stock : ring<passes::capacity> {
    explicit stock(int /*capacity*/) {}
  };
  explicit shop(int capacity) : all{capacity} {}
  friend bool inspect(auto& f, shop& x) { return f.apply(x.all); }
  stock all;
};
struct street {
  friend bool inspect(auto& f, street& x) { return f.apply(x.first); }
  shop first{3};
};

struct base {
  friend bool inspect(auto& f, base& x) { return f.apply(x.number); }
  int number = 0;
};
struct derived : base {};

} // namespace vendor
} // namespace troupe::library::described_types_test

namespace vendor = troupe::library::described_types_test::vendor;

template <>
struct caf::inspector_access<vendor::point> : inspector_access_base<vendor::point> {
  static bool apply(auto& f, vendor::point& p) { return f.object(p).fields(f.field("x", p.x), f.field("y", p.y)); }
};

template <vendor::passes How>
struct caf::inspector_access<vendor::ring<How>> : inspector_access_base<vendor::ring<How>> {
  static bool apply(auto& f, vendor::ring<How>& x) {
    using vendor::passes;
    std::deque<int>& all = x;
    if constexpr (How == passes::list) {
      return f.list(x);
    } else if constexpr (How == passes::by_hand) {
      return troupe::library::described_types_test::pass_sequence(f, all);
    } else if constexpr (How == passes::text) {
      return f.apply([&] { return std::string(all.begin(), all.end()); },
                     [&](const std::string& text) { all.assign(text.begin(), text.end()); });
    } else if constexpr (How == passes::bytes) {
      std::vector<int> flat{all.begin(), all.end()};
      auto count = static_cast<std::uint32_t>(flat.size());
      const bool is_fine = f.apply(count) && (flat.resize(count), f.value(as_writable_bytes(make_span(flat))));
      return all.assign(flat.begin(), flat.end()), is_fine;
    } else if constexpr (How == passes::columns) {
      auto copy = all;
      return f.apply(copy) && f.apply(all) && copy.size() == all.size();
    } else if constexpr (How == passes::summed) {
      return f.object(x)
          .on_load([&] { return x.more = std::accumulate(all.begin(), all.end(), 0), true; })
          .fields(f.field("all", all).invariant([](const auto& each) { return each.size() < 4; }));
    } else if constexpr (How == passes::capacity) {
      return f.object(x).fields(f.field("capacity", x.more), f.field("all", all));
    } else if constexpr (How == passes::packed) {
      const auto get = [&] {
        auto both = all;
        return both.push_back(x.more), both;
      };
      return f.apply(get, [&](std::deque<int> both) { x.more = both.back(), both.pop_back(), all = both; });
    } else if constexpr (How == passes::resized) {
      return f.apply([&] { return all; }, [&](const std::deque<int>& loaded) { all = loaded, x.more = 100; });
    } else {
      return f.object(x).fields(f.field("all", all));
    }
  }
};

template <>
struct caf::inspector_access<vendor::shop::stock> {
  static bool apply(auto& f, vendor::ring<vendor::passes::capacity>& x) { return f.apply(x); }
};

template <>
struct caf::inspector_access<vendor::derived> : inspector_access_base<vendor::derived> {
  static bool apply(auto& f, vendor::derived& x) { return f.apply(x.number); }
};

namespace troupe::library::described_types_test {

template <class Field>
void check_refused() {
  CHECK_THROWS_WITH_AS(replicated_machine<holder<Field>>{}, Contains("does not restore all"), std::invalid_argument);
}

TEST_CASE("Described types: inspector_access") {
  using vendor::passes;
  check_comes_back(std::vector<vendor::point>{{1, 2}});
  const auto check_as_elements = []<passes How>(const vendor::ring<How>& ring) {
    check_comes_back(ring);
    CHECK(bytes_of(ring) == bytes_of(std::vector{1, 2}));
    CHECK((layout_inspector::of<holder<vendor::ring<How>>>() == layout_inspector::of<holder<std::vector<int>>>()));
  };
  check_as_elements(vendor::ring<passes::list>{1, 2});
  check_as_elements(vendor::ring<passes::field>{1, 2});
  check_as_elements(vendor::ring<passes::by_hand>{1, 2});
  check_as_elements(vendor::ring<passes::text>{1, 2});
  check_as_elements(vendor::ring<passes::bytes>{1, 2});
  check_as_elements(vendor::ring<passes::columns>{1, 2});
  check_as_elements(vendor::ring<passes::summed>{1, 2});
  check_refused<vendor::ring<passes::capacity>>();
  check_refused<std::map<int, vendor::ring<passes::packed>>>();
  check_refused<vendor::ring<passes::resized>>();
  check_refused<vendor::street>();
  CHECK(load_value<vendor::derived>(bytes_of(vendor::derived{{4}})).number == 4);
}

TEST_CASE("Described types: a container's specialization runs its callback and its invariant, and changes no element") {
  using summed = vendor::ring<vendor::passes::summed>;
  CHECK(load_value<summed>(bytes_of(summed{1, 2})).more == 3);
  const summed too_long{1, 2, 3, 4};
  std::string bytes;
  typed_parts::broken_invariant broken;
  typed_parts::save_value(too_long, bytes, &broken);
  CHECK(broken == "all");
  CHECK_THROWS(static_cast<void>(load_value<summed>(bytes)));

  using narrowed = vendor::ring<vendor::passes::text>;
  CHECK(load_value<narrowed>(bytes_of(narrowed{1000})).front() == 1000);
}

TEST_CASE("Described types: CAF's ids, strings and addresses serve everywhere") {
  const auto check_everywhere = []<class T>(const T& value, const std::string& bytes) {
    check_comes_back(value);
    check_comes_back(std::map<T, std::optional<T>>{{value, value}});
    CHECK(bytes_of(value) == bytes);
  };
  check_everywhere(caf::uuid{std::array<std::byte, 16>{std::byte{7}}}, '\7' + std::string(15, '\0'));
  check_everywhere(caf::cow_string{"ab"s}, "\2ab");
  check_everywhere(caf::ipv4_endpoint{caf::make_ipv4_address(1, 2, 3, 4), 5}, "\1\2\3\4\5\0"s);
  check_everywhere(caf::ipv6_address{{0x100}, {}}, '\1' + std::string(15, '\0'));
}

#endif

} // namespace troupe::library::described_types_test
