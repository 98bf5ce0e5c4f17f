// A start refuses known names that have changed places.
#include "tests/library/replicated/one_host.hpp"
#include "troupe/group_host.hpp"

namespace troupe::library::names_test {

using doctest::Contains;

struct sums {
  int owed = 0, paid = 0;
};
struct swapped {
  int paid = 0, owed = 0;
};
struct renamed {
  int debt = 0, paid = 0;
};
/// The struct is reordered, and its `inspect` keeps the stored order.
struct reordered {
  friend auto inspect(auto& f, reordered& x) { return f(x.owed, x.paid); }
  int paid = 0, owed = 0;
};
struct tied {
  friend auto inspect(auto& f, tied& x) { return f(std::tie(x.paid, x.owed)); }
  int owed = 0, paid = 0;
};
class labelled {
  friend bool inspect(auto& f, labelled& x) {
    return f.object(x).fields(f.field("paid", x.first_), f.field("owed", x.second_));
  }
  int first_ = 0, second_ = 0;
};
class nameless {
  friend auto inspect(auto& f, nameless& x) { return f(x.first_, x.second_); }
  int first_ = 0, second_ = 0;
};

template <class Account, class Message = int>
struct ledger {
  using messages = tags<tag<"count", char>, tag<"book", Message>>;
  int handle(const auto& /*message*/) { return ++count; }
  std::map<std::string, Account> accounts;
  int count = 0;
};

/// A host on which the program with `State` has run.
template <class State>
struct host_of : one_host {
  host_of() { REQUIRE(count<State>() == 1); }

  template <class Next>
  int count() {
    return *ask<Next>(*run<Next>(), 'c');
  }
  template <class Next>
  doctest::String refusal() {
    return refusal_of([this] { run<Next>(); });
  }

  std::string file = own.data_directory + "/field-names";
};

TEST_CASE("Swapped fields of a state or a message are refused before any write, and each remedy works") {
  host_of<ledger<sums, sums>> host;
  const auto refusal = host.refusal<ledger<swapped, sums>>();
  CHECK(refusal == Contains("in the state of version 1, the field \"accounts.owed\" has changed its place"));
  CHECK(refusal == Contains(("delete " + host.file).c_str()));
  CHECK(host.refusal<ledger<labelled, sums>>() == Contains("\"accounts.owed\" has changed its place"));
  CHECK(host.refusal<ledger<sums, swapped>>() == Contains("in the message \"book\", the field \"owed\""));
  CHECK(host.refusal<ledger<sums, tied>>() == Contains("in the message \"book\""));
  CHECK(host.count<ledger<sums, sums>>() == 2);
  REQUIRE(std::filesystem::remove(host.file));
  CHECK(host.count<ledger<swapped, sums>>() == 3);
  CHECK(host.refusal<ledger<sums, sums>>() == Contains("has changed its place"));
}

struct renamed_ledger {
  using messages = ledger<sums>::messages;
  int handle(const auto& /*message*/) { return ++count; }
  std::map<std::string, swapped> books;
  int count = 0;
};

TEST_CASE("Swapped fields are refused within a renamed field") {
  CHECK(host_of<ledger<sums>>{}.refusal<renamed_ledger>() == Contains("\"owed\" has changed its place"));
}

TEST_CASE("A renamed field, a reordered struct with its inspect, unknown names and a damaged record all pass") {
  host_of<ledger<sums>> host;
  CHECK(host.count<ledger<reordered>>() == 2);
  CHECK(host.count<ledger<renamed>>() == 3);
  CHECK(host.count<ledger<nameless>>() == 4);
  CHECK(host.count<ledger<sums>>() == 5);
  std::filesystem::resize_file(host.file, 20);
  CHECK(host.count<ledger<swapped>>() == 6);
}

enum class form { omits, plain, appends };

template <form How>
struct cached {
  using messages = tags<tag<"count", char>>;
  int handle(char /*message*/) { return ++count; }
  int count = 0;
  std::string cache;
};
auto inspect(auto& f, cached<form::omits>& x) {
  omit(f, x.cache);
  return f(x.count);
}
auto inspect(auto& f, cached<form::appends>& x) {
  return f(x.count, x.cache);
}

struct in_cents {
  friend bool inspect(auto& f, in_cents& x) {
    return f.object(x).fields(f.field("owed", x.owed),
                              f.field(
                                  "paid", [&x] { return 100 * x.paid; }, [&x](int cents) { x.paid = cents / 100; }));
  }
  int owed = 0, paid = 0;
};

TEST_CASE("An inspect may be deleted unless it has another order than its struct, or omits or converts a member") {
  CHECK(host_of<ledger<in_cents>>{}.refusal<ledger<sums>>() == Contains("converted the member \"accounts.paid\""));
  CHECK(host_of<ledger<reordered>>{}.refusal<ledger<swapped>>() == Contains("has changed its place"));
  CHECK(host_of<cached<form::appends>>{}.count<cached<form::plain>>() == 2);
  host_of<cached<form::omits>> host;
  CHECK(host.refusal<cached<form::plain>>() == Contains("omitted or converted the member \"cache\""));
  CHECK(host.count<cached<form::appends>>() == 2);
}

struct opaque;
struct odd_members {
  struct own_address {
    friend auto inspect(auto& f, own_address& x) { return f(x.number); }
    const int* operator&() const { return &number; } // NOLINT(google-runtime-operator)
    int number = 0;
  };
  struct with_reference {
    friend auto inspect(auto& f, with_reference& x) { return f(x.number); }
    int number = 0;
    opaque& unstored = *static_cast<opaque*>(static_cast<void*>(&number));
  };
  friend auto inspect(auto& f, odd_members& x) { return f(x.first, x.second, x.third); }
  own_address first;
  with_reference second;
  int third = 0;
};

TEST_CASE("Members without a known name do not hide the others") {
  const auto places = typed_parts::layout_inspector::names_of<odd_members>(false).places;
  CHECK(std::ranges::contains(places, "third", &typed_parts::named_place::name));
  CHECK_FALSE(std::ranges::contains(places, "first", &typed_parts::named_place::name));
}

TEST_CASE("The recorded names and places are the same for each compiler") {
  std::string all;
  for (const auto& each : typed_parts::layout_inspector::names_of<ledger<sums>>(false).places)
    all += std::format("{}={} ", each.name, each.place);
  CHECK(all
        == "accounts=1 accounts.owed=10 accounts.paid=12 accounts@1:1=1 count=17 count@1:1=17 owed@2:10=10 "
           "paid@2:10=12 ");
}

TEST_CASE("Swapped fields of a kind of group are refused") {
  one_host host;
  const auto config = group_host_config::of(1, host.own.data_directory, free_addresses(1));
  const auto start = [&]<class State>(const State&) {
    group_host groups{host.system, config};
    const auto made = groups.create({.kind = "ledger", .name = "first", .members = {peer_id{1}}});
    REQUIRE(made.is_done());
    const replicated<State> replica{groups, made.id};
  };
  start(ledger<sums>{});
  CHECK_THROWS_WITH(start(ledger<swapped>{}), Contains("/kinds/ledger/field-names"));
}

} // namespace troupe::library::names_test
