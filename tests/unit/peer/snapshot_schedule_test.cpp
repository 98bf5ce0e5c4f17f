// When a peer takes a snapshot, and when its log may go.
#include "actors/peer/policies/snapshot_schedule.hpp"
#include "messages/snapshot_content.hpp"
#include "tests/unit/peer/leader_parts.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

peer_options every_five_entries() {
  peer_options options;
  options.snapshots.log_entries = 5;
  options.snapshots.trailing_entries = 0;
  return options;
}

struct scheduled_leader : leader_parts {
  scheduled_leader() : leader_parts{every_five_entries(), 20, 10} {}

  void apply(std::uint64_t index) { schedule.handle(applied{{}, log_index{index}, 100}); }

  snapshot_schedule::compaction snapshot_at(std::uint64_t index, const std::string& trouble = {}) {
    apply(index);
    CHECK(std::holds_alternative<take_state_view>(only<applier_request>()));
    schedule.handle(state_view_taken{{}, log_index{index}, view_of("state")});
    schedule.look(); // One snapshot at a time.
    const snapshot_written report{{}, std::get<write_snapshot>(only<snapshot_request>()).what, trouble};
    if (trouble.empty())
      leader.hears(report);
    return schedule.handle(report);
  }

  snapshot_schedule schedule{context, {}, true, true};
};

/// Has the default policy.
struct timed_leader : leader_parts {
  timed_leader() : leader_parts{{}, 20, 10} {}

  void apply(std::uint64_t index, duration took) {
    schedule.handle(applied{.group = {}, .up_to = log_index{index}, .bytes = 100, .took = took});
  }

  snapshot_schedule schedule{context, {}, true, true};
};

} // namespace

TEST_CASE_FIXTURE(scheduled_leader, "The log goes only up to an older snapshot that has read back clean") {
  apply(4);
  CHECK(actions() == 0);
  CHECK_FALSE(snapshot_at(5));
  CHECK_FALSE(snapshot_at(10));
  CHECK(std::get<check_snapshot>(only<snapshot_request>()).index == log_index{5});
  CHECK_FALSE(schedule.handle(snapshot_checked{{}, log_index{5}, "a checksum is wrong"}));
  CHECK_FALSE(snapshot_at(15));
  CHECK(std::get<check_snapshot>(only<snapshot_request>()).index == log_index{10});
  const auto plan = schedule.handle(snapshot_checked{{}, log_index{10}, {}});
  CHECK(plan.value_or(raft_event::compact{}).up_to == log_index{10});
}

TEST_CASE_FIXTURE(timed_leader, "An ordered snapshot waits for the commit index, and ends with the disk's report") {
  schedule.handle(order_snapshot{});
  apply(20, {});
  CHECK(actions() == 0);
  apply(21, {});
  for (const std::string trouble : {"no space", ""}) {
    CHECK(std::holds_alternative<take_state_view>(only<applier_request>()));
    schedule.handle(state_view_taken{{}, log_index{21}, view_of("state")});
    const snapshot_written report{{}, std::get<write_snapshot>(only<snapshot_request>()).what, trouble};
    if (trouble.empty())
      leader.hears(report);
    static_cast<void>(schedule.handle(report));
    CHECK(only<order_ended>().trouble == trouble);
    schedule.handle(order_snapshot{});
  }
  CHECK(only<order_ended>().content.what.at.index == log_index{21}); // Nothing has changed, so nothing is written.
}

TEST_CASE_FIXTURE(timed_leader, "A backup fails only if the applier stands still below its index") {
  schedule.handle(order_snapshot{{}, log_index{22}, true});
  context.now = schedule.deadline();
  apply(21, {});
  CHECK(actions() == 0);
  SUBCASE("it gives no view") {
    apply(22, {});
    CHECK(std::holds_alternative<take_state_view>(only<applier_request>()));
    schedule.handle(state_view_taken{});
    CHECK(actions() == 0);
  }
  SUBCASE("it applies no more") {}
  context.now = schedule.deadline();
  schedule.look();
  CHECK(only<order_ended>().trouble.starts_with("this node has not applied entry"));
  CHECK(schedule.deadline() == instant::max());
}

TEST_CASE_FIXTURE(scheduled_leader, "One view is open at a time, and a due snapshot goes between two backups") {
  schedule.handle(order_snapshot{{}, {}, true});
  schedule.handle(order_snapshot{{}, {}, true});
  apply(21);
  CHECK(std::holds_alternative<take_state_view>(only<applier_request>()));
  schedule.handle(state_view_taken{{}, log_index{21}, view_of("state")});
  schedule.look();
  CHECK(read_all(*only<order_ended>().content.view) == "state");
  schedule.handle(view_returned{});
  CHECK_FALSE(snapshot_at(21));
  schedule.look();
  CHECK(std::holds_alternative<take_state_view>(only<applier_request>()));
}

