// What was saved comes back, or the start is refused.
#include "actors/logging.hpp"
#include "tests/library/replicated/one_host.hpp"
#include "tests/support/caf_versions.hpp"
#include "troupe/durable_peer.hpp"
#include "troupe/replicated.hpp"
#include "troupe/shards.hpp"

#include <spdlog/sinks/ringbuffer_sink.h>

#include <deque>
#include <filesystem>
#include <future>

namespace troupe::library::saved_test {

enum class passed { temporary, kept, dropped };

template <passed How>
struct place {
  friend auto inspect(auto& f, place& x) {
    auto text = x.path.string();
    if constexpr (How == passed::temporary)
      return f(x.path.string(), load_callback([] { return caf::error{}; })); // The constructor finds that unclear.
    else if constexpr (How == passed::kept)
      return f(text, load_callback([&] { return x.path = text, caf::error{}; }));
    else
      return f(text);
  }
  std::filesystem::path path;
};
using lossy_place = place<passed::temporary>;

} // namespace troupe::library::saved_test

TROUPE_NUMBERED_MESSAGE(troupe::library::saved_test::lossy_place, 319)

namespace troupe::library::saved_test {

using doctest::Contains;
namespace fs = std::filesystem;

constexpr auto names_the_loss = "the inspect of troupe::library::saved_test::place<";

// -- temporaries -----------------------------------------------------------------------------------------------------

template <passed How>
struct setting {
  using messages = tags<tag<"set", std::string>, tag<"get", caf::get_atom>>;
  void handle(const std::string& to) { value.path = to; }
  [[nodiscard]] std::string handle(caf::get_atom) const { return value.path; }
  friend auto inspect(auto& f, setting& x) { return f(x.value); }
  place<How> value;
};

TEST_CASE("A state that would lose a field stops its start, and each remedy works") {
  one_host host;
  using lossy = setting<passed::temporary>;
  auto first = host.run<lossy>();
  REQUIRE(one_host::ask<lossy>(*first, std::string{"/srv"}));
  first->snapshot();
  first.reset();

  std::promise<std::string> words;
  host.own.on_end = [&](const node_end& end) { words.set_value(end.words); };
  auto ended = words.get_future();
  first = host.run<lossy>();
  REQUIRE(ended.wait_for(patience) == std::future_status::ready);
  CHECK(doctest::String{ended.get().c_str()} == Contains(names_the_loss));
  first.reset();

  CHECK(one_host::ask<lossy>(*host.run<setting<passed::dropped>>(), caf::get_atom_v) == "");
  CHECK(one_host::ask<lossy>(*host.run<setting<passed::kept>>(), caf::get_atom_v) == "/srv");
}

template <passed How>
struct mover {
  using messages = tags<tag<"move", place<How>>, tag<"moves", caf::get_atom>>;
  int handle(const place<How>&) { return ++moves; }
  [[nodiscard]] int handle(caf::get_atom) const { return moves; }
  friend auto inspect(auto& f, mover& x) { return f(x.moves); }
  int moves = 0;
};

TEST_CASE("A command that would lose a field is refused at its submission, and has not run") {
  one_host host;
  replicated<mover<passed::temporary>> replica{host.system, host.own};
  auto call = caf::make_function_view(replica.actor());
  const auto refused = call(lossy_place{"/srv"});
  REQUIRE_FALSE(refused);
  CHECK_FALSE(may_have_run(refused.error()));
  CHECK(doctest::String{to_string(refused.error()).c_str()} == Contains(names_the_loss));
  CHECK(call(lossy_place{}) == 1);
}

TEST_CASE("A shard's command that would lose a field is refused at its submission") {
  using machine = replicated_machine<mover<passed::temporary>>;
  struct mover_factory final : shard_factory {
    std::shared_ptr<state_machine> make(shard_id /*shard*/) override { return std::make_shared<machine>(); }
  };
  const one_host host;
  sharded_node sharded{host.own, {.shards = 2, .replicas = 1}, std::make_shared<mover_factory>()};
  const auto lossy = machine::encode(lossy_place{"/srv"});
  const auto sound = machine::encode(lossy_place{});
  REQUIRE(eventually([&] { return sharded.submit(1, sound).get().is_answered(); }));
  CHECK(doctest::String{sharded.submit(1, lossy).get().answer.c_str()} == Contains(names_the_loss));
  const auto both = sharded.submit_all(1, {lossy, sound}).get();
  CHECK(both[0].refused == refusal::not_ready);
  CHECK(machine::decode_reply<lossy_place>(both[1].answer) == 2);
}

TEST_CASE("A committed command that loses a field runs, and the log names it once") {
  one_host host;
  using sound = mover<passed::kept>;
  for (int i = 1; i <= 2; ++i)
    REQUIRE(one_host::ask<sound>(*host.run<sound>(), place<passed::kept>{"/srv"}) == i);
  const auto sink = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(1000);
  const auto before = exchange_logs(std::make_shared<spdlog::logger>("", sink));
  CHECK(one_host::ask<sound>(*host.run<mover<passed::temporary>>(), caf::get_atom_v) == 2);
  exchange_logs(before);
  CHECK(std::ranges::count_if(sink->last_formatted(),
                              [](const auto& line) { return line.find("event=field_lost tag=\"move\"") != line.npos; })
        == 1);
}

struct finder {
  using messages = tags<tag<"has", lossy_place>, tag<"find", std::string>>;
  using effects = tags<tag<"found", lossy_place>>;
  [[nodiscard]] bool handle(const lossy_place& m) const { return m.path == "/srv"; }
  [[nodiscard]] lossy_place handle(const std::string& path) const { return {path}; }
};

TEST_CASE("A read, a reply and an effect that would lose a field are errors") {
  one_host host;
  replicated<finder> replica{host.system, host.own};
  auto call = caf::make_function_view(replica.actor());
  const auto words_of = [](const auto& result) -> doctest::String {
    return result ? "it has succeeded" : to_string(result.error()).c_str();
  };
  CHECK(words_of(call(lossy_place{"/srv"})) == Contains(names_the_loss));
  CHECK(words_of(call(std::string{"/srv"})) == Contains(names_the_loss));
  agenda emitted;
  handler_context<finder>{emitted}.emit(lossy_place{"/srv"});
  CHECK_THROWS_WITH(replicated_machine<finder>::decode_effect(emitted.effects().front(), [](const auto&) {}),
                    Contains(names_the_loss));
}

struct converted_path {
  friend auto inspect(auto& f, converted_path& x) { return f(x.number, x.path.string()); }
  int number = 0;
  std::filesystem::path path;
};

struct taken_by_value {
  friend auto inspect(auto& f, taken_by_value x) { return f(x.name); }
  std::string name;
};

class only_a_getter {
  friend auto inspect(auto& f, only_a_getter& x) { return f(x.get()); }
  [[nodiscard]] int get() const { return number_; }
  int number_ = 0;
};

struct with_constants {
  friend auto inspect(auto& f, with_constants& x) {
    omit(f, x.cache);
    return f(std::string{"v1"}, x.name, x.name + "-derived", x.name.size());
  }
  std::string name, cache;
};

struct with_a_proxy {
  struct proxy {
    friend auto inspect(auto& f, proxy x) { return f(*x.to); }
    std::string* to;
  };
  friend auto inspect(auto& f, with_a_proxy& x) { return f(proxy{&x.name}); }
  std::string name;
};

struct by_value_but_shared {
  friend auto inspect(auto& f, by_value_but_shared x) { return f(*x.name); } // NOLINT(performance-*)
  std::shared_ptr<std::string> name = std::make_shared<std::string>();
};

struct forwarded {
  std::vector<int> pair{1, 2};
};
template <class T>
requires std::is_same_v<std::remove_cvref_t<T>, forwarded>
auto inspect(auto& f, T&& x) {
  return f(x.pair[0], x.pair[1]);
}

template <class Field, class Timers = tags<>, class Effects = tags<>>
struct keeping {
  using messages = tags<tag<"set", int>>;
  using timers = Timers;
  using effects = Effects;
  void handle(const auto& /*message*/) {}
  std::vector<Field> fields;
};

struct delaying {
  using messages = tags<tag<"later", converted_path>>;
  void handle(const converted_path& m, handler_context<delaying>& context) {
    context.set_timer("again", std::chrono::seconds{1}, m);
  }
};

TEST_CASE("The constructor refuses a state, a timer or an effect that loses a value") {
  const auto refuses = []<class Lossy>(const Lossy&, const char* name) {
    using listed = tags<tag<"lossy", Lossy>>;
    CHECK_THROWS_WITH_AS(replicated_machine<keeping<Lossy>>{}, Contains(name), std::invalid_argument);
    CHECK_THROWS_WITH((replicated_machine<keeping<int, listed>>{}), Contains(name));
    CHECK_THROWS_WITH((replicated_machine<keeping<int, tags<>, listed>>{}), Contains(name));
  };
  refuses(converted_path{}, "converted_path loads a field into a temporary");
  CHECK_THROWS_WITH(replicated_machine<keeping<taken_by_value>>{}, Contains("taken_by_value loads a field"));
  CHECK_THROWS_WITH(replicated_machine<keeping<only_a_getter>>{}, Contains("only_a_getter loads a field"));
  CHECK_THROWS_WITH(replicated_machine<delaying>{}, Contains("converted_path loads a field"));
}

TEST_CASE("The constructor accepts constants, derived values, proxies and a field that is dropped on purpose") {
  using healthy = std::tuple<with_constants, with_a_proxy, by_value_but_shared, forwarded, place<passed::dropped>>;
  CHECK_NOTHROW(replicated_machine<keeping<healthy>>{});
}

// -- changed messages ------------------------------------------------------------------------------------------------

/// Counts its commands. A floating-point number is a read.
template <class Messages, class Timers = tags<>, class Effects = tags<>, class Version = state_version<1>>
struct tally {
  using version = Version;
  using messages = Messages;
  using timers = Timers;
  using effects = Effects;
  template <class Message>
  requires(!std::is_floating_point_v<Message>) int handle(const Message&, handler_context<tally>&) { return ++count; }
  [[nodiscard]] int handle(std::floating_point auto) const { return count; }
  friend auto inspect(auto& f, tally& x) { return f(x.count); }
  int count = 0;
};

using two_ints = std::pair<int, int>;
using adds_one = tally<tags<tag<"add", int>>>;
using adds_two = tally<tags<tag<"add", two_ints>>>;

TEST_CASE("A changed message is refused before any write, and each remedy works") {
  one_host host;
  const auto file = host.own.data_directory + "/message-layout";
  REQUIRE(one_host::ask<adds_one>(*host.run<adds_one>(), 5) == 1);
  const auto refusal = host.refusal_of([&] { host.run<adds_two>(); });
  CHECK(refusal == Contains("the layout of the message \"add\" has changed"));
  CHECK(refusal == Contains(("delete " + file).c_str()));

  SUBCASE("the former program") {
    CHECK(one_host::ask<adds_one>(*host.run<adds_one>(), 5) == 2);
  }
  SUBCASE("a new tag") {
    using both = tally<tags<tag<"add", int>, tag<"add-2", two_ints>>>;
    CHECK(one_host::ask<both>(*host.run<both>(), two_ints{}) == 2);
    CHECK(one_host::ask<both>(*host.run<both>(), 5) == 3);
  }
  SUBCASE("no log holds the tag") {
    host.run<adds_one>()->snapshot();
    REQUIRE(fs::remove(file));
    CHECK(one_host::ask<adds_two>(*host.run<adds_two>(), two_ints{}) == 2);
    CHECK(host.refusal_of([&] { host.run<adds_one>(); }) == Contains("\"add\" has changed"));
  }
  SUBCASE("the wrong program was the first on a directory without a record") {
    REQUIRE(fs::remove(file));
    host.own.on_end = [](const node_end&) {};
    host.run<adds_two>();
    CHECK(host.refusal_of([&] { host.run<adds_one>(); }) == Contains("\"add\" has changed"));
    REQUIRE(fs::remove(file));
    CHECK(one_host::ask<adds_one>(*host.run<adds_one>(), 5) == 2);
  }
}

TEST_CASE("A changed timer or effect is refused, also if a program in between has dropped its tag") {
  one_host host;
  using add = tags<tag<"add", int>>;
  using first = tally<add, tags<tag<"due", char>>, tags<tag<"add", bool>>>;
  REQUIRE(one_host::ask<first>(*host.run<first>(), 5) == 1);
  CHECK(one_host::ask<adds_one>(*host.run<adds_one>(), 5) == 2);
  CHECK(host.refusal_of([&] { host.run<tally<add, tags<tag<"due", two_ints>>>>(); }) == Contains("message \"due\""));
  CHECK(host.refusal_of([&] { host.run<tally<add, tags<>, add>>(); }) == Contains("effect \"add\""));
}

TEST_CASE("A message may change if no log can hold it, and a damaged record stops nothing") {
  one_host host;
  SUBCASE("a read, and a message of a version that is held back") {
    host.own.max_program_version = 1;
    using first =
        tally<tags<tag<"add", int>, tag<"get", float>, tag<"new", char, 2>>, tags<>, tags<>, state_version<2>>;
    using second =
        tally<tags<tag<"add", int>, tag<"get", double>, tag<"new", two_ints, 2>>, tags<>, tags<>, state_version<2>>;
    REQUIRE(one_host::ask<first>(*host.run<first>(), 5) == 1);
    host.own.max_program_version = 2;
    CHECK(one_host::ask<second>(*host.run<second>(), two_ints{}) == 2);
    CHECK(host.refusal_of([&] { host.run<first>(); }) == Contains("message \"new\""));
  }
  SUBCASE("a cluster that was never founded") {
    host.own.peers[peer_id{2}] = free_addresses(1)[0];
    host.run<adds_one>();
    CHECK_NOTHROW(host.run<adds_two>());
  }
  SUBCASE("damage") {
    REQUIRE(one_host::ask<adds_one>(*host.run<adds_one>(), 5) == 1);
    fs::resize_file(host.own.data_directory + "/message-layout", 9);
    CHECK(one_host::ask<adds_one>(*host.run<adds_one>(), 5) == 2);
    CHECK(host.refusal_of([&] { host.run<adds_two>(); }) == Contains("\"add\" has changed"));
  }
}

template <class State>
struct tally_shards final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id) override { return std::make_shared<replicated_machine<State>>(); }
};

