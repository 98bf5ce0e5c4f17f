// What counts as an applier's progress, and how that moves deadlines and limits.
#include "actors/applier/applier_core.hpp"
#include "actors/peer/policies/applier_probes.hpp"
#include "actors/port/read_deadlines.hpp"
#include "tests/unit/peer/leader_parts.hpp"

namespace troupe::progress_test {

namespace {

using namespace test;

constexpr instant began{1h};

/// A state machine whose calls take time on a clock of the test. It notes their sizes.
struct costly_machine final : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    sizes.push_back(commands.size());
    now += per_call + per_item * static_cast<int>(commands.size());
    answers.ends.resize(commands.size());
    return commands.size();
  }
  void query(std::string_view /*content*/, answer_list& answers) override {
    if (answers.count() == 0)
      sizes.push_back(0);
    ++sizes.back();
    now += per_item;
    answers.add({});
  }
  std::unique_ptr<state_view> save() override { return view_of({}); }
  void load(chunk_source& /*chunks*/) override {}

  instant now = began;
  duration per_call{};
  duration per_item{};
  std::vector<std::size_t> sizes;
};

entry_block block_of(std::size_t count) {
  entry_block_builder block;
  for (; count > 0; --count)
    block.add(entry_kind::command, "x");
  return block.take();
}

/// An applier with the default limit of 5 s for a call.
struct timed_applier {
  using sizes = std::vector<std::size_t>;

  timed_applier() { core.report_progress(5s); }

  /// Returns the sizes of the calls for so many commands.
  sizes apply(std::size_t count, duration per_call, duration per_item) {
    const auto batch = entry_batch::stamp(block_of(count), term_number{1}, std::exchange(next, next + count), 0);
    return run(apply_entries{{batch}, {}}, per_call, per_item);
  }

  sizes run(auto request, duration per_call, duration per_item) {
    machine->per_call = per_call;
    machine->per_item = per_item;
    static_cast<void>(core.step(std::move(request), machine->now));
    while (core.has_work()) {
      auto out = core.step(work_on{}, machine->now);
      core.note_end(out, machine->now);
      if (out.yields)
        static_cast<void>(core.step(apply_due{}, machine->now += others_take));
    }
    return std::exchange(machine->sizes, {});
  }

  std::shared_ptr<costly_machine> machine = std::make_shared<costly_machine>();
  applier_core core{peer_id{1}, {}, machine, 1, 1};
  log_index next{1};
  duration others_take{}; ///< Whenever the applier yields its thread.
};

struct probing_peer : leader_parts {
  probing_peer() : leader_parts{small_limits(), 0, 0} {}

  static peer_options small_limits() {
    peer_options options;
    options.limits.waiting_reads = 1000;
    options.limits.waiting_read_bytes = 1'000'000;
    return options;
  }

  /// Returns how many of these reads reach the applier. If it works, it answers each probe at once.
  int read(int count, std::size_t bytes, bool works) {
    const auto block = single_entry(entry_kind::command, std::string(bytes, 'q'));
    int admitted = 0;
    for (; count > 0; --count) {
      context.emit(answer_queries{{}, {}, block});
      probes.admit_requests();
      const auto actions = std::exchange(context.out.actions, {});
      if (const auto* reply = std::get_if<client_reply>(&actions.front()))
        CHECK(std::get<refusal>(reply->what) == refusal::busy);
      else
        ++admitted;
      sent += actions.size() - 1;
      if (works && actions.size() > 1)
        probes.note_answer();
    }
    return admitted;
  }

  bool is_probed_after(duration span) {
    context.now += span;
    probes.look();
    return !std::exchange(context.out.actions, {}).empty();
  }

  applier_probes probes{context};
  std::size_t sent = 0;
};

} // namespace

