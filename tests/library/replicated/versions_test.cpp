// Program versions, layouts, exceptions and monitors.
#include "actors/shards/group/transfer.hpp"
#include "messages/monitor_commands.hpp"
#include "tests/library/replicated/jobs.hpp"
#include "tests/library/replicated/nodes.hpp"
#include "tests/support/seeds.hpp"
#include "troupe/shards.hpp"

#include <deque>
#include <filesystem>

namespace troupe::library {

namespace {

using doctest::Contains;

struct job_nodes : nodes_of<replicated<jobs_2>> {
  explicit job_nodes(std::size_t count = 3) : nodes_of{count} {
    adjust = [this](node_config& config) {
      config.max_feature_level = 3;
      config.max_program_version = most;
      config.options.snapshots.log_entries = 5;
      config.options.snapshots.ratio_percent = 0;
    };
  }

  template <class Message>
  static auto ask(caf::scoped_actor& from, const auto& replica, const Message& message) {
    using reply = job_machine::reply_to<Message>;
    caf::expected<reply> result{caf::sec::request_timeout};
    from->request(replica.actor(), patience, message)
        .receive([&](reply& m) { result = m; }, [&](caf::error& why) { result = why; });
    return result;
  }

  bool has_downs(std::size_t at, const std::string& wanted) {
    return eventually([&] { return ask(test, (*this)[at], list_downs{}) == wanted; });
  }

  program_version most = 2;
};

template <class... Fields>
struct state_with {
  using messages = tags<tag<"put", put_job>>;
  static int handle(const put_job&, handler_context<state_with>&) { return std::map<int, int>{}.at(0); }
  friend auto inspect(auto& f, state_with& x) { return std::apply(f, x.fields); }
  std::tuple<Fields...> fields;
};

struct emptied {
  using messages = tags<>;
};
struct behind_emptied {
  using version = state_version<2, emptied>;
  using messages = tags<tag<"put", put_job>>;
  static behind_emptied convert(emptied) { return {}; }
  void handle(const put_job&) {}
};

struct tree {
  friend caf::error inspect(auto& f, tree& x) { return f(x.children); }
  std::vector<tree> children;
};

template <class Saved, class Loading>
bool layout_fits() try {
  require_layout(replicated_machine<Loading>{}, 1, replicated_machine<Saved>{}.saved_layout(1));
  return true;
} catch (const std::runtime_error&) {
  return false;
}

std::string apply_to(state_machine& machine, const std::string& content) {
  const command one{log_index{7}, {}, 0, content};
  answer_list answers;
  static_cast<void>(machine.apply({&one, 1}, answers));
  return answers.bytes;
}

/// Its state is its history. Its snapshot has another form at each version.
struct history_machine final : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    history += std::string{commands.front().content} + std::to_string(commands.front().version);
    answers.add(history);
    return 1;
  }
  void query(std::string_view, answer_list& answers) override { answers.add(history); }
  std::unique_ptr<state_view> save() override { return view_of(std::string(version, '#') + history); }
  void load(chunk_source& chunks) override { history = read_all(chunks).substr(version = chunks.saved_version); }
  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override { return crc32c(history); }
  [[nodiscard]] program_version highest_program_version() const override { return 3; }
  void switch_program_version(const command& at) override {
    version = at.version;
    history += '>';
  }
  [[nodiscard]] program_version needed_program_version(std::string_view content) const override {
    return content == "new" ? 3 : 1;
  }

  program_version version = 1;
  std::string history;
};

struct history_factory final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id) override { return std::make_shared<history_machine>(); }
  [[nodiscard]] program_version highest_program_version() const override { return 3; }
  [[nodiscard]] program_version needed_program_version(std::string_view content) const override {
    return history_machine{}.needed_program_version(content);
  }
};

} // namespace

