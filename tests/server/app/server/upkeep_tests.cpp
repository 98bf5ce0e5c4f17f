// The entries that a node writes by itself, for group 0's store and for shards.
#include "tests/server/app/waiting_room.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <limits>
#include <memory>

namespace troupe::resp::upkeep_tests {

using namespace std::chrono_literals;

namespace {

/// Node 1. With shards, group 1 has the shard of the key `k`, and nobody leads the others.
struct kept_node : waiting_room {
  kept_node() {
    core.node().home.node = 1;
    set_leader(1);
    passes_by(1s);
    first = last_batch + 1;
  }

  void set_leader(std::uint64_t node, bool is_full = false) {
    if (!sharded_mode::is_on)
      return leads(node == 1);
    auto map = std::make_shared<shard_map>();
    map->groups[group_id{1}].members = {{peer_id{1}, {}}, {peer_id{2}, {}}};
    auto view = std::make_shared<sharding::shard_view>();
    view->map = map;
    view->groups.resize(shard_count, group_id{2});
    view->groups[id] = group_id{1};
    view->leaders[group_id{1}].leader = peer_id{node};
    if (is_full)
      view->full.insert(peer_id{2});
    step(sharding::shard_news{view, {}, {}});
  }
  void reports_due(std::int64_t unix_time) {
    commands::replica_events events{commands::entry_due{unix_time}};
    events.store = id;
    step(events);
  }
  /// Lets time pass, and answers nothing.
  void waits(duration time) {
    passed += time;
    if (std::erase_if(wake_ups, [this](instant each) { return each <= now(); }) > 0)
      wakes();
  }
  void passes_by(duration time) {
    waits(time);
    settles();
  }
  /// Returns how many entries with that code were submitted since the constructor.
  [[nodiscard]] int submitted(kv::opcode code) const {
    int count = 0;
    for (auto batch = batches.lower_bound(first); batch != batches.end(); ++batch)
      for (entry_iterator at{batch->second.block.payload.view(), {}}; at != entry_iterator{}; ++at)
        count += (*at).content.starts_with(static_cast<char>(code)) ? 1 : 0;
    return count;
  }