TEST_CASE_FIXTURE(scheduled_leader, "A failed snapshot keeps its own cause, until one is written") {
  CHECK_FALSE(schedule.handle(snapshot_written{{}, {}, "no inodes", disk_fault::no_inodes}));
  CHECK(schedule.fault() == disk_fault::no_inodes);
  CHECK_FALSE(schedule.lacks_memory());
  CHECK_FALSE(schedule.handle(snapshot_written{{}, {}, "no memory", disk_fault::none, true}));
  CHECK(schedule.fault() == disk_fault::none);
  CHECK(schedule.lacks_memory());
  context.now += 1s;
  CHECK_FALSE(snapshot_at(5));
  CHECK_FALSE(schedule.lacks_memory());
}

TEST_CASE_FIXTURE(scheduled_leader, "A snapshot that gives way to a received one is no failure") {
  schedule.note_installed({{term_number{1}, log_index{9}}, 0, 1});
  CHECK_FALSE(schedule.handle(snapshot_written{{}, {}, "no memory", disk_fault::none, true}));
  CHECK_FALSE(schedule.lacks_memory());
}

TEST_CASE_FIXTURE(scheduled_leader, "A snapshot that was not written is tried again a second later") {
  CHECK_FALSE(snapshot_at(5, "no space"));
  apply(6);
  CHECK(actions() == 0);
  context.now += 1s;
  schedule.look();
  CHECK(std::holds_alternative<take_state_view>(only<applier_request>()));
}

TEST_CASE_FIXTURE(scheduled_leader, "The next snapshot waits until the last compaction is durable") {
  CHECK_FALSE(snapshot_at(5));
  leader.hears(raft_event::compact{log_index{5}, log_index{5}});
  apply(15);
  CHECK(actions() == 0);
  leader.disk_catches_up();
  schedule.look();
  CHECK(std::holds_alternative<take_state_view>(only<applier_request>()));
}

TEST_CASE_FIXTURE(scheduled_leader, "Small snapshots compact the log while a copy of a state on disk does not fit") {
  context.copies.is_state_on_disk = true;
  context.copies.waiting[peer_id{2}] = {
      .follower = peer_id{2}, .term = leader.state().term(), .incarnation = 1, .from = {}};
  const auto write = [&](std::uint64_t index, bool is_copy) {
    CHECK(std::get<take_state_view>(only<applier_request>()).omits_state != is_copy);
    schedule.handle(
        state_view_taken{.group = {}, .index = log_index{index}, .view = view_of({}), .omits_state = !is_copy});
    const auto request = std::get<write_snapshot>(only<snapshot_request>());
    CHECK(request.keeps_margin == is_copy);
    const snapshot_written report{
        {}, request.what, is_copy ? "no room" : "", is_copy ? disk_fault::no_space : disk_fault::none};
    if (!is_copy)
      leader.hears(report);
    CHECK_FALSE(schedule.handle(report));
  };
  apply(1);
  write(1, true);
  for (const std::uint64_t index : {5, 10}) {
    apply(index);
    write(index, false);
    CHECK(schedule.fault() == disk_fault::no_space);
  }
  const auto plan = schedule.handle(snapshot_checked{{}, std::get<check_snapshot>(only<snapshot_request>()).index, {}});
  CHECK(plan.value_or(raft_event::compact{}).up_to == log_index{5});
  context.now += 1s;
  for (; leader.now() < context.now; leader.hears_of_follower(2, leader.last()))
    leader.wait(100ms);
  schedule.look();
  write(10, true);
}

TEST_CASE_FIXTURE(scheduled_leader, "A short disk frees the log that a follower has pinned, without a new snapshot") {
  CHECK_FALSE(snapshot_at(5));
  schedule.handle(fetch_piece{peer_id{3}, leader.state().term(), 1, log_index{5}});
  static_cast<void>(only<snapshot_request>());
  for (const std::uint64_t index : {10, 15}) {
    CHECK_FALSE(snapshot_at(index));
    if (const auto plan =
            schedule.handle(snapshot_checked{{}, std::get<check_snapshot>(only<snapshot_request>()).index, {}}))
      leader.hears(*plan);
    leader.disk_catches_up();
  }
  CHECK(leader.state().log.base().index == log_index{5});
  CHECK_FALSE(schedule.release_log());
  schedule.handle(persisted{.group = {}, .up_to = {}, .free_bytes = 1});
  CHECK(schedule.release_log().value_or(raft_event::compact{}).up_to == log_index{10});
}