TEST_CASE("A restore keeps the program version, ends old monitors, and refuses another program") {
  job_nodes old{1};
  old.start(0);
  REQUIRE(eventually([&] { return bool{job_nodes::ask(old.test, old[0], take_job{"a", 3'600'000})}; }));
  const auto file = old.disk / "backup";
  old[0].backup(file);
  job_nodes next{1};
  const std::map<peer_id, std::string> members{{peer_id{1}, next.disk / "1"}};
  CHECK_THROWS_WITH(replicated<jobs_1>::restore(file, members), Contains("needs program version 2"));
  replicated<jobs_2>::restore(file, members);
  next.most = 1;
  CHECK_THROWS_WITH(next.start(0), Contains("needs program version 2"));
  next.most = 2;
  next.start(0);
  CHECK(next.has_downs(0, "a restarted,"));
}

TEST_CASE("W1 a version waits for the last host, refuses its messages until then, and never goes back") {
  job_nodes all;
  all.start(0);
  all.start(1);
  all.most = 1;
  all.start(2);
  CHECK(job_nodes::ask(all.test, all[0], put_job{"a"}) == 1);
  const auto early = job_nodes::ask(all.test, all[0], take_job{"a", 0});
  REQUIRE(!early);
  CHECK(!may_have_run(early.error()));
  CHECK(to_string(early.error()).find("node 3 supports only program version 1") != std::string::npos);

  all.most = 2;
  CHECK(job_nodes::ask(all.test, all.start(2), take_job{"a", 0}) == 1);
  CHECK(job_nodes::ask(all.test, all[0], put_job{"a"}) == 2);
  all.most = 1;
  CHECK_THROWS_WITH(all.start(2), Contains("needs program version 2, and this node supports only version 1"));
  all.adjust = [](node_config& config) { config.max_feature_level = 2; };
  CHECK_THROWS_WITH(all.start(2), Contains("need feature level 3; raise max_feature_level"));
}

TEST_CASE("W2 a byte state machine switches version by version, alone and as a shard that moves") {
  job_nodes two{2};
  std::vector<std::shared_ptr<node>> nodes;
  bool is_sharded = false;
  SUBCASE("alone") {}
  SUBCASE("as a shard") {
    is_sharded = true;
  }
  const auto restart = [&](program_version most) {
    two.most = most;
    nodes.clear();
    for (std::size_t i = 0; i < 2; ++i)
      if (is_sharded)
        nodes.push_back(std::make_shared<sharded_node>(two.config(i), shard_options{.shards = 1, .replicas = 1},
                                                       std::make_shared<history_factory>()));
      else
        nodes.push_back(std::make_shared<node>(two.config(i), std::make_shared<history_machine>()));
  };
  const auto shards = [&] { return std::static_pointer_cast<sharded_node>(nodes[0]); };
  const auto submit = [&](const char* content) {
    return (is_sharded ? shards()->submit(0, content) : nodes[0]->submit(content)).get();
  };
  restart(1);
  CHECK(submit("old").answer == "old1");
  CHECK(submit("new").refused == refusal::not_ready);
  restart(3);
  CHECK((is_sharded ? shards()->read(0, "new") : nodes[0]->read("new")).get().answer == "old1>>");
  std::string history = "old1>>new3";
  CHECK(submit("new").answer == history);
  if (is_sharded) {
    const group_id other{3 - shards()->read_map().map.owners.at(0).value()};
    REQUIRE(shards()->change_shards({.what = shard_change::kind::move, .groups = {other}}).what
            == change_result::kind::done);
    REQUIRE(eventually([&] { return shards()->read_map().map.owners.at(0) == other; }));
  }
  for (int i = 0; i < 20; ++i)
    CHECK(submit("").answer == (history += "3"));
  restart(3);
  CHECK(submit("new").answer == history + "new3");
}

TEST_CASE("A program whose former struct is empty refuses that version's data") {
  replicated_machine<behind_emptied> machine;
  const auto put = job_machine::encode(put_job{});
  CHECK(machine.needed_program_version(put) == 2);
  CHECK_THROWS_WITH(apply_to(machine, put), Contains("does not know"));
  CHECK_THROWS(machine.load(*job_machine{}.save()));
}