  store_id id = sharded_mode::is_on ? shard_of(slot_of("k")) : root_store;
  std::uint64_t first = 0;
};

} // namespace

TEST_IN_BOTH_MODES("A leader submits one tick as soon as a deadline is past") {
  kept_node node;
  node.passes_by(1s);
  node.reports_due(node.unix_time() + 5);
  node.passes_by(5ms);
  CHECK_EQ(node.submitted(kv::opcode::tick), 0);
  node.passes_by(1ms);
  CHECK_EQ(node.submitted(kv::opcode::tick), 1);
  node.passes_by(10s);
  CHECK_EQ(node.submitted(kv::opcode::tick), 1);
}

TEST_IN_BOTH_MODES("A node ticks only while it leads, and makes up for it when it leads again") {
  kept_node node;
  node.set_leader(2);
  node.reports_due(node.unix_time() + 5);
  node.passes_by(1s);
  CHECK_EQ(node.submitted(kv::opcode::tick), 0);
  node.set_leader(1);
  node.passes_by(1ms);
  CHECK_EQ(node.submitted(kv::opcode::tick), 1);
}

TEST_IN_BOTH_MODES("Ticks go ten times a second, unless one has left a backlog") {
  kept_node node;
  node.passes_by(1s);
  node.reports_due(node.unix_time() - 50);
  node.passes_by(0ms);
  REQUIRE_EQ(node.submitted(kv::opcode::tick), 1);
  node.reports_due(node.unix_time() - 40);
  node.passes_by(0ms);
  CHECK_EQ(node.submitted(kv::opcode::tick), 2);
  node.reports_due(node.unix_time() + 1);
  node.passes_by(99ms);
  CHECK_EQ(node.submitted(kv::opcode::tick), 2);
  node.passes_by(1ms);
  CHECK_EQ(node.submitted(kv::opcode::tick), 3);
}

TEST_IN_BOTH_MODES("A refused tick is repeated") {
  kept_node node;
  node.reports_due(node.unix_time() + 500);
  node.waits(1s);
  node.refuses(node.answered = node.last_batch, refusal::busy);
  node.passes_by(99ms);
  CHECK_EQ(node.submitted(kv::opcode::tick), 1);
  node.passes_by(1ms);
  CHECK_EQ(node.submitted(kv::opcode::tick), 2);
}

TEST_IN_BOTH_MODES("A deadline beyond the range of timers is looked at again and again") {
  for (const auto due : {std::int64_t{10'000'000'000'000}, std::numeric_limits<std::int64_t>::max()}) {
    kept_node node;
    node.reports_due(due);
    for (int i = 0; i < 2; ++i) {
      CHECK(node.wakes_at.value_or(instant{}) > node.now() + 1min);
      CHECK(node.wakes_at.value_or(instant{}) < node.now() + 24h);
      node.passes_by(24h);
    }
    CHECK_EQ(node.submitted(kv::opcode::tick), 0);
  }
}

TEST_IN_BOTH_MODES("The end of a blocked client is repeated until it is applied") {
  kept_node node;
  const auto worker = node.client_comes();
  REQUIRE(node.does(worker, "BLPOP k 0\r\n").empty());
  node.hangs_up(worker);
  node.turn_ends();
  node.refuses(node.answered = node.last_batch, refusal::no_leader);
  node.passes_by(1s);
  node.passes_by(5s);
  CHECK_EQ(node.submitted(kv::opcode::end_wait), 2);
  CHECK_EQ(node.does(node.client_comes(), "RPUSH k e\r\nLLEN k\r\n"), ":1\r\n:1\r\n");
}

TEST_CASE("Below level 3, a shard is full while a member of its group is, and a refused mark is repeated") {
  const sharded_mode mode;
  kept_node node;
  node.core.node().level = 2;
  const auto client = node.client_comes();
  node.set_leader(1, true);
  node.refuses(node.answered = node.last_batch, refusal::busy);
  CHECK_EQ(node.does(client, "SET k 1\r\n"), "+OK\r\n");
  node.set_leader(1, true);
  node.set_leader(1, true);
  CHECK(node.does(client, "SET k 2\r\n").starts_with("-OOM"));
  node.set_leader(1, false);
  CHECK_EQ(node.does(client, "SET k 3\r\n"), "+OK\r\n");
  CHECK_EQ(node.submitted(kv::opcode::memory), 3);
}

TEST_CASE("A mark's late answer does not undo the mark that the replica has applied since") {
  kept_node node;
  node.more_data = 2000;
  node.step(node.figures());
  const auto client = node.client_comes();
  node.says(client, "CONFIG SET maxmemory 1000\r\n");
  node.turn_ends();
  const auto answers = node.executes(node.last_batch);
  REQUIRE(node.core.node().is_memory_full());
  node.set_leader(2);
  node.step(commands::replica_events{commands::marks_changed{.is_full = false, .has_new_forms = true}});
  node.delivers(node.last_batch, answers);
  CHECK_FALSE(node.core.node().is_memory_full());
}

TEST_CASE("Reads do not wait for the answers of a silent shard") {
  const sharded_mode mode;
  server_limits limits;
  limits.gather.answer_bytes = 20'000; // A client's first value counts as 16 KiB.
  fake_gateway node{limits};
  node.says(node.client_comes(), "GET down\r\n");
  node.turn_ends();
  node.says(node.client_comes(), "GET up\r\n");
  node.turn_ends();
  CHECK_EQ(node.handed_in(), words{"query 1"});
  node.passed += submissions::shards_timeout;
  CHECK(node.wake_ups.contains(node.now()));
  node.wakes();
  CHECK_EQ(node.handed_in(), words{"query 1", "query 1"});
}

} // namespace troupe::resp::upkeep_tests
