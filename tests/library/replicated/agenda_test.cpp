// Effects and timers.
#include "actors/logging.hpp"
#include "messages/single_entry.hpp"
#include "messages/snapshot_content.hpp"
#include "tests/library/replicated/applier_rig.hpp"
#include "tests/library/replicated/leases.hpp"
#include "tests/library/replicated/nodes.hpp"
#include "tests/support/seeds.hpp"
#include "troupe/replicated.hpp"
#include "troupe/snapshot.hpp"
#include "troupe/stage.hpp"

TROUPE_NUMBERED_MESSAGE(troupe::library::hold, 301)
TROUPE_NUMBERED_MESSAGE(troupe::library::is_held, 302)
TROUPE_NUMBERED_MESSAGE(troupe::library::lease_over, 303)
TROUPE_NUMBERED_MESSAGE(troupe::library::lease_taken, 304)

namespace troupe::library::agenda_test {

constexpr auto cmd = entry_kind::command;

/// Records each command with its index. A digit sets a timer so many microseconds ahead, and a `!` emits an effect.
struct diary final : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (const auto& each : commands) {
      const std::string content{each.content};
      seen += content + '@' + std::to_string(each.index.value()) + ' ';
      if (content == "!")
        plans.emit("effect");
      else if (std::isdigit(content.front()) != 0)
        plans.set_timer(content, plans.now() + std::stoi(content), "t" + content);
      answers.add(content);
    }
    return commands.size();
  }
  void query(std::string_view, answer_list& answers) override { answers.add(seen + std::to_string(plans.now())); }
  std::unique_ptr<state_view> save() override { return view_of(seen); }
  void load(chunk_source& chunks) override { seen = read_all(chunks); }
  agenda* effects_and_timers() override { return &plans; }
  bool needs_evaluation(std::string_view content) const override { return content.ends_with('?'); }
  std::unique_ptr<state_machine> fork() override { return std::make_unique<diary>(*this); }
  evaluation evaluate(const command& request, const evaluation_limits&) override {
    return {request.content == "?" ? seen : std::to_string(plans.id_floor()), true};
  }

  std::string seen;
  agenda plans;
};

struct diary_rig : applier_rig {
  explicit diary_rig(std::shared_ptr<diary> made = std::make_shared<diary>())
      : applier_rig{made}, machine{std::move(made)} {}
  std::shared_ptr<diary> machine;
};

TEST_CASE("Timers fire in order at the first entry of their time, however the batches arrive") {
  diary_rig whole;
  diary_rig cut;
  const std::vector log{whole.batch(10, {{cmd, "5"}, {cmd, "2"}, {cmd, "0"}, {cmd, "9"}}),
                        whole.batch(10, {{cmd, "a"}}), whole.batch(15, {{cmd, "b"}, {cmd, "c"}}),
                        whole.batch(19, {{entry_kind::no_op, ""}})};
  whole.step(apply_entries{log, {awaiting{.address = {}, .count = 3, .first = log_index{5}}}});
  for (const auto& each : log)
    for (auto index = each.first(); index <= each.last(); index = index.next())
      cut.step(apply_entries{{each.slice(index, index)}, {}});
  CHECK(whole.machine->seen == "5@1 2@2 0@3 9@4 a@5 t0@6 t2@6 t5@6 b@6 c@7 t9@8 ");
  CHECK(cut.machine->seen == whole.machine->seen);
  REQUIRE(whole.replies.size() == 2);
  CHECK(whole.replies.back().who.offset == 1);
  CHECK(std::get<answer_list>(whole.replies.back().what).bytes == "bc");
}

TEST_CASE("A timer of any span is set between now and 200 years from now") {
  agenda plans;
  handler_context<leases> context{plans};
  context.set_timer("far", std::chrono::milliseconds::max(), lease_over{"a"});
  context.set_timer("past", std::chrono::hours::min(), lease_over{"a"});
  CHECK(std::chrono::microseconds{plans.timers().at("far").due} == std::chrono::years{200});
  CHECK(plans.timers().at("past").due == 1); // The next microsecond.
}