TEST_CASE("A member that fails before its promise holds up old messages only once") {
  version_gate gate{true, 1000};
  const auto level = with_version(3, 2);
  gate.note({2, {level, level}});
  REQUIRE(gate.step(version_gate::held_operation{}).ask);
  const auto out = gate.step(level_outcome{false, peer_id{3}});
  REQUIRE(out.released.size() == 1);
  CHECK(!out.released[0].second);
  CHECK(gate.admits(1, nullptr));
  CHECK(!gate.admits(2, nullptr));
}

TEST_CASE("The end of a shard's view keeps its level and its memory limits apart") {
  for (const auto level : {with_version(3, 1), with_version(3, 2)}) {
    sharding::shard_export leaving{std::make_shared<history_machine>(), 5, 6, 100, level};
    sharding::move_report part;
    leaving.read(0, part);
    leaving.read(1, part);
    std::string bytes{part.bytes};
    put_limits(bytes, {.most_growth = 1000});
    number_reader in{bytes};
    CHECK(version_in(sharding::take_end_of_view(in).level) == version_in(level));
    CHECK(take_limits(in).most_growth == 1000);
  }
}

TEST_CASE("A layout ignores names, the sort of container and appended fields, and notices all else") {
  using saved = state_with<std::vector<state_with<int>>, tree>;
  CHECK(layout_fits<saved, state_with<std::deque<std::tuple<int>>, tree, std::string>>());
  CHECK(!layout_fits<saved, state_with<std::vector<state_with<int, int>>, tree>>());
  CHECK(!layout_fits<saved, state_with<std::vector<state_with<float>>, tree>>());
  CHECK(!layout_fits<saved, state_with<std::vector<state_with<int>>>>());
  CHECK(!layout_fits<state_with<state_with<int>, int>, state_with<state_with<int, int>, int>>());
  CHECK(!layout_fits<state_with<std::chrono::seconds>, state_with<std::chrono::milliseconds>>());
  CHECK(job_machine{}.saved_layout(1) == std::vector<std::uint64_t>{crc32c("*((*(i1)i4))")});
  CHECK_NOTHROW(require_layout(job_machine{}, 1, {}));
}

TEST_CASE("A changed state without a conversion is reported at the start, and loads with one") {
  job_nodes one{1};
  auto config = one.config(0);
  config.max_feature_level = 2;
  int puts = 0;
  {
    const replicated<jobs_1> old{one.system, config};
    REQUIRE(eventually([&] {
      puts += job_nodes::ask(one.test, old, put_job{"a"}) ? 1 : 0;
      return old.state().snapshot > log_index{};
    }));
  }
  using changed = replicated<state_with<std::map<std::string, jobs_2::job>>>;
  CHECK_THROWS_WITH((changed{one.system, config}), Contains("changed without a conversion: its field 1"));
  CHECK(job_nodes::ask(one.test, one.start(0), take_job{"a", 0}) == puts);
}

TEST_CASE("A changed state is reported without a snapshot too, but appended fields and older directories start") {
  job_nodes one{1};
  auto config = one.config(0);
  config.options.snapshots = {};
  const auto file = config.data_directory + "/layout";
  using first = replicated<state_with<int>>;
  using changed = replicated<state_with<float>>;
  CHECK(node{one.system, config, std::make_shared<replicated_machine<state_with<int>>>()}.read("").get().is_answered());
  CHECK_THROWS_WITH((changed{one.system, config}), Contains("changed without a conversion: its field 1"));
  CHECK_NOTHROW(replicated<state_with<int, char>>{one.system, config});
  CHECK_THROWS_WITH((first{one.system, config}), Contains("its field 2"));
  CHECK(std::filesystem::remove(file));
  CHECK_NOTHROW(first{one.system, config});
  std::filesystem::resize_file(file, 9);
  CHECK_NOTHROW(first{one.system, config});
  CHECK_THROWS_WITH((changed{one.system, config}), Contains(file.c_str()));
}

template <class State>
struct shards_of final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id) override { return std::make_shared<replicated_machine<State>>(); }
};