TEST_CASE("A changed message of the shards is refused before any write") {
  const one_host host;
  const auto start = [&]<class State>(State) {
    sharded_node node{host.own, {.shards = 2, .replicas = 1}, std::make_shared<tally_shards<State>>()};
    REQUIRE(eventually([&] { return node.read(0, "").get().is_answered(); }));
  };
  start(adds_one{});
  CHECK(host.refusal_of([&] { start(adds_two{}); }) == Contains("/shard-message-layout"));
  start(adds_one{});
}

// -- new fields ------------------------------------------------------------------------------------------------------

/// Its command sets the field at `Limit`, and returns the former value.
template <std::size_t Limit, class... Fields>
struct account {
  using messages = tags<tag<"limit", int>>;
  int handle(int to) { return std::exchange(std::get<Limit>(fields), to); }
  friend auto inspect(auto& f, account& x) { return std::apply(f, x.fields); }
  std::tuple<Fields...> fields;
};
using first_account = account<2, char, int, int>;
using inserted_account = account<3, char, int, int, int>;

struct converted_account : inserted_account {
  using version = state_version<2, first_account>;
  static converted_account convert(const first_account& old) {
    converted_account made;
    made.handle(std::get<2>(old.fields));
    return made;
  }
};

TEST_CASE("A field that may have been inserted is refused before any write, and each remedy works") {
  one_host host;
  const auto file = host.own.data_directory + "/layout";
  auto first = host.run<first_account>();
  REQUIRE(one_host::ask<first_account>(*first, 5000) == 0);
  first->snapshot();
  first->backup(host.disk / "backup");
  first.reset();
  const auto refusal = host.refusal_of([&] { host.run<inserted_account>(); });
  CHECK(refusal == Contains("the former last field, number 3"));
  CHECK(refusal == Contains("troupe::state_version<2, former>"));
  CHECK(refusal == Contains(("delete " + file).c_str()));
  CHECK(host.refusal_of([&] { host.run<account<4, char, int, int, char, int>>(); }) == Contains("number 3"));

  const auto limit_in = [&]<class State>(State) { return one_host::ask<State>(*host.run<State>(), 5000); };
  using appended_account = account<2, char, int, int, int>;
  SUBCASE("the former program") {
    CHECK(limit_in(first_account{}) == 5000);
  }
  SUBCASE("a version") {
    CHECK(limit_in(converted_account{}) == 5000);
    CHECK(limit_in(converted_account{}) == 5000);
  }
  SUBCASE("the field is at the end") {
    REQUIRE(fs::remove(file));
    CHECK(limit_in(appended_account{}) == 5000);
    CHECK(limit_in(appended_account{}) == 5000);
  }
  SUBCASE("a backup has no record") {
    host.own.data_directory = host.disk / "restored";
    replicated<appended_account>::restore(host.disk / "backup", {{host.own.id, host.own.data_directory}},
                                          host.own.cluster);
    CHECK(limit_in(appended_account{}) == 5000);
  }
  SUBCASE("the type of any other field may be appended") {
    CHECK(limit_in(account<2, char, int, int, char>{}) == 5000);
  }
}