TEST_CASE_FIXTURE(diary_rig, "A read gets the last applied time, and waits for a timer that is due by the clock") {
  const auto read_at = [&](std::int64_t time) {
    step(answer_queries{log_index{1}, {.address = {}, .deadline = instant::max()}, single_entry(cmd), time});
  };
  apply(10, {{cmd, "5"}});
  read_at(14);
  REQUIRE(replies.size() == 1);
  CHECK(std::get<answer_list>(replies.back().what).bytes == "5@1 10");
  read_at(15);
  apply(14, {{cmd, "a"}});
  CHECK(replies.size() == 1);
  apply(16, {{entry_kind::no_op, ""}});
  REQUIRE(replies.size() == 2);
  CHECK(std::get<answer_list>(replies.back().what).bytes == "5@1 a@2 t5@3 16");
}

TEST_CASE_FIXTURE(diary_rig, "A request is evaluated behind the timers of its time") {
  apply(10, {{cmd, "5"}});
  step(evaluate_entries{1, {}, single_entry(cmd, "?"), {term_number{1}, next}, 15, 1s, 1000});
  CHECK(first_entry(std::get<entries_evaluated>(reports.back()).block).content == "5@1 t5@2 ");
  CHECK(machine->seen == "5@1 ");
}

TEST_CASE_FIXTURE(diary_rig, "An id floor precedes the timers that are due at its entry, also on a fork") {
  constexpr std::int64_t floor = 2 * earliest_wall_time;
  apply(10, {{cmd, "!"}, {cmd, "5"}});
  const auto entry = batch(20, {{entry_kind::id_floor, encode_offset(floor)}});
  step(evaluate_entries{1, {entry}, single_entry(cmd, "floor?"), {term_number{1}, next}, 20, 1s, 1000});
  CHECK(first_entry(std::get<entries_evaluated>(reports.back()).block).content == std::to_string(floor));
  step(apply_entries{{entry}, {}});
  CHECK(machine->seen == "!@1 5@2 ");
  apply(20, {{cmd, "!"}});
  CHECK(machine->seen == "!@1 5@2 t5@4 !@4 ");
  CHECK(machine->plans.last_effect() == floor + 1);

  const auto bytes = machine->plans.encode();
  const auto saved = agenda::decode(bytes).value();
  CHECK(saved.effects().front().id == 1);
  CHECK(saved.effects().back().id == floor + 1);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK_FALSE(agenda::decode(bytes.substr(0, size)));

  apply(20, {{entry_kind::id_floor, encode_offset(floor - 5)}}); // By a clock that is behind.
  apply(20, {{cmd, "!"}});
  CHECK(machine->plans.last_effect() > floor + earliest_wall_time);
}

TEST_CASE_FIXTURE(diary_rig, "A snapshot holds the agenda apart from the state, and a machine without one refuses it") {
  apply(10, {{cmd, "!"}, {cmd, "!"}, {cmd, "5"}});
  apply(11, {{entry_kind::no_op, encode_acknowledgement(1)}});
  step(take_state_view{});
  const auto taken = std::get<state_view_taken>(reports.back());
  const auto saved = agenda::decode(taken.agenda).value();
  CHECK(saved.now() == 11);
  CHECK(saved.effects().size() == 1);
  CHECK(saved.effects().front().id == 2);
  CHECK(saved.next_due() == 15);
  for (std::size_t size = 0; size < taken.agenda.size(); ++size)
    CHECK_FALSE(agenda::decode(taken.agenda.substr(0, size)));

  snapshot_content content{encode(snapshot_head{.members = {}, .layout = {}, .agenda = taken.agenda}), taken.view};
  CHECK(state_in(read_all(content)) == machine->seen);

  const auto plain = std::make_shared<counter>();
  applier_rig other{plain};
  other.step(load_snapshot{{{term_number{1}, log_index{4}}, 0, 1}});
  other.step(state_built{plain->build(*view_of("1")), {}, 1, {}, taken.agenda});
  CHECK(other.failure.find("it has no agenda") != std::string::npos);
}

