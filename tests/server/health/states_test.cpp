// Every state in which commands are refused or held up, and what status says of it at another node.
#include "app/cli/server_terms.hpp"
#include "tests/server/health/virtual_cluster.hpp"

#include <algorithm>
#include <fstream>
#include <functional>
#include <memory>

namespace troupe::diagnosis_test {

namespace {

using resp::hold_cause;
using provocation = std::function<void(virtual_cluster&)>;

constexpr group_id data_group_id{1};

provocation holding(hold_cause cause) {
  return [cause](virtual_cluster& three) { three.nodes[1].service.holds.add(cause); };
}

provocation refusing(hold_cause cause) {
  return [cause](virtual_cluster& three) { three.nodes[1].service.refusals.add(cause); };
}

provocation full_disks(disk_fault fault, const std::vector<std::uint64_t>& ids) {
  return [=](virtual_cluster& three) {
    for (const auto id : ids) {
      three.at(id).full_disks = {peer_id{id}};
      three.at(id).full_disk_cause = fault;
      three.at(id).missing_file = "data/log/1.log";
      three.at(1).full_disks.emplace_back(id);
    }
    three.at(1).lacks_room = ids.size() > 1;
  };
}

/// Gives all nodes one data group with one shard, which node 1 leads, after `change`.
provocation sharded(const std::function<void(sharding::shard_view&, shard_map&)>& change) {
  return [change](virtual_cluster& three) {
    const auto map = std::make_shared<shard_map>();
    const auto view = std::make_shared<sharding::shard_view>();
    view->groups = map->configuration.wanted = map->owners = {data_group_id};
    map->configuration.joined = {data_group_id};
    view->map = map;
    view->leaders[data_group_id] = {peer_id{1}, term_number{1}};
    for (auto& [id, node] : three.nodes) {
      map->groups[data_group_id].members.push_back({peer_id{id}, {}});
      view->connected.emplace(id);
      view->health[{data_group_id, peer_id{id}}] = sharding::replica_health::sound;
      node.service.shards = view;
    }
    change(*view, *map);
  };
}

void damage_two_logs(virtual_cluster& three) {
  three.lose_leader();
  three.at(2).has_say = three.at(3).has_say = false;
}

/// Returns each problem at node 3 as "code: text; remedy".
lines problem_lines(virtual_cluster& three, resp::audience reader = resp::audience::server) {
  lines all;
  const auto status = three.json_at(3, reader);
  for (const auto& each : status.at("problems"))
    all.push_back(each.value("code", "") + ": " + each.value("text", "") + "; " + each.value("remedy", ""));
  return all;
}

struct state_row {
  std::string code;
  std::string words; ///< A part of the text or the remedy.
  provocation provoke;
};

// clang-format off
std::vector<state_row> all_states() {
  using enum hold_cause;
  using enum disk_fault;
  return {
    {"not_founded", "no answer yet", [](auto& c) { c.at(3).waits_for = "no answer yet from node 1"; }},
    {"refused", "too old; correct that", [](auto& c) { c.at(3).why_refused = "it is too old"; }},
    {"no_leader", "an election is under way", [](auto& c) { c.lose_leader(); }},
    {"no_quorum", "keep all directories, and see troupe recover --help", damage_two_logs},
    {"no_quorum", "bring back 1",
     [](auto& c) { c.lose_leader(); c.nodes[1].is_running = c.nodes[2].is_running = false; }},
    {"partition", "nodes 1 and 2", [](auto& c) { c.cuts = {{1, 2}, {2, 1}}; }},
    {"one_way", "and the --listen of node 1", [](auto& c) { c.cuts = {{2, 1}}; }},
    {"link_unstable", "node 2 to node 1 keeps breaking: 3 times", [](auto& c) { c.nodes[2].breaks[1] = 3; }},
    {"timeouts", "commands at node 1 have timed out", refusing(timeout)},
    {"certificate_expires", "node 1, or its CA, expires on 1970-01-02",
     [](auto& c) { c.nodes[1].service.certificate_ends_at = 86'400; }},
    {"certificate_expires", "has expired", [](auto& c) { c.nodes[1].service.certificate_ends_at = 1; }},
    {"no_room", "nodes 2 and 3 are full; free some space", full_disks(no_space, {2, 3})},
    {"no_room", "have no free inodes; follow the remedy", full_disks(no_inodes, {2, 3})},
    {"resource_limit", "lack of file descriptors; close files", full_disks(no_descriptors, {2})},
    {"resource_limit", "above the size limit; raise ulimit -f", full_disks(file_too_large, {2})},
    {"disk_full", "node 2 has no free inodes; delete many files", full_disks(no_inodes, {2})},
    {"disk_full", "node 2 has reached its quota; raise the quota", full_disks(quota, {2})},
    {"files_missing", "do not restart that node; then run troupe member replace 2", full_disks(missing_files, {2})},
    {"disk_hangs", "node 1", [](auto& c) { c.at(1).sync_pending_for = 9s; }},
    {"disk_slow", "node 1", [](auto& c) { c.set_sync(1, 900ms); }},
    {"lagging", "node 2", [](auto& c) { c.at(1).followers[0].match = log_index{5}; }},
    {"rolled_back", "node 2 was rolled back", [](auto& c) { c.at(1).rolled_back = {peer_id{2}}; }},
    {"apply_slow", "for 60 s to be applied at node 2", [](auto& c) { c.at(2).apply_wait = 60s; }},
    {"apply_slow", "to be applied at node 1", [](auto& c) { c.at(1).applied = log_index{5}; }},
    {"memory_full", "a voter has reached", [](auto& c) { c.nodes[3].service.is_memory_full = true; }},
    {"memory_short", "node 1 has refused commands", refusing(memory)},
    {"memory_limit_too_high", "maxmemory of 900 MiB: its system allows only 400 MiB",
     [](auto& c) { c.nodes[1].monitor.note_memory({.limit = 900 << 20, .allowed = 400 << 20}); }},
    {"snapshot_lacks_memory", "node 1", [](auto& c) { c.at(1).snapshot_lacks_memory = true; }},
    {"writes_wait", "eviction", holding(eviction)},
    {"importing", "an import", [](auto& c) { c.nodes[3].is_importing = true; }},
    {"clients_paused", "all commands", holding(all_paused)},
    {"clients_paused", "CLIENT UNPAUSE", holding(writes_paused)},
    {"clients_full", "node 1", [](auto& c) { c.nodes[1].service.is_at_client_limit = true; }},
    {"script_running", "SCRIPT KILL", holding(script)},
    {"publishers_wait", "node 1", holding(delivery)},
    {"overloaded", "--max-uncommitted", refusing(leader_queue)},
    {"overloaded", "--max-gathered", refusing(node_queue)},
    {"overloaded", "--max-input-all", refusing(input)},
    {"overloaded", "behind other scripts", refusing(script_queue)},
    {"overloaded", "blocking commands", refusing(kept_replies)},
    {"effects_pending", "effect_bytes", [](auto& c) { c.at(1).has_too_many_effects = true; }},
    {"time_ahead", "60 s ahead", [](auto& c) { c.at(1).time_ahead = 60'000'000; }},
    {"group_down", "has no leader", sharded([](auto& view, auto&) { view.leaders.clear(); })},
    {"group_cut_off", "its leader, node 1",
     sharded([](auto& view, auto&) { view.remote_leaders = view.leaders; view.connected.erase(peer_id{1}); })},
    {"shard_paused", "shard 0 has not served", sharded([](auto& view, auto&) { view.unserved = {0}; })},
    {"memory_full", "node 2 is over", sharded([](auto& view, auto&) { view.full = {peer_id{2}}; })},
    {"apply_slow", "of group 1",
     sharded([](auto& view, auto&) { view.replicas[data_group_id].commit = log_index{9}; })},
  };
}
// clang-format on

/// Returns the codes in the first column of the manual's table of such states.
std::set<std::string> codes_in_manual() {
  std::ifstream page{TROUPE_DOCS "/operate/troubleshoot.md"};
  std::set<std::string> codes;
  bool is_inside = false;
  for (std::string line; std::getline(page, line);) {
    if (line.starts_with('#'))
      is_inside = line == "### Commands fail or wait";
    if (!is_inside || !line.starts_with("| `"))
      continue;
    for (auto at = line.find('`'); at < line.find('|', 1);) {
      const auto end = line.find('`', at + 1);
      codes.insert(line.substr(at + 1, end - at - 1));
      at = line.find('`', end + 1);
    }
  }
  return codes;
}

} // namespace

TEST_CASE("Status names every state in which commands fail or wait, and the manual lists the same") {
  std::set<std::string> codes;
  for (const auto& row : all_states())
    for (const bool has_shards : {false, true}) {
      virtual_cluster three;
      if (has_shards)
        sharded([](auto&, auto&) {})(three);
      three.run(7s);
      CHECK(problem_lines(three).empty());
      row.provoke(three);
      three.run(7s);
      const auto is_it = [&](const std::string& line) {
        return line.starts_with(row.code + ':') && line.find(row.words) != std::string::npos;
      };
      CHECK_MESSAGE(std::ranges::any_of(problem_lines(three), is_it), row.code, three.json_at(3)["problems"].dump());
      codes.insert(row.code);
    }
  CHECK(codes == codes_in_manual());
}

TEST_CASE("Short holds, single refusals, rare breaks and a busy applier are no problems") {
  virtual_cluster three;
  auto& service = three.nodes[1].service;
  for (int second = 0; second < 100; ++second) {
    service = {.client_deadline = 5s};
    service.holds.add(hold_cause::writes_paused, second % 4 != 0);
    service.refusals.add(hold_cause::node_queue, second % 6 == 0);
    service.refusals.add(hold_cause::timeout, second % 15 < 2);
    three.nodes[1].breaks[2] += second % 25 < 2 ? 1 : 0;
    three.at(3).applied = three.at(3).commit;
    three.at(3).commit = three.at(3).commit + 1'000'000;
    three.run(1s);
    CHECK(three.problems(3).empty());
  }
  CHECK(three.seen_by(3).members()[1].report.has_value());
}

TEST_CASE("Disks whose syncs all take over a second are slow, and neither hang nor cost the quorum") {
  virtual_cluster three;
  for (const std::uint64_t id : {1, 2, 3}) {
    three.set_sync(id, 1200ms);
    three.at(id).sync_pending_for = 1100ms;
  }
  three.run(2s);
  const auto all = problem_lines(three);
  CHECK(all.size() == 3);
  for (const auto& each : all)
    CHECK_MESSAGE(each.starts_with("disk_slow:"), each);
  three.lose_leader();
  three.run(2s);
  CHECK(problem_lines(three).at(0).starts_with("no_leader:"));
  three.at(1).sync_pending_for = three.at(2).sync_pending_for = 4s;
  three.run(2s);
  CHECK(problem_lines(three).at(0).starts_with("no_quorum:"));
}

TEST_CASE("A rolled-back follower is not called lagging, and is no problem once it is refilled") {
  virtual_cluster three;
  SUBCASE("unsharded") {}
  SUBCASE("sharded") {
    sharded([](auto& view, auto&) {
      view.health[{data_group_id, peer_id{2}}] = sharding::replica_health::lagging;
    })(three);
  }
  three.nodes[2].monitor = {}; // It has restarted.
  three.at(1).rolled_back = {peer_id{2}};
  three.at(1).followers[0].match = three.at(2).commit = three.at(2).applied = log_index{};
  three.run(9s);
  CHECK(problem_lines(three).size() == 1);
  CHECK(three.seen_by(3).members()[1].lag == 100);
  three.nodes[3].service.shards.reset();
  three.at(1).rolled_back.clear();
  three.at(1).followers[0].match = three.at(2).commit = three.at(2).applied = three.at(1).last;
  three.run(2s);
  CHECK(problem_lines(three).empty());
}

TEST_CASE("Refusals for a full disk are not blamed on load, not even afterwards") {
  virtual_cluster three;
  full_disks(disk_fault::no_space, {2, 3})(three);
  three.nodes[3].service.refusals.add(hold_cause::leader_queue);
  three.run(9s);
  CHECK(three.problems(3).find("too many") == std::string::npos);
  for (auto& [id, node] : three.nodes) {
    node.peer.full_disks.clear();
    node.peer.lacks_room = false;
  }
  three.run(1s);
  CHECK(three.problems(3).empty());
}

TEST_CASE("A link that holds again, and refusals that have ended, are no problems any more") {
  virtual_cluster three;
  three.nodes[1].breaks[2] = 3;
  refusing(hold_cause::memory)(three);
  three.run(6s);
  CHECK(problem_lines(three).size() == 2);
  three.nodes[1].service = {};
  three.run(4s);
  CHECK(problem_lines(three).size() == 1);
  three.run(11s);
  CHECK(problem_lines(three).empty());
}

TEST_CASE("Missing files need a restore once any group lacks a whole majority") {
  virtual_cluster three;
  SUBCASE("group 0") {
    full_disks(disk_fault::missing_files, {2, 3})(three);
  }
  SUBCASE("a data group") {
    sharded([](auto&, auto& map) { map.groups[data_group_id].members.pop_back(); })(three);
    full_disks(disk_fault::missing_files, {2})(three);
  }
  three.run(2s);
  const auto all = problem_lines(three);
  CHECK(all.at(0).starts_with("files_missing: node 2 has lost files that a restart needs: data/log/1.log is missing"));
  CHECK(all.at(0).ends_with("do not restart any node; then fill a new cluster with troupe restore"));
  for (const auto& each : all)
    CHECK_MESSAGE(each.find("space") == std::string::npos, each);
}

TEST_CASE("A time that is ahead asks for a higher level only below the one that sets it back") {
  for (const bool is_group : {false, true})
    for (const feature_level level : {1U, 2U, 3U, highest_feature_level}) {
      CAPTURE(is_group);
      CAPTURE(level);
      virtual_cluster three;
      for (auto& [id, node] : three.nodes)
        node.peer.level = node.peer.promised_level = node.peer.supported_level = level;
      if (is_group)
        sharded([](auto& view, auto&) { view.ahead = {data_group_id}; })(three);
      else
        three.at(1).time_ahead = 60'000'000;
      three.run(2s);
      const auto check = [&](const std::string& words, bool is_embedded) {
        const auto has = [&](std::string_view part) { return words.find(part) != std::string::npos; };
        CAPTURE(words);
        CHECK(has("level") == (level < (is_group ? 3U : 2U)));
        CHECK(has(is_embedded ? "config.max_feature_level" : "upgrade finish") == has("level"));
        CHECK(has("A replicated actor must wait") == is_embedded);
        CHECK(has("keys") != is_embedded);
        CHECK(has("the leader sets it back") != is_embedded);
      };
      for (const auto reader : {resp::audience::embedder, resp::audience::server}) {
        use_terms(reader == resp::audience::server ? server_terms() : advice_terms{});
        check(problem_lines(three, reader).at(0), reader == resp::audience::embedder);
        if (is_group)
          continue;
        const auto table = status_table_text(read_status(three.json_at(1, reader).dump()).value());
        check(table.substr(table.find("\ntime  ")), reader == resp::audience::embedder);
      }
    }
}

TEST_CASE("An embedder reads all advice, and each action in the library's words") {
  constexpr auto embedder = resp::audience::embedder;
  virtual_cluster three;
  damage_two_logs(three);
  three.run(2s);
  CHECK(problem_lines(three, embedder).at(0).find("keep all directories") != std::string::npos);
  for (std::uint8_t action = 1; resp::remedy{action} <= resp::remedy::follow_repair; ++action) {
    const auto text = resp::remedy_text({"", nobody, "", "wait; then", resp::remedy{action}}, embedder);
    CHECK(text.starts_with("wait; then "));
    CHECK_MESSAGE(std::min(text.find("--"), text.find("troupe ")) == std::string::npos, text);
  }
}

} // namespace troupe::diagnosis_test
