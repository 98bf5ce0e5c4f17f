// An `inspect` that omits a data member is refused, and no healthy one is.
#include "tests/support/caf_versions.hpp"
#include "troupe/replicated_machine.hpp"

#include <doctest/doctest.h>

#include <any>
#include <filesystem>
#include <functional>
#include <map>
#include <mutex>
#include <numeric>

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-result" // CAF 1.1 wants the error of each `f(...)` used.

namespace troupe::library::omitted_members_test {

using doctest::Contains;

/// Derives from `Members`, and `How` stands in for its `inspect`. So each test can write one in place.
template <class Members, class How>
struct record : Members {
  friend auto inspect(auto& f, record& x) { return How{}(f, x); }
};

/// Returns the error for `T`, or "accepted".
template <class T>
doctest::String verdict() try {
  typed_parts::member_audit{}.require_whole<T>();
  return "accepted";
} catch (const std::invalid_argument& refusal) {
  return refusal.what();
}

template <class Members, class How>
doctest::String verdict(How /*inspect*/) {
  return verdict<record<Members, How>>();
}

auto after_load(auto act) {
  return load_callback([act] { return act(), caf::error{}; });
}

struct two {
  int a = 0;
  int b = 0;
};

struct whole : two {
  friend auto inspect(auto& f, whole& x) { return f(x.a, x.b); }
};

struct partial : two {
  friend auto inspect(auto& f, partial& x) { return f(x.a); }
};

constexpr auto names_partial = "the inspect of troupe::library::omitted_members_test::partial passes only 1 of its 2 ";

/// `Member` stands between two numbers.
template <class Member>
struct around {
  int a = 0;
  Member middle{};
  int b = 0;
};

TEST_CASE("An omitted member is refused in each form of inspect, and the error names the type and the remedies") {
  for (const auto* words : {names_partial, "Pass each member", "troupe::omit(f, x.member)", "under a condition"})
    CHECK(verdict<partial>() == Contains(words));
  const Contains one_of_two{"only 1 of its 2"};
  CHECK(verdict<two>([](auto& f, auto& x) { return f(x.b, x.b); }) == one_of_two);
  CHECK(verdict<two>([](auto& f, auto& x) { return f(std::uint8_t{1}, std::tie(x.a)); }) == one_of_two);
  CHECK(verdict<two>([](auto& f, auto& x) { return compat::fields(f, x, x.a); }) == one_of_two);
  CHECK(verdict<two>([](auto& f, auto& x) { return f.object(x).fields(f.field("a", x.a)); }) == one_of_two);
  CHECK(verdict<two>([](auto& f, auto& x) { return f.value(x.a); }) == one_of_two);
  CHECK(verdict<two>([](auto& f, auto&) { return f(); }) == Contains("only 0 of its 2"));
  CHECK(verdict<around<char>>([](auto& f, auto& x) { return f.apply(x.a) && f.apply(x.middle); })
        == Contains("only 2 of its 3"));

  CHECK(verdict<whole>() == "accepted");
  CHECK(verdict<two>([](auto& f, auto& x) { return f(std::uint8_t{1}, std::tie(x.b, x.a)); }) == "accepted");
  CHECK(verdict<two>([](auto& f, auto& x) { return f(static_cast<int&&>(x.a), x.b); }) == "accepted");
  CHECK(verdict<two>([](auto& f, auto& x) { return f.object(x).fields(f.field("a", x.a), f.field("b", x.b)); })
        == "accepted");
}

class hidden {
  friend auto inspect(auto& f, hidden& x) { return f(x.kept_); }
  partial kept_;
};

struct tree {
  friend caf::error inspect(auto& f, tree& x) { return f(x.children, x.leaf); }
  std::vector<tree> children;
  std::optional<partial> leaf;
};

TEST_CASE("An omitted member is found within other types, also if those are empty or cannot be counted") {
  CHECK(verdict<std::map<int, std::vector<partial>>>() == Contains(names_partial));
  CHECK(verdict<std::tuple<int, std::variant<int, std::array<partial, 2>>>>() == Contains(names_partial));
  CHECK(verdict<hidden>() == Contains(names_partial));
  CHECK(verdict<tree>() == Contains(names_partial));
}

struct mark {};
struct other_mark {};
struct named {
  std::string name;
};
struct adds_member : whole {
  char c = 0;
};
struct adds_nothing : mark, whole, other_mark {};
struct of_several : mark, whole, named {
  int own = 0;
};

TEST_CASE("A derived type that inherits its inspect is refused if it adds a member") {
  CHECK(verdict<adds_member>() == Contains("omitted_members_test::adds_member passes only 2 of its 3"));
  CHECK(verdict<of_several>() == Contains("only 2 of its 4"));
  CHECK(verdict<adds_nothing>() == "accepted");
  CHECK(verdict<of_several>([](auto& f, auto& x) { return f(x.a, x.b, x.name, x.own); }) == "accepted");
  CHECK(verdict<adds_member>([](auto& f, auto& x) { return f(static_cast<whole&>(x), x.c); }) == "accepted");
  CHECK(verdict<adds_member>([](auto& f, auto& x) { return inspect(f, static_cast<whole&>(x)), f(x.c); })
        == "accepted");
}

struct explicit_id {
  explicit explicit_id(int from = 0) : value{from} {}
  friend auto inspect(auto& f, explicit_id& x) { return f(x.value); }
  int value;
};

/// Its constructor claims every argument, and compiles only for some.
struct greedy {
  greedy() = default;
  template <class Text>
  constexpr greedy(const Text& text) : size{text.size()} {}
  friend auto inspect(auto& f, greedy& x) { return f(x.size); }
  std::size_t size = 0;
};

enum class colour : std::uint8_t { red, green };

TEST_CASE("Members of all kinds are counted") {
  const auto check = []<class... Members>(std::type_identity<std::tuple<Members...>>) {
    const auto all = [](auto& f, auto& x) { return f(x.a, x.middle, x.b); };
    const auto without_middle = [](auto& f, auto& x) { return f(x.a, x.b); };
    for (const auto& each : {verdict<around<Members>>(all)...})
      CHECK(each == "accepted");
    for (const auto& each : {verdict<around<Members>>(without_middle)...})
      CHECK(each == Contains("passes only 2 of"));
  };
  check(std::type_identity<std::tuple<colour, std::string, std::optional<int>, std::optional<whole>, caf::timestamp,
                                      std::variant<std::monostate, int, std::string>, std::map<int, whole>, whole,
                                      std::pair<int, bool>, std::array<whole, 3>, char[300], whole[2][2]>>{});
  CHECK(verdict<around<std::function<void()>>>([](auto& f, auto& x) { return f(x.a, x.b); }) == Contains("2 of its 3"));
#ifndef TROUPE_CAF_1
  check(std::type_identity<std::tuple<caf::optional<int>, caf::optional<std::string>, caf::variant<int, whole>>>{});
#endif
  CHECK(verdict<around<std::any>>([](auto& f, auto& x) { return f(x.a, x.b); }) == Contains("2 of its 3"));
}

struct takes_anything {
  takes_anything() = default;
  takes_anything(auto&& /*ignored*/) {} // NOLINT(bugprone-forwarding-reference-overload)
};

struct only_marks {
  takes_anything sink;
  mark first;
  [[no_unique_address]] other_mark second;
  std::less<> order;
  std::array<int, 0> none;
};

TEST_CASE("An empty member needs no field, and hides no other") {
  CHECK(verdict<around<only_marks>>([](auto& f, auto& x) { return f(x.a, x.b); }) == "accepted");
  CHECK(verdict<around<mark>>([](auto& f, auto& x) { return f(x.a, x.middle, x.b); }) == "accepted");
  CHECK(verdict<around<mark>>([](auto& f, auto& x) { return f(x.a, x.middle); }) == Contains("only 1 of its 2"));
}

TEST_CASE("An inspect may pass the parts of a member") {
  CHECK(verdict<around<two>>([](auto& f, auto& x) { return f(x.a, x.middle.a, x.middle.b, x.b); }) == "accepted");
  CHECK(verdict<around<two>>([](auto& f, auto& x) { return f(x.a, x.middle.a, x.b); }) == Contains("3 of its 4"));
  CHECK(verdict<around<partial>>([](auto& f, auto& x) { return f(x.a, x.middle, x.middle.b, x.b); }) == "accepted");
  const auto by_index = [](auto& f, auto& x) { return f(x.a, x.middle[0], x.middle[1], x.b); };
  CHECK(verdict<around<int[2]>>(by_index) == "accepted");
  CHECK(verdict<around<std::array<int, 2>>>(by_index) == "accepted");
  CHECK(verdict<around<std::tuple<int, char>>>([](auto& f, auto& x) { return f(x.a, x.b), std::apply(f, x.middle); })
        == "accepted");
  CHECK(verdict<two>([](auto& f, auto& x) { return f(reinterpret_cast<std::array<char, sizeof(two)>&>(x)); })
        == "accepted");
}

struct bits {
  unsigned low : 4 = 0;
  unsigned : 2;
  unsigned high : 4 = 0;
  int a = 0;
};

struct as_text {
  friend caf::error inspect(auto& f, as_text& x) {
    auto text = x.path->string();
    return f(text, after_load([&] { *x.path = text; }));
  }
  std::filesystem::path* path = nullptr;
};

TEST_CASE("A local variable, a proxy or a setter may stand for any members") {
  using with_path = around<std::filesystem::path>;
  CHECK(verdict<with_path>([](auto& f, auto& x) {
          auto text = x.middle.string();
          return f(x.a, text, x.b, after_load([&] { x.middle = text; }));
        })
        == "accepted");
  CHECK(verdict<with_path>([](auto& f, auto& x) { return f(x.a, as_text{&x.middle}, x.b); }) == "accepted");
  CHECK(verdict<bits>([](auto& f, auto& x) {
          unsigned both = x.low | x.high << 4U;
          auto failure = f(both, x.a);
          x.low = both & 15U, x.high = both >> 4U;
          return failure;
        })
        == "accepted");
  CHECK(verdict<two>([](auto& f, auto& x) {
          const auto get = [&] { return std::pair{x.a, x.b}; };
          const auto set = [&](std::pair<int, int> both) { std::tie(x.a, x.b) = both; };
          return f.object(x).fields(f.field("both", get, set));
        })
        == "accepted");
  CHECK(verdict<bits>([](auto& f, auto& x) { return f(x.a); }) == Contains("only 1 of its 3"));
}

TEST_CASE("A cache that a load rebuilds is accepted") {
  CHECK(verdict<two>([](auto& f, auto& x) { return f(x.a, after_load([&] { x.b = 2 * x.a; })); }) == "accepted");
  CHECK(verdict<two>(
            [](auto& f, auto& x) { return f.object(x).on_load([&] { x.b = 2 * x.a; }).fields(f.field("a", x.a)); })
        == "accepted");
  CHECK(verdict<two>([]<class F>(F& f, auto& x) {
          auto failure = f(x.a);
          if constexpr (F::writes_state)
            x.b = 2 * x.a;
          return failure;
        })
        == "accepted");
  CHECK(verdict<two>([](auto& f, auto& x) {
          auto failure = f(x.a);
          x.b = 2 * x.a;
          return failure;
        })
        == "accepted");
}

TEST_CASE("An inspect that calls omit is counted in spite of a callback or a local variable") {
  const auto converts = [](auto& f, auto& x) {
    omit(f, x.b);
    auto text = std::to_string(x.a);
    return f(text, after_load([&] { x.b = x.a = std::stoi(text); }));
  };
  CHECK(verdict<two>(converts) == "accepted");
  CHECK(verdict<around<int>>(converts) == Contains("only 2 of its 3"));
}

struct ratio {
  friend auto inspect(auto& f, ratio& x) { return f(x.above, x.below); }
  int above = 1;
  int below = 1;
};

TEST_CASE("The check leaves nested and static values as they are") {
  static std::array<char, 2> magic{'o', 'k'};
  static int seen = 0;
  CHECK(verdict<around<ratio>>([](auto& f, auto& x) {
          auto failure = f(magic, x.a, x.middle, x.b);
          seen = x.middle.below;
          return failure;
        })
        == "accepted");
  CHECK(seen == 1);
  CHECK(magic[0] == 'o');
}

template <class Member>
struct twice {
  Member first{};
  Member second{};
};

struct bounded_list {
  friend caf::error inspect(auto& f, bounded_list& x) {
    auto failure = f(x.size);
    for (std::size_t i = 0; i < x.size; ++i)
      failure = f(x.items.at(i));
    return failure;
  }
  std::size_t size = 0;
  std::array<std::size_t, 4> items{};
};

TEST_CASE("A field may be passed under a condition") {
  CHECK(verdict<around<std::string>>([](auto& f, auto& x) {
          f(x.a, x.b);
          return x.a == 20'240'101 ? f(x.middle) : caf::error{};
        })
        == "accepted");
  // Both calls have the same type here, so only a trial finds the second.
  const auto second_if = []<class Member, class Condition>(const Member&, Condition) {
    return verdict<twice<Member>>([](auto& f, auto& x) {
      f(x.first);
      return Condition{}(x.first) ? f(x.second) : caf::error{};
    });
  };
  CHECK(second_if(0, [](int x) { return x == 77; }) == "accepted");
  CHECK(second_if(0, [](int x) { return x < 0; }) == "accepted");
  CHECK(second_if(0, [](int x) { return x > 1000; }) == "accepted");
  CHECK(second_if(colour{}, [](colour x) { return x == colour::green; }) == "accepted");
  CHECK(second_if(std::string{}, [](auto& x) { return !x.empty(); }) == "accepted");
  CHECK(second_if(std::optional<int>{}, [](auto& x) { return x.has_value(); }) == "accepted");
  CHECK(second_if(std::variant<int, char>{}, [](auto& x) { return x.index() == 1; }) == "accepted");
  CHECK(second_if(whole{}, [](auto& x) { return x.a != x.b; }) == "accepted");
  CHECK(verdict<bounded_list>() == "accepted");
  CHECK(verdict<around<bounded_list>>([](auto& f, auto& x) { return f(x.a, x.middle); }) == Contains("3 of its 4"));
}

template <class Source, class Cache>
struct derived_from {
  Source source{};
  Cache cache{};
};

TEST_CASE("An inspect may rebuild a member from elements or large numbers, also between its calls") {
  const auto rebuilt_by = []<class Source, class Rule>(const Source&, Rule) {
    return verdict<derived_from<Source, std::invoke_result_t<Rule, Source&>>>([](auto& f, auto& x) {
      auto failure = f(x.source);
      x.cache = Rule{}(x.source);
      return failure;
    });
  };
  CHECK(rebuilt_by(std::vector<int>{}, [](auto& x) { return std::reduce(x.begin(), x.end()); }) == "accepted");
  CHECK(rebuilt_by(std::map<std::string, whole>{}, [](auto& x) { return x.empty() ? 0 : x.begin()->second.b; })
        == "accepted");
  CHECK(rebuilt_by(std::optional<int>{}, [](auto& x) { return x.value_or(0); }) == "accepted");
  CHECK(rebuilt_by(0L, [](long x) { return x > 100'000; }) == "accepted");
  CHECK(verdict<around<int>>([](auto& f, auto& x) { return f(x.a), x.middle = x.a, f(x.b); }) == "accepted");
}

struct branches {
  friend caf::error inspect(auto& f, branches& x) { return f(x.children); }
  std::vector<branches> children;
  int depth = 0;
};

TEST_CASE("The trials end for a recursive type, and give no huge length to an inspect that allocates") {
  CHECK(verdict<branches>() == Contains("only 1 of its 2"));
  static std::size_t longest = 0;
  CHECK(verdict<around<std::string>>([](auto& f, auto& x) {
          omit(f, x.middle);
          auto failure = f(x.a);
          longest = std::max<std::size_t>(longest, std::max(x.a, 0));
          x.middle.resize(std::clamp(x.a, 0, 100));
          return failure;
        })
        == Contains("only 2 of its 3"));
  CHECK(longest < 100'000);
}

struct marked {
  unsigned mark = 0xCAFE;
  unsigned rest = 0;
};

TEST_CASE("A guard may stand between two fields of one type") {
  CHECK(verdict<two>([](auto& f, auto& x) {
          f(x.a);
          return x.a < 1900 || x.a > 2200 ? caf::make_error(caf::sec::invalid_argument) : f(x.b);
        })
        == "accepted");
  CHECK(verdict<two>([](auto& f, auto& x) { return f.apply(x.a) && x.a == 0xCAFE && f.apply(x.b); }) == "accepted");
  CHECK(verdict<marked>([](auto& f, auto& x) { return f(x.mark), x.mark == 0xCAFE ? f(x.rest) : caf::error{}; })
        == "accepted");
  CHECK(verdict<twice<unsigned>>(
            [](auto& f, auto& x) { return f(x.first), x.first & 0x10000 ? f(x.second) : caf::error{}; })
        == "accepted");
  CHECK(verdict<twice<std::string>>(
            [](auto& f, auto& x) { return f(x.first), x.first.size() < 3 ? caf::error{} : f(x.second); })
        == "accepted");
}

TEST_CASE("A member that no trial reaches is accepted with omit") {
  CHECK(verdict<two>([](auto& f, auto& x) { return omit(f, x.b), f(x.a), x.a == 4711 ? f(x.b) : caf::error{}; })
        == "accepted");
}

template <class Container>
struct extended : Container {
  int extra = 0;
};
struct only_renamed : std::vector<int>, mark {};
struct summing : std::vector<int> {
  auto insert(const_iterator at, const int& x) { return total += x, vector::insert(at, x); }
  int total = 0;
};
struct constructed : std::vector<int> {
  constructed() = default;
  int cache = 0;
};
struct with_cache : std::vector<int> {
  friend auto inspect(auto& f, with_cache& x) { return omit(f, x.cache), f(static_cast<vector&>(x)); }
  int cache = 0;
};

template <class Member>
struct field_of {
  friend auto inspect(auto& f, field_of& x) { return f(x.member); }
  Member member;
};

TEST_CASE("A type that derives from a container is refused if it adds a member, and nothing sets that") {
  const Contains adds{"adds a data member to a container"};
  CHECK(verdict<extended<std::vector<int>>>() == adds);
  CHECK(verdict<extended<std::map<std::string, int>>>() == adds);
  CHECK(verdict<extended<std::string>>() == adds);
  CHECK(verdict<only_renamed>() == "accepted");
  CHECK(verdict<summing>() == "accepted");
  CHECK(verdict<with_cache>() == "accepted");
  CHECK(verdict<constructed>() == "accepted");
  using typed_parts::layout_inspector;
  CHECK(layout_inspector::of<field_of<constructed>>() == layout_inspector::of<field_of<extended<std::vector<int>>>>());
}

struct with_constant {
  int a = 0;
  const int limit = 5;
};
struct with_reference {
  int a = 0;
  int& alias = a;
};
class with_private {
public:
  int a = 0;
  [[nodiscard]] int cached() const { return cache_; }

private:
  int cache_ = 0;
};
struct with_constructor {
  explicit with_constructor(int from = 0) : a{from} {}
  int a;
  int cache = 0;
};
struct with_union {
  int a = 0;
  union {
    two both{};
    std::int64_t packed;
  };
};
struct id_range {
  explicit_id low;
  explicit_id high;
};
struct with_range {
  friend auto inspect(auto& f, with_range& x) { return f(x.ids.low, x.ids.high); }
  id_range ids{explicit_id{1}, explicit_id{2}};
};

TEST_CASE("A type whose members cannot be counted is accepted") {
  const auto only_a = [](auto& f, auto& x) { return f(x.a); };
  CHECK(verdict<with_constant>(only_a) == "accepted");
  CHECK(verdict<with_reference>(only_a) == "accepted");
  CHECK(verdict<with_private>(only_a) == "accepted");
  CHECK(verdict<with_constructor>(only_a) == "accepted");
  CHECK(verdict<with_union>([](auto& f, auto& x) { return f(x.a, x.packed); }) == "accepted");
  CHECK(verdict<around<std::mutex>>([](auto& f, auto& x) { return f(x.a, x.b); }) == "accepted");
  const auto all = [](auto& f, auto& x) { return f(x.a, x.middle, x.b); };
  CHECK(verdict<around<with_range>>(all) == "accepted");
  CHECK(verdict<around<greedy>>(all) == "accepted");
  CHECK(verdict<around<char[100'000]>>(all) == "accepted");
  CHECK(verdict<two>([](auto& f, auto& x) { return f(x.a), x.a == 0 ? throw std::range_error{""} : f(x.b); })
        == "accepted");
}

template <bool Declares>
struct cached {
  friend auto inspect(auto& f, cached& x) {
    if constexpr (Declares)
      omit(f, x.cache, x.flags.low, x.flags.high, x.flags.a);
    return compat::fields(f, x, x.a);
  }
  int a = 0;
  mutable std::map<int, std::any> cache = {};
  bits flags = {};
};

TEST_CASE("A member is omitted on purpose by one call, which changes no bytes and no layout") {
  using typed_parts::layout_inspector;
  CHECK(verdict<cached<false>>() == Contains("only 1 of its 5"));
  CHECK(verdict<cached<true>>() == "accepted");
  std::string plain;
  std::string declared;
  typed_parts::save_value(cached<false>{7}, plain);
  typed_parts::save_value(cached<true>{7}, declared);
  CHECK(plain == declared);
  CHECK(layout_inspector::of<cached<false>>() == layout_inspector::of<cached<true>>());
  CHECK(layout_inspector::of_message<cached<false>>() == layout_inspector::of_message<cached<true>>());
  cached<true> sent{7};
  CHECK(compat::to_bytes(sent) == compat::to_bytes(sent.a));
}

template <class Field, class Message = int, class Timer = char, class Effect = int, class Reply = int>
struct holder {
  using messages = tags<tag<"set", Message>>;
  using timers = tags<tag<"due", Timer>>;
  using effects = tags<tag<"done", Effect>>;
  Reply handle(const Message&) { return {}; }
  void handle(const Timer&) {}
  friend auto inspect(auto& f, holder& x) { return f(x.field); }
  Field field{};
};

template <class Former>
struct successor : holder<int> {
  using version = state_version<2, Former>;
  static successor convert(const Former&) { return {}; }
};

struct forgetful : holder<int> {
  int added = 0;
};

TEST_CASE("A replicated actor refuses an omitted member in its state, former struct, message, timer, effect or reply") {
  const auto check = []<class State>(State, const char* words = names_partial) {
    CHECK_THROWS_WITH_AS(replicated_machine<State>{}, Contains(words), std::invalid_argument);
  };
  check(forgetful{}, "forgetful passes only 1 of its 2");
  check(successor<holder<partial>>{});
  check(holder<int, partial>{});
  check(holder<int, int, partial>{});
  check(holder<int, int, char, partial>{});
  check(holder<int, int, char, int, partial>{});
  CHECK_NOTHROW(replicated_machine<successor<holder<cached<true>>>>{});
}

} // namespace troupe::library::omitted_members_test

#pragma GCC diagnostic pop