TEST_CASE("A changed state of the shards is reported at the start, but an appended field starts") {
  const nodes_of<> one{1};
  const auto start = [&](auto state) {
    sharded_node node{one.config(0), {.shards = 3, .replicas = 1}, std::make_shared<shards_of<decltype(state)>>()};
    REQUIRE(eventually([&] { return node.read(0, "").get().is_answered(); }));
  };
  start(state_with<int>{});
  CHECK_THROWS_WITH(start(state_with<float>{}), Contains("changed without a conversion: its field 1"));
  CHECK_THROWS_WITH(start(state_with<int, int>{}), Contains("/shard-layout"));
  start(state_with<int, char>{});
}

TEST_CASE("An exception names its place and the way back, and a mended program passes the entry") {
  job_nodes one{1};
  std::promise<std::string> words;
  auto config = one.config(0);
  config.options.snapshots = {};
  config.on_end = [&](const node_end& end) { words.set_value(end.words); };
  CHECK(!job_nodes::ask(one.test, replicated<state_with<decltype(jobs_1::puts)>>{one.system, config}, put_job{"a"}));
  const doctest::String reported = words.get_future().get().c_str();
  CHECK(reported == Contains("the handler of \"put\" has thrown at entry "));
  CHECK(reported == Contains(": map::at. Nothing is lost"));
  CHECK(job_nodes::ask(one.test, one.start(0), take_job{"a", 0}) == 1);

  job_machine machine;
  apply_to(machine, job_machine::encode(put_job{"poison"}));
  CHECK_THROWS_WITH(switch_versions(machine, 1, at_level({log_index{8}, {}, 0, {}}, with_version(3, 2))),
                    Contains("conversion to program version 2 at entry 8 has thrown: a poisoned job"));
}

TEST_CASE("L17 a monitor ends once when its actor exits, or its node is silent or restarts") {
  job_nodes all;
  for (std::size_t i = 0; i < 3; ++i)
    all.start(i);
  const auto first = all.leader();
  std::optional<caf::scoped_actor> worker{std::in_place, all.system};
  CHECK(job_nodes::ask(*worker, all[first + 1], take_job{"a", 3'600'000}));
  CHECK(job_nodes::ask(all.test, all[first], take_job{"b", 1}));
  CHECK(job_nodes::ask(all.test, all[first], take_job{"c", 3'600'000}));
  all.nodes[first].reset();
  CHECK(all.has_downs(first + 1, "b silent,"));
  worker.reset();
  CHECK(all.has_downs(first + 1, "b silent,a exited,"));
  all.start(first);
  CHECK(all.has_downs(first, "b silent,a exited,c restarted,"));
}

TEST_CASE("Monitors are refused without a sender and beyond their bound, and one notice ends them all") {
  job_machine machine;
  switch_versions(machine, 1, at_level({}, with_version(3, 2)));
  CHECK(!job_machine::decode_reply<take_job>(apply_to(machine, job_machine::encode(take_job{"a", 1}))));
  const sender_id sender{peer_id{1}, 1, 1};
  const auto take = [&](std::size_t i) {
    const auto request = with_sender(sender, job_machine::encode(take_job{std::to_string(i), 1}));
    return static_cast<bool>(job_machine::decode_reply<take_job>(apply_to(machine, request)));
  };
  std::size_t taken = 0;
  while (take(taken))
    ++taken;
  CHECK(taken == 100'000);
  CHECK(take(0));
  const auto& its_agenda = *machine.effects_and_timers();
  CHECK(agenda::decode(its_agenda.encode()).value().monitors().all().size() == taken);
  apply_to(machine, encode(down_notice{down_reason::node_restarted, sender}));
  CHECK(machine.state().downs.empty());
  apply_to(machine, encode(down_notice{down_reason::exited, sender}));
  CHECK(std::ranges::count(machine.state().downs, ',') == 100'000);
}

TEST_CASE("W3 to W8, L16 and L17: versions and monitors hold under all faults") {
  std::set<std::string> seen;
  be_quiet();
  over_seeds(12, [&](std::uint64_t seed) {
    if (const auto result = play_jobs(seed, &seen); result.violation)
      throw story_failed{*result.violation};
  });
  CHECK(seen == std::set<std::string>{"version 1", "version 2", "exited", "silent", "restarted"});
  CHECK(play_jobs(1).hash == play_jobs(1).hash);
}

} // namespace troupe::library