/// The test's own actor receives all effects. It acknowledges only when the test asks for the next one.
struct lease_nodes : nodes_of<replicated<leases>> {
  using nodes_of::nodes_of;

  void start_with_receiver(std::size_t i) {
    start(i).deliver_effects(caf::actor_cast<effect_receiver_of<leases>>(test));
  }
  auto call(std::size_t i, auto message) { return caf::make_function_view((*this)[i].actor())(std::move(message)); }

  /// Returns the next effect in words. Unless it `acknowledges`, the leader gets an error.
  std::string next_effect(bool acknowledges = true) {
    std::string words;
    const auto take = [&](std::uint64_t id, const std::string& what) -> caf::result<void> {
      words = std::to_string(id) + ' ' + what;
      return acknowledges ? caf::result<void>{} : caf::make_error(caf::sec::runtime_error);
    };
    test->receive([&](std::uint64_t id, const lease_taken& m) { return take(id, "taken " + m.name); },
                  [&](std::uint64_t id, const lease_over& m) { return take(id, "over " + m.name); },
                  caf::after(patience) >> [] { FAIL("no effect comes"); });
    return words;
  }

  /// Acknowledges effects until one with a new id comes, and returns that.
  std::string next_new_effect() {
    auto words = next_effect();
    while (std::stoull(words) <= handled)
      words = next_effect();
    handled = std::stoull(words);
    return words;
  }

  std::uint64_t handled = 0;
};

TEST_CASE_FIXTURE(lease_nodes, "Unacknowledged effects and timers survive a failover, snapshots and a restart of all") {
  adjust = [](node_config& config) { config.options.snapshots = {.log_entries = 5, .trailing_entries = 0, .kept = 1}; };
  for (std::size_t i = 0; i < 3; ++i)
    start_with_receiver(i);
  REQUIRE(static_cast<bool>(call(0, hold{"long", 3'600'000})));
  CHECK(next_effect(false) == "1 taken long");
  CHECK(next_effect(false) == "1 taken long");
  const auto old = leader();
  const auto taken_at = call(old, hold{"short", 3000});
  REQUIRE(static_cast<bool>(taken_at));
  CHECK(*taken_at - std::chrono::system_clock::now() < 1s);
  CHECK(*taken_at - std::chrono::system_clock::now() > -patience);
  nodes[old].reset();
  const auto before = (*this)[old + 1].state().last;
  REQUIRE(eventually([&] { return call(old + 1, hold{"other", 0}) && (*this)[old + 1].state().log_start > before; }));
  for (auto& each : nodes)
    each.reset();
  for (std::size_t i = 0; i < 3; ++i)
    start_with_receiver(i);
  CHECK(next_new_effect() == "1 taken long");
  CHECK(next_new_effect() == "2 taken short");
  CHECK(next_new_effect() == "3 over short");
  CHECK(std::chrono::system_clock::now() >= *taken_at + 2900ms);
  CHECK(call(old, is_held{"short"}) == false);
  CHECK(call(old, is_held{"long"}) == true);
}

TEST_CASE_FIXTURE(lease_nodes, "The first reads after a restart of all see no lease that has ended meanwhile") {
  for (std::size_t i = 0; i < 3; ++i)
    start(i);
  REQUIRE(static_cast<bool>(call(leader(), hold{"a", 3'600'000})));
  for (std::size_t i = 0; i < 3; ++i)
    REQUIRE(eventually([&] { return (*this)[i].state().level == highest_feature_level; }));
  for (auto& each : nodes)
    each.reset();
  adjust = [](node_config& config) {
    config.options.wall_clock = [] { return (std::chrono::system_clock::now() + 2h).time_since_epoch() / 1us; };
  };
  for (std::size_t i = 0; i < 2; ++i) // One of the two will lead, and confirms its read before it has set log time.
    test->send(start(i).actor(), is_held{"a"});
  CHECK_FALSE(next_message<bool>(test));
  CHECK_FALSE(next_message<bool>(test));
}

