// A leader's side of requests: marks, pieces, and reports of long evaluations.
#include "actors/applier/applier_core.hpp"
#include "actors/peer/policies/evaluations.hpp"
#include "messages/allocation_meter.hpp"
#include "messages/fork_abandoned.hpp"
#include "tests/unit/cores/lone_peer.hpp"
#include "troupe/evaluation_watch.hpp"

namespace troupe::evaluations_test {

namespace {

using namespace test;

/// A request is `?` and its result. A result that begins with `!` needs a mark. The command `copy` allocates much.
struct scribe final : state_machine, view_holder {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    seen += std::string{commands.front().content} + '@' + std::to_string(commands.front().index.value()) + ' ';
    if (commands.front().content == "abandon")
      throw fork_abandoned{};
    if (commands.front().content == "copy") {
      allocation_meter::note(copy_bytes);
      ++*copies;
      had_dropped_views_in_command = has_dropped_views;
    }
    answers.end_answer();
    return 1;
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.add(seen); }
  std::unique_ptr<state_view> save() override { return view_of(seen); }
  void load(chunk_source& chunks) override { seen = read_all(chunks); }
  [[nodiscard]] bool needs_evaluation(std::string_view content) const override { return content.starts_with('?'); }
  std::unique_ptr<state_machine> fork() override { return std::make_unique<scribe>(*this); }
  evaluation evaluate(const command& request, const evaluation_limits& limits) override {
    const auto result = request.content.substr(1);
    if (result.starts_with('!') && limits.mark == request_mark::missing)
      return {.content = {}, .wants_mark = true};
    return {.content = limits.mark == request_mark::earlier ? "no" : std::string{result}, .may_split = true};
  }
  [[nodiscard]] bool has_guarded_views() const override { return true; }
  [[nodiscard]] std::uint64_t memory_before(shortage stage) const override { return stage > reached ? spare_bytes : 0; }
  void note_abandoned_snapshot() override {}
  [[nodiscard]] state_size measure_state() const override { return size; }
  void drop_views() override { has_dropped_views = true; }

  state_size size;
  std::uint64_t copy_bytes = speculative_state::most_cost_bytes / 2 + 1;
  std::uint64_t spare_bytes = 1;
  shortage reached = shortage::none;
  bool has_dropped_views = false;
  bool had_dropped_views_in_command = false;
  std::string seen;
  std::shared_ptr<int> copies = std::make_shared<int>(0); ///< Shared with its forks.
};

struct scribe_applier {
  void step(auto event) {
    for (auto out = core.step(std::move(event), {});; out = core.step(work_on{}, {})) {
      REQUIRE(out.failure.empty());
      reports.insert(reports.end(), out.to_peer.begin(), out.to_peer.end());
      if (!core.has_work())
        return;
    }
  }
  entry_batch next_batch(std::uint64_t term, const entry_block& block) {
    return entry_batch::stamp(block, term_number{term}, std::exchange(next, next + block.count), 0);
  }
  void apply(std::uint64_t term, const entry_block& block) { step(apply_entries{{next_batch(term, block)}, {}}); }
  entries_evaluated evaluate(std::uint64_t term, const entry_block& block, bool marks_whole_block = false) {
    evaluate_entries asked{++epoch, {}, block, {term_number{term}, next}, 0, 1s, 10'000, false, 4};
    asked.marks_whole_block = marks_whole_block;
    step(std::move(asked));
    return std::get<entries_evaluated>(reports.back());
  }
  state_view_taken view() {
    step(take_state_view{});
    return std::get<state_view_taken>(reports.back());
  }

  std::shared_ptr<scribe> machine = std::make_shared<scribe>();
  applier_core core{peer_id{1}, {}, machine, 10, highest_feature_level};
  decltype(applier_output::to_peer) reports;
  log_index next{1};
  std::uint64_t epoch = 0;
};

entry_block command_of(std::string_view content) {
  return single_entry(entry_kind::command, content);
}

entry_block four_copies_and(std::string_view last) {
  entry_block_builder commands;
  for (int i = 0; i < 4; ++i)
    commands.add(entry_kind::command, "copy");
  commands.add(entry_kind::command, last);
  return commands.take();
}

entry_block piece_of(std::string_view content) {
  return single_entry(entry_kind::piece, content);
}

peer_options with_long_evaluations() {
  peer_options options;
  options.evaluation_limit = 30s;
  options.has_long_evaluations = true;
  return options;
}

/// The test plays the applier.
struct evaluating_leader {
  evaluating_leader() {
    leader.becomes_leader();
    commit();
  }