TEST_CASE_FIXTURE(scheduled_leader, "With ample space, a snapshot that is due soon after the last one waits") {
  schedule.handle(persisted{{}, {}, true});
  CHECK_FALSE(snapshot_at(5));
  apply(24);
  CHECK(actions() == 0);
  SUBCASE("for four times the entries") {
    apply(25);
  }
  SUBCASE("for ten seconds") {
    context.now += 10s;
  }
  SUBCASE("while the space lasts") {
    schedule.handle(persisted{});
  }
  SUBCASE("unless commands are slow") {
    schedule.handle(applied{.group = {}, .up_to = log_index{24}, .took = 1s});
  }
  schedule.look();
  CHECK(std::holds_alternative<take_state_view>(only<applier_request>()));
}

TEST_CASE_FIXTURE(timed_leader, "Slow commands make a snapshot due, and their time counts once") {
  apply(1, 300ms);
  CHECK(actions() == 0);
  apply(2, 300ms);
  CHECK(std::get<take_state_view>(only<applier_request>()).is_urgent);
  schedule.handle(state_view_taken{{}, log_index{2}, view_of("state")});
  const snapshot_written report{{}, std::get<write_snapshot>(only<snapshot_request>()).what, {}};
  apply(3, 300ms);
  leader.hears(report);
  CHECK_FALSE(schedule.handle(report));
  schedule.look();
  CHECK(actions() == 0);
  apply(4, 300ms);
  CHECK(std::get<take_state_view>(only<applier_request>()).is_urgent);
}

TEST_CASE_FIXTURE(timed_leader, "Slow commands make no snapshot due where it would not shorten a replay") {
  snapshot_schedule untimed{context, {}, true, false};
  untimed.handle(applied{.group = {}, .up_to = log_index{1}, .took = 1h});
  CHECK(actions() == 0);
}

