// The repair of a group, without Raft or actors.
#include "actors/shards/map/controller.hpp"
#include "actors/shards/recovery/newest_copies.hpp"
#include "actors/shards/recovery/repair_driver.hpp"
#include "actors/shards/routing/cluster_picture.hpp"
#include "tests/simulated/shard_moves/plain_group.hpp"

#include <doctest/doctest.h>

namespace troupe::sharding::repair_tests {

using change_kind = shard_change::kind;

/// Three groups and one shard, which group 1 serves. Each `plain::group` stands for its group's best replica.
struct three_groups {
  three_groups() {
    for (std::uint64_t first = 1; first <= 3; ++first)
      change({change_kind::create, {}, {{peer_id{first}}, {peer_id{first + 1}}, {peer_id{first + 2}}}});
    change({change_kind::join, {group_id{1}, group_id{2}, group_id{3}}});
    at(1) = plain::first_owner();
    static_cast<void>(control.apply(close_command(0, 1, true)));
    at(1).write("a");
  }

  [[nodiscard]] const shard_map& map() const { return control.map(); }
  plain::group& at(std::uint32_t id) { return groups[group_id{id}]; }

  void change(const change_command& command) { REQUIRE(read_result(control.apply(encode(command))).why.empty()); }
  void want_at(std::uint32_t id) { change({change_kind::move, {group_id{id}}}); }
  void give_up(std::uint32_t id, peer_id survivor = peer_id{3}) {
    const give_up_command command{map().configuration.number, {{group_id{id}, {survivor}}}};
    REQUIRE(read_result(control.apply(encode(command))).why.empty());
  }

  /// Opens a move from group 1 to group 2, and ends it ahead of `step`.
  void move_until(operation_kind step) {
    want_at(2);
    plain::move_shard(at(1), at(2), map().last_move,
                      [&](plain::group&, operation_kind kind, const move_step&) { return kind != step; });
  }

  std::string execute(const salvager::request& request) {
    if (request.group == no_group)
      return control.apply(request.content);
    auto& group = groups[request.group];
    if (request.what == operation::command)
      return group.apply({request.kind}, request.content);
    std::string query;
    put_query_header(query, {request.kind});
    host_reader reader{query + request.content};
    reader.visit(*group.machine);
    return reader.answer.value();
  }

  /// Runs salvagers until the move is closed. The first one crashes after so many requests.
  void salvage(int requests = 1000) {
    for (int attempts = 0; !map().moves.empty(); ++attempts, requests = 1000) {
      REQUIRE(attempts < 10);
      const auto move = map().moves.at(0);
      salvager driver{0, map(), map().groups.at(move.from).repair->survivor != nobody};
      salvager::output out;
      for (instant now{}; requests-- > 0 && map().moves.contains(0) && map().moves.at(0) == move;) {
        now += std::chrono::seconds{1};
        const auto answer = out.next ? std::optional{execute(*out.next)} : std::nullopt;
        out = answer ? driver.step(salvager::answered{*answer}, now) : driver.step(salvager::tick{}, now);
        if (after_step)
          after_step();
      }
    }
  }

  /// Returns the text of the shard at its owner, which must serve it.
  std::string served() {
    auto& owner = groups.at(map().owners[0]);
    REQUIRE(!map().is_given_up(map().owners[0]));
    REQUIRE(owner.shard().served_epoch() != 0);
    return owner.text();
  }

  controller control{1};
  std::map<group_id, plain::group> groups;
  std::function<void()> after_step; ///< Of a salvager.
};

/// A ring of five nodes, of which 1 and 2 are not connected.
struct five_nodes {
  five_nodes() {
    map.replicas = 3;
    for (std::uint32_t first = 1; first <= 5; ++first) {
      roster.members[peer_id{first}].votes = true;
      map.owners.emplace_back(first);
      for (std::uint64_t i = 0; i < 3; ++i) {
        const peer_id id{1 + (first - 1 + i) % 5};
        map.groups[group_id{first}].members.push_back({id});
        if (id.value() > 2)
          reports[id].log_ends[group_id{first}] = {term_number{1}, log_index{10}};
      }
    }
  }

  [[nodiscard]] repair_facts facts() const {
    return {map, roster, level, [this](peer_id id) { return reports.contains(id) ? &reports.at(id) : nullptr; },
            [this](peer_id id, duration span) { return id != nobody && !reports.contains(id) && span <= silence; }};
  }
  [[nodiscard]] bool refuses(std::uint32_t group, std::string_view words, bool accepts_loss = true) const {
    const auto plan = plan_repair(group_id{group}, accepts_loss, facts());
    return !plan && plan.error().contains(words);
  }
  [[nodiscard]] give_up_command command_for(std::uint32_t group) const {
    return plan_repair(group_id{group}, true, facts()).value();
  }