// -- interfaces ------------------------------------------------------------------------------------------------------

struct peer_host : one_host {
  durable_peer start_peer() { return make(system, own, system.spawn(pass_on, caf::actor_cast<caf::actor>(test))); }
  void start_actor() { const replicated<adds_one> replica{system, own}; }

  /// Returns the first command that a durable peer's service receives. Without one in the log, that is `command`.
  std::string run_peer(const std::string& command, bool takes_snapshot = false) {
    const caf::scoped_actor listener{system};
    const auto peer = make(system, own, system.spawn(pass_on, caf::actor_cast<caf::actor>(listener)));
    REQUIRE(peer.wait_for_leader(patience) != nobody);
    caf::anon_send(peer.handle(), troupe::start{shared_bytes{command}});
    applied_command first;
    listener->receive([&](applied_command& m) { first = std::move(m); }, caf::after(patience) >> [] {});
    if (takes_snapshot) {
      caf::anon_send(peer.handle(), take_snapshot{first.index, shared_bytes{"state"}});
      REQUIRE(eventually([&] {
        return std::ranges::any_of(fs::directory_iterator{own.data_directory + "/log/snapshots"},
                                   [](const auto& each) { return each.path().extension() == ".snap"; });
      }));
    }
    return std::string{first.command.view()};
  }

