// A struct without an `inspect` is stored by its members, and `TROUPE_MESSAGES` lets CAF send it.
#include "tests/library/replicated/one_host.hpp"
#include "tests/support/caf_versions.hpp"
#include "troupe/scripted_cluster.hpp"

#include <cmath>
#include <unordered_map>

namespace plain_structs {

enum class colour : std::uint8_t { red, blue };

/// With `IsListed`, each of these has an `inspect` with all its members.
template <bool IsListed>
struct item {
  std::string name;
  colour shade = colour::red;
  bool operator==(const item&) const = default;
};

template <bool IsListed>
struct order {
  std::int64_t number = 0;
  item<IsListed> first;
  std::map<std::string, std::vector<item<IsListed>>> others;
  std::optional<item<IsListed>> gift;
  std::int16_t corners[2] = {};
  std::vector<order> parts;
  bool operator==(const order&) const = default;
};

auto inspect(auto& f, item<true>& x) {
  return troupe::compat::fields(f, x, x.name, x.shade);
}
auto inspect(auto& f, order<true>& x) -> decltype(troupe::compat::fields(f, x, x.number)) {
  return troupe::compat::fields(f, x, x.number, x.first, x.others, x.gift, x.corners, x.parts);
}

template <bool IsListed>
order<IsListed> sample() {
  order<IsListed> made{7, {"pen", colour::blue}, {{"box", {{"ink"}}}}, item<IsListed>{"card"}, {1, 2}, {}};
  made.parts.push_back({.number = 8, .first = {}, .others = {}, .gift = {}, .parts = {}});
  return made;
}

struct reversed {
  friend auto inspect(auto& f, reversed& x) { return troupe::compat::fields(f, x, x.b, x.a); }
  std::int8_t a = 1, b = 2;
};
struct heir : reversed {};

struct palette {
  std::vector<colour> colours;
  item<false> shared_with_the_first_block;
};

} // namespace plain_structs

struct group { // CAF has a type of that name.
  std::int32_t size = 0;
};

TROUPE_MESSAGES_FROM(plain_orders, 700, plain_structs::order<false>, group, std::map<std::int8_t, group>)
TROUPE_MESSAGES_FROM(plain_others, caf::id_block::plain_orders::end, plain_structs::heir, plain_structs::palette)