  shard_map map;
  membership roster;
  feature_level level = 3;
  duration silence = least_silence;
  std::map<peer_id, node_report> reports;
};

TEST_CASE("repair: a shard goes on from the survivor's copy in a higher epoch, wherever its salvager crashes") {
  for (int requests = 1; requests < 14; ++requests) {
    three_groups all;
    all.give_up(1);
    CHECK(all.map().shards_to_move() == 1);
    all.want_at(2);
    all.salvage(requests);
    CHECK(all.served() == "a");
    CHECK(all.at(2).shard().served_epoch() > std::uint64_t{1} << 32);
    CHECK(all.at(2).shard().level() == highest_feature_level);
    CHECK(all.map().groups.at(group_id{1}).repair->emptied.empty());
    CHECK(!all.map().is_in_use(group_id{1}));
  }
}

TEST_CASE("repair: without a copy a shard begins empty, and the map says so, also in a snapshot") {
  three_groups all;
  all.give_up(1, nobody);
  all.want_at(2);
  all.salvage();
  CHECK(all.served().empty());
  CHECK(all.map().groups.at(group_id{1}).repair->emptied == std::set<shard_id>{0});
  CHECK(controller::load(all.control.save()).map() == all.map());
}

TEST_CASE("repair: an open move from the group ends with the newest copy") {
  three_groups all;
  auto survivor = all.at(1).replica();
  all.at(1).write("b");
  std::string expected = "ab";
  SUBCASE("the target has an unfinished one") {
    all.move_until(operation_kind::freeze);
    expected = "a";
  }
  SUBCASE("the target has a sealed one") {
    all.move_until(operation_kind::activate);
  }
  SUBCASE("the survivor has more commands than the sealed copy, which were never committed") {
    survivor.write("x");
    survivor.write("y");
    all.move_until(operation_kind::activate);
  }
  SUBCASE("the source has cancelled, and served on") {
    all.move_until(operation_kind::release);
    all.at(1).step(operation_kind::cancel, {all.map().last_move});
    all.at(1).write("c");
    survivor = all.at(1).replica();
    expected = "abc";
  }
  SUBCASE("the target serves already") {
    all.move_until(operation_kind::discard);
    all.at(2).write("d");
    expected = "abd";
  }
  const auto old_move = all.map().last_move;
  all.at(1) = survivor;
  all.give_up(1);
  all.want_at(3);
  static_cast<void>(all.control.apply(close_command(0, old_move, false)));
  CHECK(all.map().moves.at(0).to == group_id{2});
  all.want_at(2);
  all.salvage();
  CHECK(all.served() == expected);
}

TEST_CASE("repair: a move between two given-up groups takes the better of their copies") {
  for (const bool has_arrived : {false, true}) {
    three_groups all;
    auto diverged = all.at(1).replica();
    diverged.write("x");
    diverged.write("y");
    all.at(1).write("b");
    all.move_until(has_arrived ? operation_kind::activate : operation_kind::add_part);
    if (has_arrived)
      all.at(1) = diverged;
    all.give_up(1);
    all.give_up(2);
    CHECK(all.map().is_in_use(group_id{2}));
    all.want_at(3);
    all.salvage();
    CHECK(all.served() == "ab");
    CHECK(!all.map().is_in_use(group_id{2}));
  }
}

TEST_CASE("repair: a release at the end of the survivor's log does not destroy the last copy") {
  three_groups all;
  all.at(1).log_time = 5;
  all.at(1).write("b");
  all.move_until(operation_kind::release);
  auto other_replica = all.at(1).replica();
  released_keeper{}.visit(*all.at(1).machine);
  for (auto* each : {&all.at(1), &other_replica})
    each->step(operation_kind::release, {all.map().last_move});
  CHECK(all.at(1).machine->state_hash() == other_replica.machine->state_hash());
  CHECK(all.at(1).shard().served_epoch() == 0);
  std::string expected = "ab";
  SUBCASE("the target's survivor has nothing") {
    all.at(2) = {};
  }
  SUBCASE("the source's survivor also restarts from a snapshot") {
    all.at(2) = {};
    all.at(1) = all.at(1).replica();
  }
  SUBCASE("the target's survivor has served on") {
    all.at(2).step(operation_kind::activate, {.move = all.map().last_move, .epoch = 2});
    all.at(2).write("c");
    expected = "abc";
  }
  newest_copies copies{1};
  for (const auto& [id, group] : all.groups)
    copies.add(id, *group.machine);
  REQUIRE(copies.holder_of(0) != no_group);
  CHECK(all.groups.at(copies.holder_of(0)).text() == expected);
  CHECK(copies.is_outdated(0, all.map()) == (expected == "ab"));
  all.give_up(1);
  all.give_up(2);
  all.want_at(3);
  all.salvage();
  CHECK(all.served() == expected);
}

TEST_CASE("repair: a copy that an earlier move has released does not pass for the shard") {
  three_groups all;
  all.at(1).machine->keep_released();
  all.move_until(operation_kind::discard);
  static_cast<void>(all.control.apply(close_command(0, all.map().last_move, true)));
  const auto lagging = all.at(1).replica();
  all.at(2).write("b");
  all.want_at(1);
  REQUIRE(plain::move_shard(all.at(2), all.at(1), all.map().last_move));
  static_cast<void>(all.control.apply(close_command(0, all.map().last_move, true)));
  CHECK(all.served() == "ab");
  all.at(1) = lagging;
  all.give_up(1);
  all.want_at(3);
  all.salvage();
  CHECK(all.map().groups.at(group_id{1}).repair->emptied == std::set<shard_id>{0});
}

TEST_CASE("repair: a group keeps only the shard that it has released last") {
  plain::group source{std::make_shared<host>(host::parts{2, {std::make_shared<plain::timed_texts>()}})};
  source.machine->keep_released();
  using kind = operation_kind;
  for (const shard_id shard : {0U, 1U})
    for (const auto step : {kind::activate, kind::begin_export, kind::freeze, kind::release}) {
      std::string content;
      put_step(content, {.move = shard + (step == kind::activate ? 1U : 3U), .epoch = 1});
      source.apply({step, shard}, content);
    }
  CHECK(!source.machine->shards()[0].machine());
  CHECK(source.machine->shards()[1].report().phase == move_phase::released);
  CHECK(source.machine->shards()[1].machine() != nullptr);
}

TEST_CASE("repair: the operator learns of a shard that was moving to the group") {
  five_nodes all;
  all.map.moves[2] = {7, group_id{3}, group_id{1}};
  CHECK(all.refuses(1, "Shard 2 was moving to group 1, and may lose all its data.", false));
}

TEST_CASE("repair: a group that has lost only logs gets a successor with the same members") {
  three_groups all;
  const give_up_command command{all.map().configuration.number, {{group_id{1}, {peer_id{3}}}}, {group_id{1}}};
  REQUIRE(read_result(all.control.apply(encode(command))).why.empty());
  all.salvage();
  CHECK(all.served() == "a");
  CHECK(all.map().groups.at(all.map().owners[0]).members == all.map().groups.at(group_id{1}).members);
}

TEST_CASE("repair: a plan with the members of a given-up group that has left gets a new group") {
  three_groups all;
  all.change({change_kind::leave, {group_id{1}}});
  all.give_up(1);
  const auto members = all.map().groups.at(group_id{1}).members;
  const shard_plan plan{all.map().configuration.number, 3, {members}, {0}, {}};
  REQUIRE(read_result(all.control.apply(encode(plan))).why.empty());
  CHECK(all.map().configuration.wanted[0] == group_id{4});
}

TEST_CASE("repair: recover finds the shard at each step, and afterwards prefers it to a lost node's longer log") {
  three_groups all;
  auto lost_disk = all.at(1).replica();
  lost_disk.write("x");
  lost_disk.write("y");
  const auto copies_left = [&] {
    newest_copies copies{1};
    for (const auto& [id, group] : all.groups)
      copies.add(id, *group.machine);
    return copies;
  };
  all.give_up(1);
  all.want_at(2);
  all.after_step = [&] { CHECK(all.groups.at(copies_left().holder_of(0)).text() == "a"); };
  all.salvage();
  all.at(1) = lost_disk;
  CHECK(copies_left().holder_of(0) == group_id{2});
  CHECK(!copies_left().is_outdated(0, all.map()));
}

TEST_CASE("repair: of two at once, the second is refused and changes nothing") {
  three_groups all;
  const give_up_command rival{all.map().configuration.number, {{group_id{1}, {nobody}}}};
  all.give_up(1);
  const auto before = all.map();
  CHECK(read_result(all.control.apply(encode(rival))).why.starts_with("another repair"));
  CHECK(all.map() == before);
}

TEST_CASE("repair: two lost neighbours take two groups, and the operator learns the cost first") {
  const five_nodes all;
  for (const auto* words : {"group 1 has lost", "group 5 has lost", "copy of node 3", "nodes 1, 2", "accepts_loss"})
    CHECK_MESSAGE(all.refuses(1, words, false), words);
  const std::vector<group_member> lost{{peer_id{1}}, {peer_id{2}}};
  const std::map<group_id, group_repair> expected{{group_id{1}, {peer_id{3}, lost}}, {group_id{5}, {peer_id{5}, lost}}};
  CHECK(all.command_for(1).groups == expected);
}

TEST_CASE("repair: each bad request is refused with its cause") {
  five_nodes all;
  CHECK(all.refuses(2, "still has its majority, but no leader; try again"));
  all.reports.at(peer_id{4}).leads[group_id{2}] = {};
  CHECK(all.refuses(2, "still has its majority, so it needs no repair"));
  CHECK(all.refuses(9, "there is no group 9"));
  SUBCASE("level") {
    all.level = 2;
    CHECK(all.refuses(1, "raise config.max_feature_level"));
  }
  SUBCASE("a partial partition") {
    all.reports.at(peer_id{4}).senders.insert(peer_id{2});
    CHECK(all.refuses(1, "node 2 is not lost"));
  }
  SUBCASE("a restart") {
    all.silence = least_silence - std::chrono::seconds{1};
    CHECK(all.refuses(1, "may be restarting"));
    CHECK(all.refuses(1, "accepts_loss", false));
  }
  SUBCASE("a leader") {
    all.reports.at(peer_id{3}).leads[group_id{1}] = {};
    CHECK(all.refuses(1, "node 3 still leads group 1"));
  }
  SUBCASE("an empty group") {
    all.map.owners[0] = group_id{2};
    CHECK(all.refuses(1, "holds no shards"));
  }
  SUBCASE("too few nodes") {
    all.map.replicas = 5;
    CHECK(all.refuses(1, "add a node with change_members"));
  }
  SUBCASE("group 0") {
    all.reports.erase(peer_id{4});
    CHECK(all.refuses(1, "majority of group 0"));
  }
}

TEST_CASE("repair: the survivor has the most up-to-date log, also if that is damaged") {
  five_nodes all;
  auto& damaged = all.reports.at(peer_id{4});
  damaged.replicas[group_id{2}] = replica_health::damaged;
  damaged.log_ends[group_id{2}] = {term_number{2}, log_index{5}};
  CHECK(all.command_for(2).groups.at(group_id{2}).survivor == peer_id{4});
}

TEST_CASE("repair: the survivor applies its log only once the lost members are removed") {
  five_nodes all;
  all.map.groups.at(group_id{1}).repair = all.command_for(1).groups.at(group_id{1});
  all.map.moves[0] = {7, group_id{1}, group_id{3}};
  peer_state state;
  state.id = peer_id{3};
  state.last = log_index{10};
  repair_driver driver{peer_id{3}};
  const auto round = [&] {
    return driver.round(all.facts(), {[](group_id) { return true; }, [&](group_id) { return &state; }}, {});
  };
  for (const auto id : {peer_id{1}, peer_id{2}}) {
    const auto out = round();
    CHECK(out.removal == id);
    CHECK(out.whole_logs.empty());
    all.roster.members.erase(id);
  }
  const auto fenced = round();
  CHECK(fenced.whole_logs == std::vector{group_id{1}});
  CHECK(fenced.requests.empty());
  state.applied = state.last;
  CHECK(round().requests.size() == 1);
}

TEST_CASE("repair: a silent survivor is given up only after a minute, or with a warning") {
  five_nodes all;
  all.map.groups.at(group_id{1}).repair = all.command_for(1).groups.at(group_id{1});
  all.reports.erase(peer_id{3});
  CHECK(is_repair_under_way(group_id{1}, all.facts()));
  all.silence = least_silence_of_survivor;
  CHECK(!is_repair_under_way(group_id{1}, all.facts()));

  for (const auto id : {peer_id{1}, peer_id{2}})
    all.roster.members.erase(id);
  all.roster.members[peer_id{6}].votes = true;
  all.reports[peer_id{6}] = {};
  CHECK(all.refuses(2, "group 1 has lost its majority, and no copy is connected", false));
}

TEST_CASE("repair: a node ignores whoever claims to lead a given-up group") {
  five_nodes all;
  router_options options;
  options.shards = 5;
  router routes{options};
  cluster_picture picture{peer_id{4}, 5, routes};
  all.map.groups.at(group_id{1}).repair.emplace();
  picture.follow(all.map);
  node_report returned;
  returned.leads[group_id{1}] = {term_number{99}, {{0, 5}}};
  picture.receive(peer_id{1}, returned, {});
  CHECK(routes.group_of(0) == no_group);
}

} // namespace troupe::sharding::repair_tests