  std::string file = own.data_directory + "/interface";
};

TEST_CASE("A replicated actor is refused on a durable peer's directory before any write, also without a record") {
  peer_host host;
  SUBCASE("with a command") {
    REQUIRE(host.run_peer("7") == "7");
    CHECK(host.refusal_of([&] { host.start_actor(); }) == Contains("belongs to a durable peer, and"));
    REQUIRE(fs::remove(host.file));
    CHECK(host.refusal_of([&] { host.start_actor(); }) == Contains("belongs to a durable peer or"));
    CHECK(host.run_peer("8") == "7");
  }
  SUBCASE("with a snapshot") {
    REQUIRE(host.run_peer("7", true) == "7");
    REQUIRE(fs::remove(host.file));
    CHECK(host.refusal_of([&] { host.start_actor(); }) == Contains("belongs to a durable peer or"));
  }
}

TEST_CASE("A node is refused on a replicated actor's directory before any write") {
  peer_host host;
  REQUIRE(one_host::ask<adds_one>(*host.run<adds_one>(), 5) == 1);
  const auto start_node = [&] { const node wrong{host.system, host.own, std::make_shared<counter>()}; };
  CHECK(host.refusal_of(start_node) == Contains("belongs to a replicated actor, and this program is a node"));
  CHECK(one_host::ask<adds_one>(*host.run<adds_one>(), 5) == 2);
}