TEST_CASE_FIXTURE(timed_applier, "Calls begin with one item, and only their own time sizes the next") {
  const sizes doubling{1, 2, 4, 8, 16, 32, 64, 128, 256, 256};
  SUBCASE("costly commands") {
    CHECK(apply(111, 0s, 50ms) == sizes{1, 2, 4, 8, 16, 32, 16, 32});
  }
  SUBCASE("costly queries") {
    CHECK(run(answer_queries{{}, {}, block_of(111)}, 0s, 50ms) == sizes{1, 2, 4, 8, 16, 32, 16, 32});
    machine->now += 1s;
    CHECK(run(answer_queries{{}, {}, block_of(7)}, 0s, 50ms) == sizes{1, 2, 4});
  }
  SUBCASE("commands that become costly") {
    CHECK(apply(767, 0s, 1us) == doubling);
    CHECK(apply(496, 0s, 50ms) == sizes{256, 128, 64, 32, 16});
  }
  SUBCASE("a few costly commands between cheap ones and an import") {
    CHECK(apply(767, 0s, 1us) == doubling);
    CHECK(apply(1, 0s, 200ms) == sizes{1});
    CHECK(apply(300, 0s, 200ms).front() == 6);
  }
  SUBCASE("a state machine that pays for each call") {
    CHECK(apply(767, 700ms, 1us) == doubling);
  }
  SUBCASE("one whose calls take nearly half of the limit") {
    CHECK(apply(767, 2s, 1us) == doubling);
  }
  SUBCASE("one whose disk becomes slow under load") {
    CHECK(apply(767, 0s, 10us) == doubling);
    CHECK(apply(896, 1600ms, 10us) == sizes{256, 128, 256, 256});
  }
  SUBCASE("one whose disk becomes so slow that no call may grow") {
    CHECK(apply(767, 0s, 10us) == doubling);
    CHECK(apply(640, 3s, 10us) == sizes{256, 128, 128, 128});
  }
  SUBCASE("one whose second call was slow by chance") {
    CHECK(apply(1, 700ms, 0s) == sizes{1});
    CHECK(apply(2, 1500ms, 0s) == sizes{2});
    CHECK(apply(767, 700ms, 0s) == doubling);
  }
  SUBCASE("one whose syncs vary") {
    for (const auto size : doubling)
      CHECK(apply(size, size % 3 == 1 ? 650ms : 1000ms, 0s) == sizes{size});
  }
  SUBCASE("commands whose pair has proved costly") {
    CHECK(apply(7, 0s, 1500ms) == sizes{1, 2, 1, 1, 1, 1});
  }
  SUBCASE("commands that are too costly for a doubled call") {
    CHECK(apply(3, 0s, 2400ms) == sizes{1, 1, 1});
  }
  SUBCASE("other actors keep the thread for long") {
    others_take = 3s;
    CHECK(apply(767, 10ms, 1us) == doubling);
  }
  SUBCASE("a small batch of cheap commands keeps the size, and a pause ends it") {
    CHECK(apply(767, 0s, 1us) == doubling);
    CHECK(apply(1, 0s, 1us) == sizes{1});
    CHECK(apply(256, 0s, 1us) == sizes{256});
    machine->now += 1s;
    CHECK(apply(767, 0s, 1us) == doubling);
  }
}

TEST_CASE("A service gets a whole portion at once, however long the last one has waited in its mailbox") {
  applier_core core{peer_id{1}, {}, nullptr, 1, 1};
  core.report_progress(5s);
  auto now = began;
  for (const std::uint64_t first : {1, 1001}) {
    const auto batch = entry_batch::stamp(block_of(1000), term_number{1}, log_index{first}, 0);
    auto out = core.step(apply_entries{{batch}, {}}, now);
    while (core.has_work()) {
      out = core.step(work_on{}, now);
      core.note_end(out, now);
    }
    REQUIRE(std::get<applied_commands>(out.to_service.value()).size() == 1000);
    static_cast<void>(core.step(service_done{}, now += 2500ms));
  }
}

TEST_CASE("Each step through a batch shows progress, but only once") {
  const auto finished = std::make_shared<finished_index>();
  applier_core core{peer_id{1}, {}, nullptr, 1, 1};
  entry_block_builder block;
  for (const auto* each : {"a", "b", "c"})
    block.add(entry_kind::command, each);
  const auto logged = entry_batch::stamp(block.take(), term_number{1}, log_index{1}, 0);
  static_cast<void>(core.step(apply_entries{{logged}, {}}, began));
  auto batch = std::get<applied_commands>(core.step(work_on{}, began).to_service.value());
  REQUIRE(batch.size() == 3);
  CHECK(batch.front().command.data() == (*logged.begin()).content.data());
  CHECK(batch.share(log_index{2}).view() == "b");
  CHECK_THROWS_AS(static_cast<void>(batch.share(log_index{4})), std::out_of_range);
  batch.show_progress_in(finished);
  CHECK(batch[1].command == "b");
  CHECK(finished->get() == log_index{1});
  for (const auto& each : batch)
    CHECK(finished->get() == std::max(each.index.before(), log_index{1}));
  for (const auto& each : batch)
    CHECK(finished->get() == std::max(each.index, log_index{3}));
}