namespace troupe::library::plain_structs_test {

using namespace plain_structs;
using typed_parts::layout_inspector;

template <class T>
std::string bytes_of(const T& x) {
  std::string bytes;
  typed_parts::save_value(x, bytes);
  return bytes;
}

template <class T>
T reloaded(const T& x) {
  return typed_parts::load_value<T>(bytes_of(x));
}

TEST_CASE("A plain struct has the bytes and the layout of an inspect with all its members") {
  CHECK(bytes_of(sample<false>()) == bytes_of(sample<true>()));
  CHECK((reloaded(sample<false>()) == sample<false>()));
  CHECK(layout_inspector::of<order<false>>() == layout_inspector::of<order<true>>());
  CHECK(layout_inspector::of<order<false>>().size() == 6);
  CHECK(layout_inspector::of_message<order<false>>() == layout_inspector::of_message<order<true>>());
}

TEST_CASE("A type's own or inherited inspect comes before its members, for Troupe and for CAF") {
  heir x;
  CHECK(bytes_of(x) == "\2\1");
  CHECK(compat::to_bytes(x) == "\2\1");
}

namespace {
struct nothing {};
struct unusual : nothing {
  nothing empty;
  int table[2][2];
  std::variant<nothing, item<false>> either;
  std::unordered_map<int, item<false>> hashed;
};
struct only_a_base : unusual {};
} // namespace

#define TEN(x) x##0, x##1, x##2, x##3, x##4, x##5, x##6, x##7, x##8, x##9
struct hundred {
  char TEN(a), TEN(b), TEN(c), TEN(d), TEN(e), TEN(f), TEN(g), TEN(h), TEN(i), TEN(j);
};
#undef TEN

TEST_CASE("Empty members, C arrays, bases, local types and a hundred members are stored") {
  only_a_base x{};
  x.table[1][0] = 5;
  x.either = item<false>{"pen"};
  x.hashed[3].name = "ink";
  const auto again = reloaded(x);
  CHECK(again.table[1][0] == 5);
  CHECK(std::get<1>(again.either).name == "pen");
  CHECK(again.hashed.at(3).name == "ink");

  struct local {
    hundred many;
  } large{};
  large.many.j9 = 'z';
  CHECK(bytes_of(large) == std::string(99, '\0') + 'z');
  CHECK(layout_inspector::names_of<local>(false).places.back().name == "many@1:1");
  CHECK(typed_parts::member_names<hundred>.back() == "j9");
}

TEST_CASE("The constructor finds an omitted member within a plain struct") {
  struct outer {
    using messages = tags<tag<"set", int>>;
    void handle(int /*number*/) {}
    struct more : reversed {
      int forgotten = 0;
    } inner;
  };
  CHECK_THROWS_WITH(replicated_machine<outer>{}, doctest::Contains("more passes only 2 of its 3"));
}

TEST_CASE("TROUPE_MESSAGES gives the ids and names of CAF's macros, and a block can follow another") {
  using numbers = std::map<std::int8_t, ::group>;
  CHECK(caf::type_id<order<false>>::value == 700);
  CHECK(caf::type_id<numbers>::value == 702);
  CHECK(caf::type_id<heir>::value == 703);
  CHECK(caf::id_block::plain_others::end == 705);
  CHECK(std::is_same_v<caf::type_by_id<701>::type, ::group>);
  CHECK(std::string_view{caf::type_name<order<false>>::value} == "plain_structs::order<false>");
  CHECK(std::string_view{caf::type_name_by_id<702>::value} == "std::map<std::int8_t, group>");
  const node_system<caf::id_block::plain_orders, caf::id_block::plain_others> system;
}

TEST_CASE("CAF encodes a declared message as with an inspect, with the structs and enums within it") {
  auto plain = sample<false>();
  auto listed = sample<true>();
  CHECK(compat::to_bytes(plain) == compat::to_bytes(listed));
  order<false> loaded;
  REQUIRE(compat::from_bytes(compat::to_bytes(plain), loaded));
  CHECK((loaded == plain));
  CHECK(to_string(caf::make_message(::group{42})).contains("42"));

  palette colours{{colour::blue}, {"pen"}};
  palette again;
  REQUIRE(compat::from_bytes(compat::to_bytes(colours), again));
  CHECK((again.colours == colours.colours));
  CHECK(again.shared_with_the_first_block.name == "pen");
}

TEST_CASE("to_bytes throws for each number that would not come back") {
  const auto comes_back_or_throws = []<class Number>(Number number) {
    std::vector<Number> sent{number};
    try {
      std::vector<Number> loaded;
      return compat::from_bytes(compat::to_bytes(sent), loaded)
          && (loaded == sent || (std::isnan(number) && std::isnan(loaded.at(0))));
    } catch (const std::runtime_error&) {
      return !std::isnormal(number) && number != 0;
    }
  };
  const auto check_all = [&]<class Number>(std::numeric_limits<Number> limits) {
    for (const auto each : {limits.quiet_NaN(), limits.infinity(), limits.denorm_min(), limits.min() / 4, limits.min(),
                            limits.max(), Number{}, Number{-1.5}})
      CHECK_MESSAGE(comes_back_or_throws(each), each);
  };
  check_all(std::numeric_limits<float>{});
  check_all(std::numeric_limits<double>{});
}

TEST_CASE("A node_system takes a function that changes CAF's settings") {
  const node_system system{[](caf::actor_system_config& config) { compat::set(config, "scheduler.max-threads", 7); }};
  CHECK(caf::deep_to_string(system.config().content).contains("max-threads\" = 7"));
}

struct shop_1 {
  using messages = tags<tag<"sell", int>>;
  using effects = tags<tag<"sold", item<false>>, tag<"sum", int>>;
  int handle(int count, auto& context) {
    context.emit(item<false>{std::to_string(count)});
    context.emit(sold += count * context.version());
    return sold;
  }
  int sold = 0;
};

struct shop_2 {
  using version = state_version<2, shop_1>;
  using messages = shop_1::messages::with<tag<"note", caf::get_atom>>;
  using effects = shop_1::effects;
  static shop_2 convert(shop_1 old) { return {old, "new"}; }
  int handle(int count, auto& context) { return former.handle(count, context); }
  [[nodiscard]] std::string handle(caf::get_atom /*get*/) const { return note; }
  shop_1 former;
  std::string note;
};

TEST_CASE("Two versions share a handler, and a test reads the effects by their type") {
  replicated_cluster<shop_2> cluster;
  CHECK(cluster.request(3) == 6);
  CHECK(cluster.request(caf::get_atom_v) == "new");
  cluster.crash(cluster.leader());
  CHECK(cluster.request(4) == 14);
  cluster.advance(std::chrono::seconds{5});
  CHECK(cluster.effects<int>() == std::vector{6, 14});
  CHECK(cluster.effects<item<false>>().at(1).name == "4");
  CHECK(cluster.effects().size() >= 4);
}

} // namespace troupe::library::plain_structs_test
