// A state machine that keeps its state on a disk of its own.
#include "messages/feature_level.hpp"
#include "tests/library/replicated/applier_rig.hpp"
#include "tests/library/replicated/journal.hpp"
#include "tests/library/replicated/nodes.hpp"

namespace troupe::library::on_disk_test {

constexpr auto cmd = entry_kind::command;

applier_rig::entries::value_type header(std::uint64_t first, std::uint32_t count) {
  return {entry_kind::session, encode(session_header{{{}, 1, 1}, first, count, 1})};
}

TEST_CASE("A restart at any entry repeats no apply, and ends with the same level, sessions, effects and timers") {
  model_disk whole;
  applier_rig first{std::make_shared<journal>(whole)};
  const std::vector log{first.batch(1, {{entry_kind::level, encode_level(2)}}),
                        first.batch(2, {header(1, 3), {cmd, "!"}, {cmd, "t"}, {cmd, "!"}}),
                        first.batch(3, {{entry_kind::no_op, encode_acknowledgement(1)}}),
                        first.batch(9, {header(2, 4), {cmd, "t"}, {cmd, "!"}, {cmd, "a"}, {cmd, "t"}})};
  first.step(apply_entries{log, {}});
  REQUIRE(whole.written.text == "!t!Tat");
  for (log_index cut{1}; cut <= log.back().last(); cut = cut.next()) {
    INFO("a restart after entry ", cut.value());
    model_disk disk;
    applier_rig before{std::make_shared<journal>(disk)};
    for (const auto& each : log)
      if (each.first() <= cut)
        before.step(apply_entries{{each.slice(each.first(), std::min(cut, each.last()))}, {}});
    CHECK(disk.written.checkpoint.index == cut);
    applier_rig after{std::make_shared<journal>(disk)};
    after.step(apply_entries{log, {}});
    after.step(take_state_view{true});
    CHECK(after.failure.empty());
    CHECK(disk.applies == whole.applies);
    CHECK(disk.synced.text == whole.written.text);
    CHECK(disk.synced.checkpoint.node_state == whole.written.checkpoint.node_state);
    CHECK(disk.saves == 0);
  }
}

TEST_CASE("A checkpoint keeps the clock offset, the id floor and the ids of pending effects") {
  for (std::size_t cut = 1; cut <= 4; ++cut) {
    INFO("a restart after batch ", cut);
    model_disk disk;
    applier_rig before{std::make_shared<journal>(disk)};
    const std::vector log{before.batch(1, {{cmd, "!"}}), before.batch(1, {{entry_kind::id_floor, encode_offset(70)}}),
                          before.batch(2, {{entry_kind::clock_offset, encode_offset(-9)}}),
                          before.batch(2, {{cmd, "!"}}),
                          before.batch(3, {{entry_kind::clock_offset, encode_offset(-5)}, {cmd, "!"}})};
    before.step(apply_entries{{log.begin(), log.begin() + static_cast<std::ptrdiff_t>(cut)}, {}});
    const auto machine = std::make_shared<journal>(disk);
    applier_rig after{machine};
    after.step(apply_entries{log, {}});
    CHECK(std::get<applied>(after.reports.back()).clock_offset == -9);
    std::string ids;
    for (const auto& each : machine->effects_and_timers()->effects())
      ids += std::to_string(each.id) + ' ';
    CHECK(ids == "1 71 72 ");
    CHECK(disk.written.checkpoint.node_state.front() == 2); // Release 0.8 refuses that version.
  }
}

TEST_CASE("A state that is ahead of the log loads no older snapshot, and gives no view until the log has caught up") {
  model_disk disk;
  applier_rig first{std::make_shared<journal>(disk)};
  const auto log = first.batch(1, {{cmd, "a"}, {cmd, "b"}, {cmd, "c"}});
  first.step(apply_entries{{log}, {}});
  applier_rig next{std::make_shared<journal>(disk)};
  next.step(load_snapshot{{{term_number{1}, log_index{1}}, 0, 1}});
  CHECK(next.builds == 0);
  next.step(take_state_view{true});
  CHECK_FALSE(std::get<state_view_taken>(next.reports.back()).view);
  CHECK(disk.written.checkpoint.index == log_index{3});
  next.step(apply_entries{{log.slice(log_index{2}, log_index{3})}, {}});
  next.step(take_state_view{true});
  CHECK(std::get<state_view_taken>(next.reports.back()).index == log_index{3});
}

TEST_CASE("A checkpoint that is damaged, too new or of another log is refused") {
  model_disk disk;
  applier_rig first{std::make_shared<journal>(disk)};
  const auto log = first.batch(1, {{entry_kind::level, encode_level(2)}});
  first.step(apply_entries{{log}, {}});
  const auto resume = [&](feature_level supported) {
    journal machine{disk};
    static_cast<void>(checkpoints::resume(machine, supported));
  };
  CHECK_THROWS_WITH(resume(1), doctest::Contains("needs feature level 2"));
  applier_rig other{std::make_shared<journal>(disk)};
  other.step(apply_entries{{entry_batch::stamp({1, log.payload()}, term_number{2}, log_index{1}, 1)}, {}});
  CHECK(other.failure.find("is not of this log") != std::string::npos);
  const auto good = disk.written.checkpoint;
  for (std::size_t i = 0; i < good.node_state.size(); ++i) {
    disk.written.checkpoint.node_state[i] ^= 1;
    CHECK_THROWS_WITH(resume(2), doctest::Contains("is damaged"));
    disk.written.checkpoint.node_state = good.node_state.substr(0, i);
    CHECK_THROWS_WITH(resume(2), doctest::Contains("is damaged"));
    disk.written.checkpoint = good;
  }
}

TEST_CASE("A large agenda is not stored again for each small entry") {
  model_disk disk;
  applier_rig rig{std::make_shared<journal>(disk)};
  rig.apply(1, {{cmd, std::string(100'000, '!')}});
  for (int i = 0; i < 1000; ++i)
    rig.apply(1, {{cmd, std::string(200, 'a')}});
  CHECK(disk.checkpoints == 3);
}

struct journal_nodes {
  explicit journal_nodes(std::size_t count) : disks(count), nodes{count} {
    nodes.adjust = [](node_config& config) {
      config.max_feature_level = 2;
      config.options.snapshots = {.log_entries = 20, .ratio_percent = 0, .trailing_entries = 0};
      config.options.state_hash_entries = 7;
    };
    for (std::size_t i = 0; i < count; ++i)
      start(i);
  }

  void start(std::size_t i) {
    nodes.nodes[i].reset();
    nodes.start(i, std::make_shared<journal>(disks[i]));
  }
  void write(std::size_t at) {
    const std::string letter(1, static_cast<char>('a' + expected.size() % 16));
    REQUIRE(nodes[at].submit(letter).get().answer == std::to_string((expected += letter).size()));
  }
  /// Writes until the log of that node begins behind `index`.
  void compact_behind(std::size_t at, log_index index) {
    REQUIRE(eventually([&] { return write(at), nodes[at].state().log_start > index; }));
  }
  /// Stops a node once it has applied all that was written at the node `at`, and returns the text on its disk.
  std::string stop_up_to_date(std::size_t i, std::size_t at) {
    const auto goal = nodes[at].state().last;
    REQUIRE(eventually([&] { return nodes[i].state().applied >= goal; }));
    nodes.nodes[i].reset();
    return disks[i].written.text;
  }

  std::vector<model_disk> disks;
  nodes_of<> nodes;
  std::string expected;
};

TEST_CASE("A backup holds a state on disk, and the first start after its restore refuses a leftover state") {
  journal_nodes one{1};
  one.write(0);
  one.nodes[0].snapshot();
  CHECK(one.disks[0].saves == 0);
  const auto file = one.nodes.disk / "backup";
  one.nodes[0].backup(file);
  REQUIRE_FALSE(one.nodes[0].submit("later").get().refused);
  one.stop_up_to_date(0, 0);
  std::filesystem::remove_all(one.nodes.disk / "1");
  node::restore(file, {{peer_id{1}, one.nodes.disk / "1"}});
  for (int tries = 0; tries < 2; ++tries)
    CHECK_THROWS_WITH(one.start(0), doctest::Contains("still has a state on disk"));
  one.disks[0].written = {};
  for (int starts = 0; starts < 2; ++starts) {
    one.start(0);
    one.write(0);
    CHECK(one.nodes[0].read("").get().answer == one.expected);
  }
}

TEST_CASE("A node with its state on disk compacts its log without copying that state, and survives power failures") {
  journal_nodes one{1};
  one.compact_behind(0, log_index{50});
  CHECK(one.nodes[0].state().snapshot_bytes < 500);
  one.start(0);
  one.write(0);
  CHECK(one.disks[0].applies == static_cast<int>(one.expected.size()));
  for (int i = 0; i < 3; ++i) {
    one.compact_behind(0, one.nodes[0].state().last);
    one.write(0);
    one.nodes.nodes[0].reset();
    one.disks[0].lose_power();
    one.start(0);
    CHECK(one.nodes[0].read("").get().answer == one.expected);
  }
  CHECK(one.disks[0].saves == 0);
  CHECK(one.disks[0].loads == 0);
}

TEST_CASE("The state is copied only once a follower that needs it is back") {
  journal_nodes three{3};
  REQUIRE(three.nodes[0].read("").get().is_answered());
  const auto leader = three.nodes.leader();
  const auto away = (leader + 1) % 3;
  three.write(leader);
  static_cast<void>(three.stop_up_to_date(away, leader));
  REQUIRE(eventually([&] {
    const auto followers = three.nodes[leader].state().followers;
    return std::ranges::count(followers, false, &follower_state::connected) == 1;
  }));
  three.compact_behind(leader, three.nodes[leader].state().last + 60);
  CHECK(three.disks[leader].saves == 0);
  three.start(away);
  CHECK(three.stop_up_to_date(away, leader) == three.expected);
  CHECK(three.disks[leader].saves == 1);
  CHECK(three.disks[away].loads == 1);

  three.disks[away].lose_power(); // It has not synced the copy, so its own snapshot brings that again.
  three.start(away);
  three.write(leader);
  CHECK(three.stop_up_to_date(away, leader) == three.expected);
  CHECK(three.disks[away].loads == 2);
  CHECK(three.disks[leader].saves == 1);
}

TEST_CASE("A node stops if its state on disk is lost, and does not start a new log under an old state") {
  journal_nodes one{1};
  one.compact_behind(0, log_index{1});
  one.nodes.nodes[0].reset();
  auto config = one.nodes.config(0);
  model_disk empty;
  std::promise<std::string> ended;
  config.on_end = [&](const node_end& end) { ended.set_value(end.words); };
  {
    const node lost{config, std::make_shared<journal>(empty)};
    CHECK(ended.get_future().get().find("on its own disk, and lacks that now") != std::string::npos);
  }
  config.data_directory += "-new";
  CHECK_THROWS_WITH((node{config, std::make_shared<journal>(one.disks[0])}), doctest::Contains("log is new"));
}

TEST_CASE("The library's manual: a node whose state on disk is lost is replaced") {
  journal_nodes three{3};
  for (std::size_t each = 0; each < 3; ++each) { // Snapshots, restarts and a failover.
    three.compact_behind(each, three.nodes[each].state().last);
    three.start(each);
  }
  three.nodes.nodes[2].reset();
  three.disks[2].written = three.disks[2].synced = {};
  three.write(0);
  auto config = three.nodes.config(2);
  config.data_directory += "-new";
  REQUIRE(eventually([&] {
    config.ticket = three.nodes[0].change_members({member_change::kind::replace, peer_id{3}}).ticket;
    return !config.ticket.empty();
  }));
  three.nodes.nodes[2] = std::make_shared<node>(config, std::make_shared<journal>(three.disks[2]));
  three.write(0);
  CHECK(three.stop_up_to_date(2, 0) == three.expected);
}

} // namespace troupe::library::on_disk_test