TEST_CASE("A node takes a durable peer's directory over only once its record is deleted") {
  peer_host host;
  REQUIRE(host.run_peer("7") == "7");
  const auto start_node = [&] { const node wrong{host.system, host.own, std::make_shared<counter>()}; };
  CHECK(host.refusal_of(start_node) == Contains(("then delete " + host.file).c_str()));
  REQUIRE(fs::remove(host.file));
  host.own.max_feature_level = 1;
  CHECK(node{host.system, host.own, std::make_shared<counter>()}.read("").get().answer == "7");
  CHECK(host.refusal_of([&] { host.start_actor(); }) == Contains("or another state machine"));
  CHECK(host.run_peer("8") == "7");
}

TEST_CASE("A durable peer is refused on a replicated actor's directory, and the actor goes on") {
  peer_host host;
  bool takes_snapshot = false;
  SUBCASE("above level 1") {}
  SUBCASE("at level 1") {
    host.own.max_feature_level = 1;
  }
  SUBCASE("at level 1 with a snapshot") {
    host.own.max_feature_level = 1, takes_snapshot = true;
  }
  auto first = host.run<adds_one>();
  REQUIRE(one_host::ask<adds_one>(*first, 5) == 1);
  if (takes_snapshot)
    first->snapshot();
  first.reset();
  CHECK(host.refusal_of([&] { host.start_peer(); }) == Contains("belongs to a replicated actor, and"));

  REQUIRE(fs::remove(host.file));
  if (host.own.max_feature_level > 1) {
    CHECK(host.refusal_of([&] { host.start_peer(); }) == Contains("above feature level 1"));
  } else {
    host.start_peer();
    CHECK(host.refusal_of([&] { host.start_actor(); }) == Contains(("delete " + host.file).c_str()));
    REQUIRE(fs::remove(host.file));
  }
  CHECK(one_host::ask<adds_one>(*host.run<adds_one>(), 5) == 2);
}

