#include "actors/shards/group/lag_watch.hpp"
#include "actors/shards/map/placement_rules.hpp"
#include "actors/shards/routing/cluster_picture.hpp"
#include "actors/shards/routing/group_session.hpp"
#include "actors/shards/routing/router.hpp"
#include "actors/shards/routing/status_exchange.hpp"
#include "messages/single_entry.hpp"
#include "persistence/replica_directory.hpp"
#include "tests/simulated/shard_moves/lab_cluster.hpp"

namespace troupe::sharding {

namespace {

change_command rebalance_over(std::uint64_t nodes) {
  change_command change{.replicas = 3};
  for (std::uint64_t id = 1; id <= nodes; ++id)
    change.nodes.push_back({peer_id{id}});
  return change;
}

std::string why_refused(controller& map, const change_command& change) {
  return read_result(map.apply(encode(change))).why;
}

void finish_moves(controller& map) {
  while (!map.map().moves.empty()) {
    const auto [shard, move] = *map.map().moves.begin();
    static_cast<void>(map.apply(close_command(shard, move.number, true)));
  }
}

/// One host, and the commands of one node.
class lone_host {
public:
  std::string send(const operation_header& header, std::string_view content, std::uint64_t number = 0) {
    std::string entry;
    put_entry_header(entry, header, {peer_id{1}, 1, number != 0 ? number : ++last_number_, 1});
    entry += content;
    const command one{log_index{++index_}, {}, 0, entry};
    answer_list answers;
    REQUIRE(machine.apply({&one, 1}, answers) == 1);
    return answers.bytes;
  }
  move_phase step(operation_kind kind, const move_step& asked) {
    std::string content;
    put_step(content, asked);
    return read_report(send({kind}, content).substr(1)).value().phase;
  }
  static std::string write() { return to_request({lab_operation::append, 0, "key", "x"}).content; }