  void finish_step() {
    context.now = leader.now();
    if (const auto report = own.take_report())
      reports.push_back(*report);
    while (const auto entries = own.advance(leader.state().commit))
      leader.hears(*entries);
    for (const auto& action : std::exchange(context.out.actions, {}))
      if (const auto* request = std::get_if<applier_request>(&action))
        asked.push_back(std::get<evaluate_entries>(*request));
  }
  void request() {
    REQUIRE_FALSE(leader.hears(raft_event::propose{command_of("?"), true}).refused);
    finish_step();
  }
  void answer(entries_evaluated result) {
    own.handle(std::move(result));
    finish_step();
  }
  void commit() {
    leader.flushes();
    leader.disk_catches_up();
    leader.hears_of_follower(2, leader.last());
    finish_step();
  }
  void apply() {
    leader.core().set_applied(leader.state().commit, std::nullopt);
    finish_step();
  }
  void wait(duration span) {
    for (const auto until = leader.now() + span; leader.now() < until; finish_step()) {
      leader.wait(10ms);
      leader.hears_of_follower(2, leader.state().commit.value());
      context.now = leader.now();
      own.tick({});
    }
  }

  lone_peer leader{1, 3, {}, with_long_evaluations()};
  peer_context context{leader.core()};
  evaluations own{context};
  std::vector<evaluate_entries> asked;
  std::vector<evaluation_report> reports;
};

} // namespace

TEST_CASE_FIXTURE(evaluating_leader, "A transfer waits for the accepted requests while they finish") {
  for (int i = 0; i < 8; ++i)
    request();
  leader.receives_reply(2, 1);
  REQUIRE(leader.hears(hand_over{nobody}).why_not.empty());
  SUBCASE("each takes two election timeouts") {
    for (int i = 0; i < 8; ++i) {
      wait(2s);
      REQUIRE(leader.core().is_handing_over());
      leader.forgets_what_it_said();
      answer({command_of("done")});
      commit();
      apply();
    }
    CHECK(leader.says<timeout_now>().about.to == peer_id{2});
  }
  SUBCASE("one does not end") {
    wait(4900ms);
    CHECK(leader.core().is_handing_over());
    wait(300ms);
    CHECK_FALSE(leader.core().is_handing_over());
  }
}

TEST_CASE_FIXTURE(evaluating_leader, "A leader that yields refuses the requests that wait for its stuck applier") {
  request();
  request();
  wait(1s);
  REQUIRE(asked.size() == 1);
  REQUIRE(leader.last() == 1);
  leader.receives_reply(2, 1, log_index{1});
  leader.core().set_applier_hung(true);
  REQUIRE(leader.hears(hand_over{nobody, handover_reason::apply_behind}).why_not.empty());
  finish_step();
  CHECK(leader.last() == 3);
  CHECK(reports.back().phase == evaluation_phase::ended);
  commit();
  wait(4s); // Nobody takes over, and the applier wakes.
  REQUIRE_FALSE(leader.core().is_handing_over());
  answer({command_of("too late")});
  request();
  CHECK(leader.last() == 3);
  REQUIRE(asked.size() == 2);
  CHECK(asked.back().epoch > asked.front().epoch);
}

TEST_CASE_FIXTURE(scribe_applier, "A long result takes effect with its last entry, and no snapshot falls before that") {
  const auto result = evaluate(1, command_of("?0123456789"));
  CHECK(result.block.count == 0);
  REQUIRE(result.more.size() == 4);
  for (const auto& each : std::span{result.more}.first(3)) {
    apply(1, each);
    CHECK(machine->seen.empty());
    CHECK(view().view == nullptr);
  }
  apply(1, result.more.back());
  apply(1, command_of("next"));
  CHECK(machine->seen == "0123456789@1 next@5 ");
  CHECK(view().view != nullptr);
}

TEST_CASE_FIXTURE(scribe_applier, "A tip ends once the state has allocated much") {
  apply(1, evaluate(1, command_of("?a")).block);
  apply(1, command_of("copy"));
  CHECK(machine->copies.use_count() == 2);
  apply(1, command_of("copy"));
  CHECK(machine->copies.use_count() == 1);
}

TEST_CASE_FIXTURE(scribe_applier, "A tip outlives one large copy on each side, if memory is spare") {
  machine->copy_bytes = speculative_state::most_cost_bytes + 1;
  machine->spare_bytes = 3 * machine->copy_bytes;
  entry_block_builder commands;
  commands.add(entry_kind::command, "copy");
  commands.add(entry_kind::command, "?a");
  const auto block = commands.take();
  const auto result = evaluate(1, block);
  CHECK(result.block.count == 2);
  apply(1, result.block);
  CHECK(machine->copies.use_count() == 2);
  apply(1, command_of("copy"));
  CHECK(machine->copies.use_count() == 1);
  machine->spare_bytes = machine->copy_bytes;
  CHECK(evaluate(1, block).block.count == 1);
}

TEST_CASE("Requests are dense if each of their forks would copy a large value") {
  for (const std::uint64_t bytes : {0, 20'000'000}) {
    speculation_policy policy;
    for (int block = 0; block < 10; ++block) {
      policy.note_block({}, instant{} + block * 20ms);
      policy.note_large_copy(bytes);
    }
    CHECK(policy.is_dense() == (bytes > 0));
  }
}

TEST_CASE_FIXTURE(scribe_applier, "A tip that has allocated much ends within its block") {
  const auto result = evaluate(1, four_copies_and("?a"));
  CHECK(result.block.count == 2);
  CHECK_FALSE(result.is_early);
  CHECK(machine->copies.use_count() == 1);
}

TEST_CASE_FIXTURE(scribe_applier, "A fork that is abandoned in a command evaluates nothing behind it") {
  entry_block_builder commands;
  commands.add(entry_kind::command, "abandon");
  commands.add(entry_kind::command, "?a");
  CHECK(evaluate(1, commands.take()).block.count == 1);
  CHECK(machine->copies.use_count() == 1);
}

TEST_CASE_FIXTURE(scribe_applier, "A request waits for the log to be applied if catching up allocates much") {
  const auto uncommitted = next_batch(1, four_copies_and("plain"));
  step(evaluate_entries{++epoch, {uncommitted}, command_of("?a"), {term_number{1}, next}, 0, 1s, 10'000});
  const auto result = std::get<entries_evaluated>(reports.back());
  CHECK(result.is_early);
  CHECK(result.block.count == 0);
  CHECK(*machine->copies == 2);
  CHECK(machine->copies.use_count() == 1);
  step(apply_entries{{uncommitted}, {}});
  CHECK(evaluate(1, command_of("?a")).block.count == 1);
}

TEST_CASE_FIXTURE(scribe_applier, "A new term drops unfinished pieces") {
  apply(1, piece_of("lost"));
  SUBCASE("at its first entry") {
    apply(2, single_entry(entry_kind::no_op));
    CHECK(view().view != nullptr);
    apply(2, command_of("ab"));
    CHECK(machine->seen == "ab@3 ");
  }
  SUBCASE("at its own pieces") {
    step(
        apply_entries{{next_batch(2, piece_of("a")), next_batch(2, piece_of("b")), next_batch(2, command_of(""))}, {}});
    CHECK(machine->seen == "ab@2 ");
  }
}

TEST_CASE_FIXTURE(scribe_applier, "Only requests that an earlier leader has marked are refused") {
  const session_id id{{}, 1, 5};
  const auto numbered = [&](std::uint64_t first, std::uint32_t count) {
    entry_block_builder commands;
    for (std::uint32_t i = 0; i < count; ++i)
      commands.add(entry_kind::command, "?!a");
    return with_header({id, first, count, first, true}, commands.take().payload.view());
  };
  const auto last_of = [](const entries_evaluated& result) {
    return std::string{(*++entry_iterator{result.block.payload.view(), {}}).content};
  };
  apply(1, single_entry(entry_kind::level, encode_level(3)));
  std::uint64_t last_marked = 1;
  SUBCASE("by itself") {}
  SUBCASE("with its block") {
    last_marked = 2;
  }
  const auto marked = evaluate(1, numbered(1, 2), last_marked == 2);
  REQUIRE(marked.block.count == 1);
  REQUIRE(marked.more.size() == 1);
  REQUIRE(first_entry(marked.more.front()).kind == entry_kind::mark);
  apply(1, marked.block);
  apply(1, marked.more.front());
  CHECK(first_entry(evaluate(1, command_of("?!a")).block).content == "!a");
  CHECK(last_of(evaluate(2, numbered(1, 1))) == "no");
  CHECK(last_of(evaluate(2, numbered(last_marked, 1))) == "no");
  CHECK(evaluate(2, numbered(last_marked + 1, 1)).more.size() == 1);
  const auto kept = session_table::decode(view().sessions.encode()).value();
  CHECK(kept.marked_in(request_name::of(id, last_marked)) == term_number{1});
  CHECK_FALSE(kept.marked_in(request_name::of({{}, 2, 5}, 1)));
}

TEST_CASE_FIXTURE(evaluating_leader, "A request is evaluated again only when its mark is committed") {
  request();
  answer({{}, {single_entry(entry_kind::mark, encode(request_name{}))}});
  wait(50ms);
  REQUIRE(asked.size() == 1);
  commit();
  REQUIRE(asked.size() == 2);
  CHECK(asked.back().first.index == asked.front().first.index.next());
}

TEST_CASE_FIXTURE(evaluating_leader, "A mark covers a whole block only if that has waited for many marks") {
  request();
  for (std::uint64_t i = 0; i < evaluations::most_single_intents; ++i) {
    CHECK_FALSE(asked.back().marks_whole_block);
    answer({{}, {single_entry(entry_kind::mark, encode(request_name{}))}});
    commit();
  }
  CHECK(asked.back().marks_whole_block);
  request();
  answer({command_of("result")});
  REQUIRE(asked.size() == evaluations::most_single_intents + 2);
  CHECK_FALSE(asked.back().marks_whole_block);
}

TEST_CASE_FIXTURE(evaluating_leader, "Pieces enter the log a few at a time, with one log time and nothing between") {
  const auto before = leader.last();
  request();
  std::vector pieces(6, piece_of("p"));
  pieces.push_back(command_of(""));
  answer({{}, pieces});
  REQUIRE_FALSE(leader.proposes("later").why);
  wait(50ms);
  CHECK(leader.last() == before + evaluations::most_open_pieces);
  commit();
  REQUIRE(leader.last() == before + 8);
  for (const auto& batch : leader.state().log.entries(log_index{before + 1}, log_index{before + 7}, 1 << 20)) {
    CHECK(batch.leader_time() == asked.front().leader_time);
    CHECK((*batch.begin()).content != "later");
  }
}

TEST_CASE_FIXTURE(evaluating_leader, "A long evaluation is reported until it is applied, and the next one waits") {
  request();
  request();
  own.handle(evaluation_begun{});
  const auto watch = asked.back().watch;
  watch->begin();
  watch->rest();
  wait(20s);
  CHECK_FALSE(own.is_stuck());
  REQUIRE(reports.size() == 200);
  CHECK(reports.back().phase == evaluation_phase::running);

  auto other = reports.back();
  ++other.number;
  own.handle(kill_evaluation{other});
  CHECK_FALSE(watch->is_killed());
  own.handle(kill_evaluation{reports.back()});
  finish_step();
  CHECK(watch->end());
  CHECK(reports.back().is_killed);

  answer({command_of("result")});
  commit();
  wait(1s);
  CHECK(reports.back().phase == evaluation_phase::working);
  CHECK(reports.back().age == 21s);
  REQUIRE(asked.size() == 1);
  apply();
  CHECK(reports.back().phase == evaluation_phase::ended);
  REQUIRE(asked.size() == 2);
  CHECK_FALSE(asked.back().is_overdue);
}

TEST_CASE_FIXTURE(evaluating_leader, "A report has the label that a message has brought for its own evaluation") {
  request();
  const auto first = asked.back().number;
  own.handle(evaluation_labelled{first, "first"});
  wait(100ms);
  REQUIRE_FALSE(reports.empty());
  CHECK(reports.back().label == "first");
  answer({command_of("result")});
  commit();
  apply();

  request();
  REQUIRE(asked.size() == 2);
  asked.back().watch->set_label("not sent");
  own.handle(evaluation_labelled{first, "late"});
  wait(100ms);
  CHECK(reports.back().label.empty());
  own.handle(evaluation_labelled{asked.back().number, "second"});
  wait(100ms);
  CHECK(reports.back().label == "second");
}

TEST_CASE("An evaluation's watch sends each change of its label, and nothing for work without one") {
  evaluation_watch watch;
  std::string sent;
  watch.set_label_sender([&](const std::string& label) { sent += '<' + label + '>'; });
  watch.begin();
  CHECK_FALSE(watch.end());
  watch.begin();
  watch.set_label("sort");
  watch.set_label("sort");
  CHECK(watch.label() == "sort");
  CHECK_FALSE(watch.end());
  CHECK(sent == "<sort><>");
}

TEST_CASE_FIXTURE(evaluating_leader, "Many short evaluations pause no deadline, and make those behind them overdue") {
  for (int i = 0; i < 80; ++i)
    request();
  for (int i = 0; i < 79; ++i) {
    wait(50ms);
    answer({command_of("result")});
    commit();
  }
  CHECK(reports.empty());
  CHECK_FALSE(asked.at(74).is_overdue);
  CHECK(asked.at(75).is_overdue);
}

TEST_CASE_FIXTURE(evaluating_leader, "An evaluation is stuck two seconds after its last pulse") {
  request();
  own.handle(evaluation_begun{});
  const auto watch = asked.back().watch;
  watch->begin();
  for (int i = 0; i < 5; ++i) {
    watch->pulse();
    wait(1900ms);
  }
  CHECK_FALSE(own.is_stuck());
  wait(200ms);
  CHECK(own.is_stuck());
  CHECK(watch->is_killed());
  CHECK(reports.back().phase == evaluation_phase::stuck);
}

TEST_CASE_FIXTURE(evaluating_leader, "Reports end while a long result cannot be committed") {
  request();
  wait(1s);
  answer({command_of("result")});
  leader.flushes();
  leader.disk_catches_up();
  wait(5s);
  CHECK(reports.back().age <= 2s);
}

TEST_CASE_FIXTURE(scribe_applier, "Commands that allocate the last memory end backups, and then the snapshot") {
  std::function<void()> release;
  core.set_release_sender([&](auto work) { release = std::move(work); });
  const auto abandoned = view().view;
  for (const auto stage : {shortage::clients, shortage::backups, shortage::snapshot}) {
    machine->reached = stage;
    apply(1, command_of("copy"));
    CHECK(machine->had_dropped_views_in_command == (stage >= shortage::backups));
    REQUIRE(static_cast<bool>(release) == (stage == shortage::snapshot));
  }
  apply(1, command_of("copy"));
  CHECK(*machine->copies == 3); // It waits for the disk worker.
  std::exchange(release, nullptr)();
  step(view_released{});
  CHECK(*machine->copies == 4);
  CHECK_THROWS_AS(static_cast<void>(abandoned->next_chunk()), snapshot_abandoned);

  const auto retry = view().view;
  machine->reached = shortage::writes;
  apply(1, command_of("copy"));
  CHECK_FALSE(static_cast<bool>(release));
}

TEST_CASE("The tip of a large state outlives an entry only while requests are dense") {
  scribe_applier one;
  const auto outlives_entry = [&] {
    one.apply(1, one.evaluate(1, command_of("?a")).block);
    return one.machine->copies.use_count() > 1;
  };
  CHECK(outlives_entry());
  one.machine->size.bytes = 1 << 20;
  CHECK_FALSE(outlives_entry());
  for (int block = 0; block < 60; ++block)
    outlives_entry();
  CHECK(outlives_entry());
}

TEST_CASE("Requests are dense if their forks would take much of the time") {
  speculation_policy policy;
  instant now;
  const auto keeps_tip_at = [&](duration gap, duration cost, int requests = 1) {
    for (int block = 0; block < 200; ++block) {
      policy.note_block(cost, now += gap);
      for (int i = 1; i < requests; ++i)
        policy.note_request();
    }
    return policy.keeps_fork(1 << 20);
  };
  CHECK_FALSE(keeps_tip_at(50ms, 5ms));
  CHECK(keeps_tip_at(50ms, 20ms));
  CHECK(keeps_tip_at(1ms, 0ms));
  CHECK_FALSE(keeps_tip_at(5ms, 0ms));
  CHECK(keeps_tip_at(5ms, 0ms, 32));
}

} // namespace troupe::evaluations_test