// -- large states ----------------------------------------------------------------------------------------------------

/// Twice as large as a usual stack.
struct bulk {
  friend auto inspect(auto& f, bulk& x) { return f(x.bytes.back()); }
  std::array<char, std::size_t{16} << 20> bytes{};
};

struct large_1 {
  using messages = tags<tag<"add", int>>;
  int handle(int) { return ++own.bytes.back(); }
  friend auto inspect(auto& f, large_1& x) { return f(x.own); }
  bulk own;
};

struct large_2 {
  using version = state_version<2, large_1>;
  using messages = large_1::messages;
  static large_2 convert(large_1 old) {
    large_2 made;
    made.list.push_back(old.own);
    made.table[0] = old.own;
    return made;
  }
  int handle(int) { return ++own.bytes.back() + 10 * list.at(0).bytes.back() + 100 * table.at(0).bytes.back(); }
  friend auto inspect(auto& f, large_2& x) { return f(x.own, x.list, x.table); }
  bulk own;
  std::deque<bulk> list;
  std::map<int, bulk> table;
};

TEST_CASE("A state that is larger than the stack restarts, converts and is restored") {
  one_host host;
  auto running = host.run<large_1>();
  REQUIRE(one_host::ask<large_1>(*running, 0) == 1);
  running->snapshot();
  running.reset();
  running = host.run<large_2>();
  REQUIRE(eventually([&] { return running->state().version == 2; }));
  CHECK(one_host::ask<large_2>(*running, 0) == 111);
  running->backup(host.disk / "backup");
  running.reset();
  host.own.data_directory = host.disk / "restored";
  replicated<large_2>::restore(host.disk / "backup", {{host.own.id, host.own.data_directory}}, host.own.cluster);
  CHECK(one_host::ask<large_2>(*host.run<large_2>(), 0) == 112);
}

TEST_CASE("The exception of a large conversion reaches its caller") {
  CHECK_THROWS_AS(typed_parts::call_with_stack(1, [] { throw std::range_error{""}; }), std::range_error);
}

} // namespace troupe::library::saved_test