TEST_CASE("Cheap commands gather no overtime, and save up none for slow ones") {
  duration overtime{};
  duration most{};
  for (int write = 1; write <= 100'000; ++write) { // The thread stalls now and then.
    overtime = overtime_after(overtime, {60, 1}, write % 1000 == 0 ? 10ms : 10us);
    most = std::max(most, overtime);
  }
  CHECK(most == 10ms - 31us);
  CHECK(overtime_after({}, {1 << 20, 1}, 50ms) == duration::zero());
  CHECK(overtime_after(overtime_after({}, {1 << 20, 100'000}, 100ms), {60, 1}, 1s) == 1s - 31us);
}

TEST_CASE("The time that makes a snapshot due grows with its size and the limits") {
  snapshot_policy policy;
  const auto is_due = [&](duration overtime, std::uint64_t newest_bytes = 0) {
    return is_replay_too_long(policy, {100, 1, overtime}, newest_bytes);
  };
  CHECK_FALSE(is_due(499ms));
  CHECK(is_due(501ms));
  CHECK_FALSE(is_replay_too_long(policy, {0, 0, 1h}, 0));
  CHECK_FALSE(is_due(99s, 1'000'000'000));
  CHECK(is_due(101s, 1'000'000'000));
  policy.ratio_percent = 0;
  CHECK(is_due(501ms, 1'000'000'000));
  policy.log_bytes = std::size_t{1} << 40;
  CHECK(is_due(501ms));
  policy.log_entries = 10'000'000;
  CHECK_FALSE(is_due(4s));
  CHECK(is_due(6s));
  policy.log_entries = 1'000'000'000'000;
  CHECK_FALSE(is_due(2h));
  CHECK(is_due(3h));
}

TEST_CASE_FIXTURE(timed_leader, "A state that has shrunk gets two snapshots, and only then all before them goes") {
  const auto measure = [this](std::uint64_t index, std::uint64_t mebibytes) {
    schedule.handle(applied{.group = {}, .up_to = log_index{index}, .state_bytes = mebibytes << 20});
  };
  const auto write = [this](std::uint64_t index) {
    REQUIRE(std::holds_alternative<take_state_view>(only<applier_request>()));
    schedule.handle(state_view_taken{{}, log_index{index}, view_of("state")});
    const snapshot_written report{{}, std::get<write_snapshot>(only<snapshot_request>()).what, {}};
    leader.hears(report);
    CHECK_FALSE(schedule.handle(report));
  };
  measure(2, 100);
  measure(3, 51);
  CHECK(actions() == 0);
  CHECK(schedule.deadline() == instant::max());
  measure(4, 1);
  write(4);
  schedule.look();
  CHECK(actions() == 0);

  CHECK_FALSE(schedule.take_due_no_op());
  int no_ops = 0;
  for (; schedule.deadline() != instant::max() && no_ops < 100; ++no_ops) {
    context.now = schedule.deadline();
    CHECK(schedule.take_due_no_op());
  }
  CHECK(no_ops == 10);

  apply(5, {});
  write(5);
  CHECK(std::get<check_snapshot>(only<snapshot_request>()).index == log_index{4});
  const auto plan = schedule.handle(snapshot_checked{{}, log_index{4}, {}}).value_or(raft_event::compact{});
  CHECK(plan.up_to == log_index{4});
  CHECK(plan.oldest_snapshot == log_index{4});
  apply(6, {});
  CHECK(actions() == 0);
}

namespace {

/// Has stored its service's snapshot of index 10. Follower 2 has the whole log, and follower 3 nothing.
struct service_leader : leader_parts {
  service_leader() : leader_parts{{}, 20, 10} {
    leader.receives_reply(2, 21);
    leader.receives_reply(3, 0);
    offer();
    store();
    leader.hears(raft_event::compact{log_index{10}, log_index{10}});
    leader.disk_catches_up();
  }

  void offer() { schedule.handle(take_snapshot{log_index{10}, shared_bytes{"state"}}); }

  void store() {
    const snapshot_written report{{}, std::get<write_snapshot>(only<snapshot_request>()).what, {}};
    leader.hears(report);
    static_cast<void>(schedule.handle(report));
    context.out.actions.clear();
  }

  /// Returns the successor that is due after a failed read for `follower`.
  std::uint64_t fail_to_read(std::uint64_t follower, std::uint64_t index = 10) {
    const piece_read read{{peer_id{follower}, leader.state().term(), 1, log_index{index}}, {}, "a wrong checksum"};
    schedule.handle(read);
    context.out.actions.clear();
    leader.forgets_what_it_said();
    if (schedule.needs_other_leader(read))
      leader.hears(hand_over{nobody, handover_reason::snapshot_damaged});
    return leader.is_silent() ? 0 : leader.says<timeout_now>().about.to.value();
  }

  snapshot_schedule schedule{context, {}, false, true};
};

} // namespace

TEST_CASE_FIXTURE(service_leader, "The peer shares the bytes of an offer, and the disk worker gets them in chunks") {
  const auto state = std::make_shared<std::string>(3 << 20, 's');
  schedule.handle(take_snapshot{log_index{11}, {state, *state}});
  const auto view = std::get<write_snapshot>(only<snapshot_request>()).view;
  state->back() = '!'; // A copy would not show this.
  std::string all;
  for (auto chunk = view->next_chunk(); !chunk.empty(); chunk = view->next_chunk()) {
    CHECK(chunk.size() <= 1 << 20);
    all += chunk;
  }
  CHECK((all == *state));
}

TEST_CASE_FIXTURE(service_leader, "An offer of the same index replaces only a damaged snapshot") {
  offer();
  CHECK(actions() == 0);
  CHECK(fail_to_read(3, 9) == 0); // An older snapshot may be gone.
  offer();
  CHECK(actions() == 0);
  fail_to_read(3);
  offer();
  store();
  offer();
  CHECK(actions() == 0);
}

TEST_CASE_FIXTURE(service_leader, "A leader with a damaged snapshot hands over, but only to a voter that needs none") {
  SUBCASE("not at each failed read") {
    CHECK(fail_to_read(3) == 2);
    CHECK(fail_to_read(3) == 0);
  }
  SUBCASE("not to one whose applier lags, if there is another") {
    for (int turn = 0; turn < 8; ++turn) {
      for (const std::uint64_t id : {2, 3}) {
        follower_heard report{peer_id{id}, leader.state().term(), 1, log_index{21}, 0, leader.now()};
        report.times.emplace();
        report.applied = log_index{id == 2 ? 1U : 21U};
        leader.hears(report);
      }
      leader.wait(200ms);
    }
    CHECK(fail_to_read(3) == 3);
  }
  SUBCASE("to each in turn, because their snapshots may be damaged, too") {
    for (const std::uint64_t expected : {2, 3, 2}) {
      for (int turn = 0; turn < 100; ++turn) {
        leader.wait(200ms);
        leader.receives_reply(2, 21);
        leader.receives_reply(3, 21);
      }
      CHECK(fail_to_read(3) == expected);
    }
  }
  SUBCASE("not if that voter's disk is full") {
    leader.hears(follower_heard{peer_id{2}, leader.state().term(), 1, log_index{21}, 0, leader.now(), true});
    CHECK(fail_to_read(3) == 0);
    CHECK_FALSE(leader.core().is_handing_over());
  }
}