  lab_workload stores{lab::lab_world::knobs_for(1, 1, {.shards = 1})};
  host machine{{1, {stores.shards_at(peer_id{1}, {}).factory}, peer_id{1}, 1}};

private:
  std::uint64_t last_number_ = 0;
  std::uint64_t index_ = 0;
};

} // namespace

TEST_CASE("The controller refuses bad changes by their cause, and changes nothing") {
  using kind = shard_change::kind;
  controller map{8};
  CHECK(why_refused(map, rebalance_over(2))
        == "each shard needs 3 nodes, and only 2 would hold shards; add a node first");
  CHECK(why_refused(map, rebalance_over(3)).empty());
  const auto before = map.save();
  CHECK(why_refused(map, rebalance_over(3)).starts_with("a rebalance is under way, with 8 shards left"));
  CHECK(why_refused(map, {kind::move, {group_id{9}}}).starts_with("there is no group 9"));
  CHECK(why_refused(map, {kind::move, {group_id{1}}, {}, 8}).starts_with("there is no shard 8"));
  CHECK(why_refused(map, {kind::remove, {group_id{1}}}).starts_with("group 1 is joined or holds shards"));
  CHECK(
      why_refused(map, {kind::create, {group_id{2}}, {{peer_id{1}}}}).starts_with("a new group's id must be above 3"));
  CHECK(why_refused(map, {kind::create, {}, {{peer_id{1}}, {peer_id{1}}}}) == "a node is named twice");
  CHECK(why_refused(map, {.what = kind::leave, .groups = {group_id{1}}, .based_on = 7}).ends_with("changed meanwhile"));
  const auto whole = encode(rebalance_over(4));
  for (auto size = controller_prefix.size(); size < whole.size(); ++size)
    CHECK(read_result(map.apply(whole.substr(0, size))).why == "the change is malformed");
  CHECK(map.save() == before);
}

TEST_CASE("The controller keeps the newest 1,000 configurations, also through a snapshot") {
  controller map{8};
  static_cast<void>(why_refused(map, rebalance_over(3)));
  for (shard_id i = 0; i < 1200; ++i)
    REQUIRE(why_refused(map, {shard_change::kind::move, {group_id{1 + i % 3}}, {}, i % 8}).empty());
  const auto loaded = controller::load(map.save());
  CHECK(loaded.map() == map.map());
  CHECK(read_result(loaded.query(map_query(202))).map.configuration.number == 202);
  CHECK(read_result(loaded.query(map_query(201))).why == "configuration 201 is no longer kept");
  CHECK_THROWS_AS(static_cast<void>(controller::load(map.save().substr(0, 40))), std::runtime_error);
}

TEST_CASE("A member with shards is not removed, and no disk is replaced whose group would lack a majority") {
  controller map{8};
  membership roster;
  for (std::uint64_t id = 1; id <= 4; ++id)
    roster.members[peer_id{id}] = {};
  static_cast<void>(why_refused(map, rebalance_over(3)));
  finish_moves(map);
  peer_id away;
  const auto why = [&](member_change::kind what, std::uint64_t id) {
    return why_unsafe({what, peer_id{id}}, map.map(), roster, [&](group_id, peer_id node) {
      return node == away ? replica_health::not_connected : replica_health::sound;
    });
  };
  CHECK(why(member_change::kind::remove, 4).empty());
  CHECK(why(member_change::kind::remove, 3).starts_with("node 3 holds shards"));
  CHECK(why(member_change::kind::replace, 3).empty());
  away = peer_id{3};
  CHECK(why(member_change::kind::replace, 3).empty());
  CHECK(why(member_change::kind::replace, 2)
            .starts_with("group 1 would lack a majority without node 2, since node 3 is not connected"));
  away = nobody;
  roster.members[peer_id{3}].since = 5;
  CHECK(why(member_change::kind::remove, 3).starts_with("node 3 holds shards"));
  CHECK(why(member_change::kind::replace, 2).starts_with("group 1 would lack a majority"));
  CHECK(why(member_change::kind::replace, 3).empty());
}

TEST_CASE("A replica counts as sound only if its node reports that, and its leader does not see it lag") {
  using enum replica_health;
  router_options options;
  options.shards = 1;
  router routes{options};
  cluster_picture picture{peer_id{1}, 1, routes};
  const auto send = [&](std::uint64_t from, const node_report& report) {
    const auto frame = status_exchange{1}.encode(report, {peer_id{1}}).front();
    picture.receive(peer_id{from}, status_exchange{1}.decode(peer_id{from}, frame.bytes).report.value(), {});
  };
  const auto health = [&](std::uint32_t group) { return picture.health_of(group_id{group}, peer_id{2}); };
  CHECK(health(1) == not_connected);
  node_report follower;
  follower.replicas = {{group_id{1}, sound}, {group_id{2}, damaged}};
  send(2, follower);
  CHECK(std::array{health(1), health(2), health(3)} == std::array{sound, damaged, not_open});
  node_report leader;
  leader.leads[group_id{1}] = {term_number{1}, {}, true, {peer_id{2}}};
  send(3, leader);
  CHECK(health(1) == lagging);
  controller map{1};
  static_cast<void>(why_refused(map, rebalance_over(3)));
  shard_view view;
  view.map = std::make_shared<shard_map>(map.map());
  picture.describe(view);
  CHECK(view.ahead == std::set{group_id{1}});
  picture.disconnect(peer_id{3});
  CHECK(health(1) == sound);
}

TEST_CASE("A follower lags once it lacks an entry that was committed a period ago") {
  lag_watch watch;
  peer_state leader;
  leader.commit = log_index{10};
  leader.followers = {{peer_id{2}, log_index{9}}, {peer_id{3}, log_index{10}}};
  CHECK(watch.step(leader, {}).empty());
  leader.commit = log_index{20};
  const instant later{lag_watch::period};
  CHECK(watch.step(leader, later) == std::set{peer_id{2}});
  leader.followers.front().match = log_index{10};
  CHECK(watch.step(leader, later).empty());
}

TEST_CASE("A cancelled move takes no further step, and its freeze has raised the epoch for good") {
  lone_host one;
  CHECK(one.step(operation_kind::activate, {.move = 1, .epoch = 1}) == move_phase::activated);
  CHECK(one.step(operation_kind::begin_export, {.move = 2}) == move_phase::exported);
  CHECK(one.step(operation_kind::release, {.move = 2}) == move_phase::exported);
  CHECK(one.step(operation_kind::freeze, {.move = 2}) == move_phase::frozen);
  CHECK(one.step(operation_kind::cancel, {.move = 2}) == move_phase::cancelled);
  for (const auto late : {operation_kind::begin_export, operation_kind::freeze, operation_kind::release})
    CHECK(one.step(late, {.move = 2}) == move_phase::cancelled);
  CHECK(one.step(operation_kind::add_part, {.move = 3, .kind = part_kind::view, .bytes = "x"})
        == move_phase::cancelled);
  CHECK(one.send({operation_kind::client, 0, 1}, lone_host::write()).front()
        == static_cast<char>(verdict::wrong_epoch));
  CHECK(one.send({operation_kind::client, 0, 2}, lone_host::write()).front() == static_cast<char>(verdict::executed));
}

TEST_CASE("A repeated command gets its reply after its shard has left, and after a snapshot") {
  lone_host one;
  one.step(operation_kind::activate, {.move = 1, .epoch = 1});
  const auto content = lone_host::write();
  const auto reply = one.send({operation_kind::client, 0, 1}, content);
  for (const auto kind : {operation_kind::begin_export, operation_kind::freeze, operation_kind::release})
    one.step(kind, {.move = 2});
  const auto hash = one.machine.state_hash();
  const auto bytes = read_all(*one.machine.save());
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK_THROWS_AS(one.machine.load(*view_of(bytes.substr(0, size))), std::runtime_error);
  one.machine.load(*view_of(bytes));
  CHECK(one.machine.state_hash() == hash);
  CHECK(one.send({operation_kind::client, 0, 1}, content, 2) == reply);
  CHECK(one.send({operation_kind::client, 0, 1}, content, 99).front() == static_cast<char>(verdict::out_of_sequence));
  CHECK(one.machine.state_hash() == hash);
}

TEST_CASE("The router passes on the shared parts of an answer, in their places") {
  using namespace std::chrono_literals;
  router routes{{1, {peer_id{1}, 1}, 0, {1000, 1000, 500ms}, 1000, 1000}};
  routes.set_leader(group_id{1}, peer_id{1});
  routes.set_epoch(0, group_id{1}, 1);
  for (int i = 0; i < 2; ++i)
    routes.submit({origin::gateway, operation::query, {}, {}, {}, 0, {}, instant{5s}});
  routes.flush({});
  const auto batch = routes.take_output().sends.at(0).number;
  const shared_bytes value{"value"};
  answer_list answers;
  for (const std::string head : {"a<", "bb<"}) {
    answers.bytes += static_cast<char>(verdict::executed) + head;
    answers.share(value);
    answers.add(">");
  }
  REQUIRE(routes.receive(batch, 0, answers, {}));
  const auto passed = routes.take_output().outcomes.at(static_cast<std::size_t>(origin::gateway)).answers;
  CHECK(passed.whole().bytes == "a<value>bb<value>");
  CHECK(passed.shared_of(1).front().bytes.data() == value.data());
}

TEST_CASE("The router's deadlines and resends pause only for the group that is busy") {
  using namespace std::chrono_literals;
  router routes{{2, {peer_id{1}, 1}, 0, {1000, 1000, 500ms}, 1000, 1000}};
  for (const shard_id shard : {0U, 1U}) {
    routes.set_leader(group_id{shard + 1}, peer_id{2});
    routes.set_epoch(shard, group_id{shard + 1}, 1);
    routes.submit({origin::gateway, operation::command, {operation_kind::client, shard}, {}, {}, 0, {}, instant{5s}});
  }
  routes.flush({});
  REQUIRE(routes.take_output().sends.size() == 2);
  routes.postpone(group_id{1}, 20s);
  const auto ended_at = [&](instant now) {
    routes.tick(now);
    routes.flush(now);
    const auto out = routes.take_output();
    CHECK(out.sends.empty());
    return out.outcomes.at(static_cast<std::size_t>(origin::gateway)).items;
  };
  const auto first = ended_at(instant{20s});
  REQUIRE(first.size() == 1);
  CHECK(first.front().shard == 1);
  CHECK(ended_at(instant{25s}).size() == 1);
}

TEST_CASE("A held operation pauses only for a group that its shard waits for") {
  using namespace std::chrono_literals;
  router routes{{2, {peer_id{1}, 1}, 0, {1000, 1000, 500ms}, 1000, 1000}};
  for (const shard_id shard : {0U, 1U})
    routes.submit({origin::gateway, operation::command, {operation_kind::client, shard}, {}, {}, 0, {}, instant{5s}});
  routes.postpone(group_id{1}, 20s, {0});
  routes.tick(instant{5s});
  const auto ended = routes.take_output().outcomes.at(static_cast<std::size_t>(origin::gateway)).items;
  REQUIRE(ended.size() == 1);
  CHECK(ended.front().shard == 1);
}

TEST_CASE("A slow query gets the answer of its first copy, and no other copy's answers follow") {
  using namespace std::chrono_literals;
  struct final : group_session::listener {
    void answered(routed_operation&& /*done*/, verdict /*what*/, std::string_view answer,
                  group_session::shared_parts /*shared*/) override {
      all += answer;
    }
    void refused(routed_operation&& /*done*/, refusal /*why*/) override { all += '-'; }
    std::string all;
  } ends;
  const auto answers = [](std::string_view each) {
    answer_list list;
    list.add(static_cast<char>(verdict::executed) + std::string{each});
    return list;
  };
  const instant start{};
  group_session queries{operation::query, {peer_id{1}, 1}, {1000, 1000, 500ms}};
  const routed_operation query{origin::caller, operation::query, {}, {}, {}, 0, {}, start + 5s};
  queries.add(query);
  REQUIRE(queries.next_batch(1, start));
  queries.tick(ends, true, start + 1s);
  CHECK_FALSE(queries.next_batch(2, start + 1s));
  queries.add(query);
  queries.go_back();
  REQUIRE(queries.next_batch(2, start + 1s).value().count == 2);
  queries.receive(1, 0, answers("a"), ends, start + 2s);
  CHECK_FALSE(queries.awaits(2));
  REQUIRE(queries.next_batch(3, start + 2s).value().count == 1);
  queries.receive(3, 0, answers("b"), ends, start + 2s);
  CHECK(ends.all == "ab");
  CHECK(queries.empty());
}

TEST_CASE("The router copies little for a leader that is gone, and sends the rest behind the first answer") {
  using namespace std::chrono_literals;
  constexpr std::size_t mib = std::size_t{1} << 20;
  router routes{{1, {peer_id{1}, 1}, 0, {mib, mib, 500ms}, mib, 64 * mib}};
  routes.set_leader(group_id{1}, peer_id{2});
  routes.set_epoch(0, group_id{1}, 1);
  const shared_bytes content{std::string(50'000, 'x')};
  for (int i = 0; i < 100; ++i)
    routes.submit({origin::gateway, operation::command, {}, {}, content, 0, {}, instant{5s}});
  const auto sends_at = [&](instant now) {
    routes.flush(now);
    return routes.take_output().sends;
  };
  auto sends = sends_at({});
  REQUIRE(sends.size() == 4);
  for (instant now{}; now < instant{300ms}; now += 100ms) {
    for (const auto& each : sends)
      routes.receive(each.number, 0, refusal::no_leader, now);
    sends = sends_at(now + 100ms);
    REQUIRE(sends.size() == 1);
    REQUIRE(sends[0].block.count == 2);
  }
  answer_list answers;
  for (int i = 0; i < 2; ++i)
    answers.add(std::string(1, static_cast<char>(verdict::executed)));
  routes.receive(sends[0].number, 0, answers, instant{300ms});
  sends = sends_at(instant{300ms});
  REQUIRE(sends.size() == 4);
  CHECK(sends[0].block.count == 20);
}

TEST_CASE("A slow query is sent once and has no deadline, while its leader answers index requests") {
  using namespace std::chrono_literals;
  router routes{{1, {peer_id{1}, 1}, 0, {1000, 1000, 500ms}, 1000, 1000}};
  routes.set_leader(group_id{1}, peer_id{2});
  routes.set_epoch(0, group_id{1}, 1);
  routes.submit({origin::gateway, operation::query, {}, {}, {}, 0, {}, instant{5s}});
  routes.flush({});
  const auto query = routes.take_output().sends.at(0).number;
  answer_list answer;
  answer.add(std::string(1, static_cast<char>(verdict::executed)));
  const auto at = [&](instant now) {
    routes.tick(now);
    routes.flush(now);
    return routes.take_output();
  };
  const auto ended = [](const router_output& out) {
    return out.outcomes.at(static_cast<std::size_t>(origin::gateway)).items;
  };
  instant now{};
  std::uint64_t probe = 0;
  while ((now += 500ms) < instant{30s}) {
    const auto out = at(now);
    REQUIRE(ended(out).empty());
    REQUIRE(out.sends.size() == 2);
    probe = out.sends.front().number;
    REQUIRE(routes.receive(out.sends.back().number, 0, answer, now));
  }
  SUBCASE("it is answered") {
    REQUIRE(routes.receive(query, 0, answer, now));
    CHECK_FALSE(ended(at(now)).at(0).refused);
  }
  SUBCASE("the probe's answer shows that it was lost") {
    REQUIRE(routes.receive(probe, 0, answer, now));
    routes.flush(now);
    CHECK(routes.take_output().sends.size() == 1);
  }
  SUBCASE("the leader falls silent") {
    CHECK(ended(at(now)).empty());
    CHECK(ended(at(now + 5s)).at(0).refused == refusal::no_leader);
  }
}

TEST_CASE("A busy applier also postpones a deadline that comes before the second probe") {
  using namespace std::chrono_literals;
  router routes{{1, {peer_id{1}, 1}, 0, {1000, 1000, 2s}, 1000, 1000}};
  routes.set_leader(group_id{1}, peer_id{1});
  routes.set_epoch(0, group_id{1}, 1);
  routes.submit({origin::gateway, operation::query, {}, {}, {}, 0, {}, instant{900ms}});
  for (instant now{}; now < instant{10s}; now = routes.deadline(now)) {
    routes.tick(now);
    routes.flush(now);
    REQUIRE(routes.take_output().outcomes.at(static_cast<std::size_t>(origin::gateway)).items.empty());
  }
}

TEST_CASE("An embedding program's operation ends at its deadline, also if the applier hangs") {
  using namespace std::chrono_literals;
  answer_list answer;
  answer.add(std::string(1, static_cast<char>(verdict::executed)));
  for (const auto leader : {peer_id{1}, peer_id{2}})
    for (const auto what : {operation::command, operation::query}) {
      router routes{{1, {peer_id{1}, 1}, 0, {1000, 1000, 500ms, 5s}, 1000, 1000}};
      routes.set_leader(group_id{1}, leader);
      routes.set_epoch(0, group_id{1}, 1);
      routes.submit({origin::caller, what, {}, {}, {}, 0, {}, instant{5s}});
      for (instant now{}; now <= instant{5s}; now += 500ms) {
        routes.tick(now);
        routes.flush(now);
        const auto out = routes.take_output();
        const auto& ended = out.outcomes.at(static_cast<std::size_t>(origin::caller)).items;
        REQUIRE(ended.size() == (now == instant{5s} ? 1U : 0U));
        for (const auto& each : ended)
          CHECK(each.refused == (what == operation::command ? refusal::uncertain : refusal::not_ready));
        for (const auto& each : out.sends)
          if (first_entry(each.block).kind == entry_kind::no_op)
            REQUIRE(routes.receive(each.number, 0, answer, now));
      }
    }
}

TEST_CASE("After a large answer, a batch has only the commands whose answers the group can keep") {
  using namespace std::chrono_literals;
  router routes{{1, {peer_id{1}, 1}, 0, {100'000, 10'000, 500ms}, 100'000, 100'000}};
  routes.set_leader(group_id{1}, peer_id{2});
  routes.set_epoch(0, group_id{1}, 1);
  const auto next_batch = [&](int commands) {
    for (; commands > 0; --commands)
      routes.submit({origin::gateway, operation::command, {}, {}, {}, 0, {}, instant{5s}});
    routes.flush({});
    return routes.take_output().sends.at(0);
  };
  answer_list answer;
  answer.add(std::string(4000, static_cast<char>(verdict::executed)));
  REQUIRE(routes.receive(next_batch(1).number, 0, answer, {}));
  CHECK(next_batch(10).block.count == 2);
}

TEST_CASE("The router repeats a read whose reply was not kept, and calls a dropped reply uncertain") {
  using namespace std::chrono_literals;
  router routes{{1, {peer_id{1}, 1}, 0, {1000, 1000, 500ms}, 1000, 1000}};
  routes.set_leader(group_id{1}, peer_id{2});
  routes.set_epoch(0, group_id{1}, 1);
  routes.submit({origin::gateway, operation::command, {}, {}, {}, 0, {}, instant{5s}});
  for (const auto what : {verdict::repeat, verdict::reply_dropped}) {
    routes.flush({});
    const auto out = routes.take_output();
    CHECK(out.outcomes.at(static_cast<std::size_t>(origin::gateway)).items.empty());
    answer_list answer;
    answer.add(std::string(1, static_cast<char>(what)));
    REQUIRE(routes.receive(out.sends.at(0).number, 0, answer, {}));
  }
  const auto last = routes.take_output();
  CHECK(last.outcomes.at(static_cast<std::size_t>(origin::gateway)).items.at(0).refused == refusal::uncertain);
}

TEST_CASE("Commands that took long at the source travel in parts of their own") {
  using namespace std::chrono_literals;
  lone_host one;
  shard_export leaving{one.stores.machine(), 0, 0, 1000};
  for (const auto took : {1ms, 1ms, 30ms, 30ms, 1ms})
    leaving.record(0, "x", took);
  std::vector<std::size_t> commands;
  for (std::uint64_t part = 0; commands.empty() || commands.back() > 0; ++part) {
    move_report report;
    leaving.read(part, report);
    if (report.kind == part_kind::commands)
      commands.push_back(static_cast<std::size_t>(std::ranges::count(report.bytes, 'x')));
  }
  CHECK(commands == std::vector<std::size_t>{3, 1, 1, 0});
}

TEST_CASE("A lost notice is detected by the next notice, or by the next report") {
  status_exchange sender{1};
  status_exchange receiver{1};
  const peer_id from{1};
  const peer_id to{2};
  CHECK_FALSE(receiver.decode(from, sender.encode_notice(to, "a").bytes).has_lost_notices);
  static_cast<void>(sender.encode_notice(to, "b"));
  CHECK(receiver.decode(from, sender.encode_notice(to, "c").bytes).has_lost_notices);
  CHECK_FALSE(receiver.decode(from, sender.encode({}, {to}).front().bytes).has_lost_notices);
  static_cast<void>(sender.encode_notice(to, "d"));
  CHECK(receiver.decode(from, sender.encode({}, {to}).front().bytes).has_lost_notices);
}

TEST_CASE("A start refuses a missing list of replicas or a missing replica, and removes an unlisted one") {
  simulated_disk disk{1};
  log_options log;
  log.segment_bytes = 8192;
  log.prewrite = false;
  {
    replica_directory first{disk, "data", log};
    static_cast<void>(first.create(group_id{7}, {{peer_id{1}}}));
    const log_storage unlisted{disk, "data/groups/8", log};
  }
  log.must_exist = true;
  replica_directory second{disk, "data", log};
  CHECK(disk.list("data/groups") == std::vector<std::string>{"7", "list"});
  for (const auto& name : disk.list("data/groups/7"))
    disk.remove("data/groups/7/" + name + (name == "snapshots" ? "/" : ""));
  CHECK_THROWS_AS(static_cast<void>(second.open(group_id{7})), storage_error);
  disk.corrupt("data/groups/list", 1, "x");
  CHECK_THROWS_AS(replica_directory(disk, "data", log), storage_error);
  disk.remove("data/groups/list");
  CHECK_THROWS_AS(replica_directory(disk, "data", log), storage_error);
}

TEST_CASE("A replica that finds no room leaves nothing unlisted behind, and is created at the next try") {
  for (std::uint64_t nth = 1;; ++nth) {
    CAPTURE(nth);
    simulated_disk disk{1};
    log_options log;
    log.segment_bytes = 8192;
    replica_directory replicas{disk, "data", log};
    disk.on_call([failing = disk.changes() + nth](const simulated_disk::call& call) {
      return call.is_change && call.change == failing ? std::optional{ENOSPC} : std::nullopt;
    });
    try {
      static_cast<void>(replicas.create(group_id{7}, {{peer_id{1}}}));
      REQUIRE(nth > 5);
      break;
    } catch (const io_error&) {
      CHECK(disk.exists("data/groups/7") == replica_directory::read_list(disk, "data").replicas.contains(group_id{7}));
    }
    static_cast<void>(replicas.create(group_id{7}, {{peer_id{1}}}));
    disk.crash_losing_all();
    CHECK_NOTHROW(static_cast<void>(replica_directory{disk, "data", log}.open(group_id{7})));
  }
}

TEST_CASE("A start makes the list of replicas durable, which a killed node may have left unsynced") {
  simulated_disk disk{1};
  log_options log;
  log.segment_bytes = 8192;
  log.prewrite = false;
  replica_directory killed{disk, "data", log};
  disk.on_call([](const simulated_disk::call& call) {
    const bool saves_list = call.what == simulated_disk::operation::sync_directory && call.path == "data/groups";
    return saves_list ? std::optional{EIO} : std::nullopt;
  });
  CHECK_THROWS_AS(static_cast<void>(killed.create(group_id{7}, {{peer_id{1}}})), io_error);
  disk.end_processes();
  log.must_exist = true;
  REQUIRE(replica_directory{disk, "data", log}.list().replicas.contains(group_id{7}));
  disk.crash_losing_all();
  CHECK(replica_directory{disk, "data", log}.list().replicas.contains(group_id{7}));
}

} // namespace troupe::sharding