TEST_CASE_FIXTURE(probing_peer, "Only a query or a busy service brings a probe, and one is open at most") {
  CHECK_FALSE(is_probed_after(1s));
  SUBCASE("a query") {
    read(1, 1, false);
  }
  SUBCASE("a service") {
    context.is_service_busy = [] { return true; };
  }
  CHECK(is_probed_after(1s));
  CHECK_FALSE(is_probed_after(1min));
  CHECK(probes.waited() == 1min);
  probes.note_answer();
  context.is_service_busy = [] { return false; };
  CHECK_FALSE(is_probed_after(1s));
  CHECK(probes.waited() == 0s);
}

TEST_CASE_FIXTURE(probing_peer, "Reads keep their place in the limits until the applier has passed them") {
  const auto check = [&](std::size_t bytes, int limit) {
    CHECK(read(10 * limit, bytes, true) == 10 * limit);
    sent = 0;
    const auto admitted = read(10 * limit, bytes, false);
    CHECK(admitted >= limit);
    CHECK(admitted <= limit * 5 / 4 + 1);
    CHECK(sent == 1);
    probes.note_answer();
    CHECK(read(10 * limit, bytes, true) == 10 * limit);
  };
  SUBCASE("by number") {
    check(1, 1000);
  }
  SUBCASE("by bytes") {
    check(9990, 100);
  }
}

TEST_CASE("Reads that wait for entries are bounded in bytes, and their deadlines share their timers") {
  constexpr int count = 20'000;
  applier_core core{peer_id{1}, {}, std::make_shared<empty_machine>(), std::size_t{2} * count, 1};
  const auto block = single_entry(entry_kind::command, std::string(100, 'q'));
  core.limit_held_bytes(count * block.payload.size());
  const auto read = [&](instant deadline) {
    answer_queries request{log_index{1}, {}, block};
    request.who.deadline = deadline;
    return core.step(std::move(request), began);
  };
  auto due = read(began + 1s).held_due_at;
  for (int i = 1; i < count; ++i)
    REQUIRE(read(began + 1s + i * 10us).replies.empty());
  CHECK(std::get<refusal>(read(began + 1s).replies.at(0).what) == refusal::busy);

  int timers = 0;
  std::size_t refused = 0;
  for (; due && timers < 100; ++timers) {
    const auto out = core.step(held_due{}, due.value());
    refused += out.replies.size();
    due = out.held_due_at;
  }
  CHECK(timers < 100);
  CHECK(refused == count);
  CHECK(read(began + 1s).replies.empty());
}

TEST_CASE("A forwarded command gets more time only for progress ahead of it") {
  overtime rule{5s};
  awaiting who;
  who.deadline = began + 5s;
  const auto ends_after = [&](const auto& progress_at) {
    auto now = began;
    for (; now < who.deadline && now < began + 1h; now += 100ms)
      rule.extend(7, who, progress_at(now + 100ms), now + 100ms);
    return now - began;
  };
  const auto answers_to = [&](std::uint64_t number, duration own_work) {
    return [&rule, number, own_work](instant now) {
      rule.note_answer(number, std::min(now, began + 1min));
      return now <= began + own_work ? apply_progress{now - began, now} : apply_progress{};
    };
  };
  SUBCASE("its answers, from a leader that is slower than this replica") {
    CHECK(ends_after(answers_to(7, 1s)) == 65s);
  }
  SUBCASE("late answers without long work") {
    CHECK(ends_after(answers_to(7, 0s)) == 5s);
  }
  SUBCASE("answers to a later batch") {
    CHECK(ends_after(answers_to(8, 1s)) == 6s);
  }
  SUBCASE("a backlog that hangs after a minute") {
    CHECK(ends_after([](instant now) { return apply_progress{now - began, std::min(now, began + 1min)}; }) == 65s);
  }
  SUBCASE("a replica that keeps up") {
    CHECK(ends_after([](instant now) { return apply_progress{10ms, now}; }) == 5s);
  }
  SUBCASE("a replica that is always 20 s behind") {
    CHECK(ends_after([](instant now) { return apply_progress{20s, now}; }) == 29900ms);
  }
}

TEST_CASE("A port's reads end by their own deadlines, with one timer") {
  read_deadlines deadlines{5s};
  for (const auto number : {1, 2, 3})
    deadlines.add(number, began + number * 1s);
  deadlines.forget_before(2);
  CHECK(deadlines.take_timer() == began + 7s);
  CHECK_FALSE(deadlines.take_timer());
  CHECK(deadlines.take_overdue(began + 7s) == 2);
  CHECK_FALSE(deadlines.take_overdue(began + 7s));
  deadlines.note_timer();
  CHECK(deadlines.take_timer() == began + 8s);
}

} // namespace troupe::progress_test