/// Each command is a timer that sets itself again. Its effect is the number of unacknowledged effects.
struct metronome final : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    const std::string name{commands.front().content};
    if (commands.front().is_timer)
      plans.emit(std::to_string(plans.effects().size() + 1));
    for (const auto& each : commands.front().is_timer ? std::vector{name} : std::vector<std::string>{"a", "b", "c"})
      plans.set_timer(each, 0, each);
    answers.add({});
    return 1;
  }
  void query(std::string_view, answer_list& answers) override { answers.add({}); }
  std::unique_ptr<state_view> save() override { return view_of({}); }
  void load(chunk_source&) override {}
  std::optional<std::uint64_t> state_hash() const override { return 0; }
  agenda* effects_and_timers() override { return &plans; }

  agenda plans;
};

TEST_CASE("Timers that emit faster than the receiver acknowledges stay near the bound of effects") {
  nodes_of one{1};
  one.adjust = [](node_config& config) {
    config.options.effect_bytes = 4 * agenda::effect_overhead_bytes;
    config.options.state_hash_entries = 2;
  };
  deliver_effects(one.start(0, std::make_shared<metronome>()), caf::actor_cast<effect_actor>(one.test));
  REQUIRE(one[0].submit("start").get().is_answered());
  int most = 0;
  for (int i = 0; i < 60; ++i) {
    const auto before = one[0].state().last;
    most = std::max(most, std::stoi(std::string{next_message<effect>(one.test).content.view()}));
    REQUIRE(eventually([&] { return one[0].state().applied > before; }));
  }
  CHECK(most >= 4);
  CHECK(most <= 3 + 3 * 3); // Below the bound, entries for timers and state hashes may be under way together.
}

TEST_CASE("At the bound of effects commands are refused as not run, until the receiver acknowledges") {
  lease_nodes one{1};
  one.adjust = [](node_config& config) { config.options.effect_bytes = 3 * agenda::effect_overhead_bytes; };
  one.start(0);
  for (const auto* name : {"a", "b", "c"}) {
    REQUIRE(static_cast<bool>(one.call(0, hold{name, 3'600'000})));
    REQUIRE(one.call(0, is_held{name}) == true); // The leader has the applier's report by now.
  }
  const auto refused = one.call(0, hold{"d", 3'600'000});
  REQUIRE_FALSE(static_cast<bool>(refused));
  CHECK(refusal_in(refused.error()) == refusal::busy);
  CHECK(one.call(0, is_held{"d"}) == false);
  one[0].deliver_effects(caf::actor_cast<effect_receiver_of<leases>>(one.test));
  CHECK(one.next_new_effect() == "1 taken a");
  CHECK(eventually([&] { return static_cast<bool>(one.call(0, hold{"d", 3'600'000})); }));
  CHECK(one.next_new_effect() == "2 taken b");
}

TEST_CASE("A state machine of bytes has effects too, and one whose reply is late comes again") {
  nodes_of one{1};
  one.adjust = [](node_config& config) { config.options.client_deadline = 300ms; };
  const auto receiver = caf::actor_cast<effect_actor>(one.test);
  CHECK_THROWS_AS(deliver_effects(one.start(0, std::make_shared<counter>()), receiver), std::invalid_argument);
  deliver_effects(one.start(0, std::make_shared<diary>()), receiver);
  REQUIRE(eventually([&] { return one[0].submit("!").get().refused != refusal::no_leader; }));
  caf::response_promise late;
  one.test->receive([&](const effect&) { return late = one.test->make_response_promise(); });
  const auto again = next_message<effect>(one.test);
  CHECK(again.id == 1);
  CHECK(again.content.view() == "effect");
  late.deliver(caf::unit);
}

/// A watcher that replies only when the test asks for its next message.
struct slow_watcher {
  std::string next() {
    std::string seen = "nothing";
    const auto note = [&](const char* what, std::uint64_t id) { seen = what + std::to_string(id); };
    self->receive([&](const effect& one) { note("effect ", one.id); },
                  [&](std::uint64_t id, const lease_taken&) { note("taken ", id); },
                  [&](std::uint64_t id, effects_missed) { note("missed ", id); }, caf::after(patience) >> [] {});
    return seen;
  }
  caf::scoped_actor self;
};

