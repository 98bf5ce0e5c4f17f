// When a peer takes a snapshot, and when its log may go.
#include "actors/peer/snapshot_schedule.hpp"
#include "messages/snapshot_content.hpp"
#include "tests/peer/leader_parts.hpp"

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

  snapshot_schedule schedule{context, {}, true};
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

TEST_CASE_FIXTURE(scheduled_leader, "A snapshot that was not written is tried again a second later") {
  CHECK_FALSE(snapshot_at(5, "no space"));
  apply(6);
  CHECK(actions() == 0);
  context.now += 1s;
  schedule.look();
  CHECK(std::holds_alternative<take_state_view>(only<applier_request>()));
}