TEST_CASE("Each host's watcher receives the typed effects in order, and a late one begins with a notice") {
  lease_nodes three;
  for (std::size_t i = 0; i < 3; ++i)
    three.start(i);
  for (std::size_t i = 0; i < 3; ++i) {
    REQUIRE(static_cast<bool>(three.call(i, hold{"none", 0})));
    const auto so_far = three[three.leader()].state().commit;
    REQUIRE(eventually([&] { return three[i].state().applied >= so_far; }));
    slow_watcher watcher{{three.system}};
    three[i].watch_effects(caf::actor_cast<effect_watcher_of<leases>>(watcher.self));
    CHECK(watcher.next() == "missed " + std::to_string(2 * i));
    for (const auto* name : {"a", "b"})
      REQUIRE(static_cast<bool>(three.call(i + 1, hold{name, 3'600'000})));
    CHECK(watcher.next() == "taken " + std::to_string(2 * i + 1));
    CHECK(watcher.next() == "taken " + std::to_string(2 * i + 2));
  }
}

TEST_CASE("A stalled watcher delays neither commands nor other watchers, and gets a notice for its full queue") {
  nodes_of one{1};
  one.adjust = [](node_config& config) { config.options.effect_bytes = 3 * agenda::effect_overhead_bytes; };
  slow_watcher stalled{{one.system}};
  slow_watcher quick{{one.system}};
  const auto watch = [&](slow_watcher& by) { watch_effects(one[0], caf::actor_cast<effect_watcher>(by.self)); };
  one.start(0, std::make_shared<counter>());
  CHECK_THROWS_AS(watch(quick), std::invalid_argument);
  deliver_effects(one.start(0, std::make_shared<diary>()),
                  one.system.spawn([]() -> effect_actor::behavior_type { return {[](const effect&) {}}; }));
  watch(stalled);
  watch(quick);
  REQUIRE(quick.next() == "missed 0");
  for (int i = 1; i <= 10; ++i) {
    REQUIRE(eventually([&] { return one[0].submit("!").get().is_answered(); }));
    REQUIRE(quick.next() == "effect " + std::to_string(i));
  }
  for (const auto* expected : {"missed 0", "missed 8", "effect 9", "effect 10"})
    CHECK(stalled.next() == expected);
}

TEST_CASE("A stale read at a lone host does not wait for a timer that is due within its bound") {
  lease_nodes two{2};
  two.adjust = [](node_config& config) { config.reads = {read_policy::kind::stale, 1h}; };
  two.start(0);
  two.start(1);
  const auto left = two.leader() + 1;
  const auto at = two.call(left, hold{"short", 1000});
  REQUIRE(static_cast<bool>(at));
  REQUIRE(static_cast<bool>(two.call(left, hold{"long", 3'600'000})));
  REQUIRE(eventually([&] { return two.call(left, is_held{"long"}) == true; }));
  two.nodes[left - 1].reset();
  REQUIRE(eventually([&] { return two[left].state().machine_time > (*at + 1s).time_since_epoch() / 1us; }));
  CHECK(two.call(left, is_held{"long"}) == true);
}

TEST_CASE("G1 to G11: effects, timers, watches and reads at any host keep their promises in the simulator, under all "
          "faults") {
  be_quiet();
  lease_workload::totals counted;
  over_seeds(15, [&](std::uint64_t seed) {
    if (const auto result = play_leases(seed, &counted); result.violation)
      throw story_failed{*result.violation};
  });
  MESSAGE(counted.timers << " timers, " << counted.effects << " effects, " << counted.repeats << " repeats");
  CHECK(counted.timers > 0);
  CHECK(counted.repeats > 0);
}

TEST_CASE("A replicated actor runs in the public simulator, and a seed gives the same run again") {
  stage_options options;
  options.seeds = 2;
  options.lasts = 10s;
  options.directory = "";
  const auto run = [&] { return simulate([] { return std::make_unique<lease_workload>(); }, options); };
  const auto first = run();
  CHECK_MESSAGE(!first.found, to_string(first));
  CHECK(first.answered > 0);
  CHECK(run().trace == first.trace);
}

} // namespace troupe::library::agenda_test
