// Relays around a cut link, the choice of a leader, and the pace of a move.
#include "actors/peer/policies/handover_backoff.hpp"
#include "actors/shards/coordinator.hpp"
#include "actors/shards/group/leadership.hpp"
#include "actors/shards/map/planner.hpp"
#include "actors/shards/migration/mover.hpp"
#include "actors/shards/routing/cluster_picture.hpp"
#include "actors/shards/routing/relay_routes.hpp"
#include "actors/shards/routing/relay_table.hpp"
#include "actors/shards/routing/status_exchange.hpp"
#include "messages/forwards.hpp"
#include "messages/long_answers.hpp"
#include "tests/simulated/shard_moves/lab_cluster.hpp"
#include "tests/simulated/shard_moves/plain_group.hpp"

#include <algorithm>

namespace troupe::sharding::moves_test {

using namespace std::chrono_literals;

namespace {

constexpr peer_id one{1};
constexpr peer_id two{2};
constexpr peer_id three{3};
constexpr std::uint64_t mib = std::uint64_t{1} << 20;

/// A mover between two modelled groups. The view has 200 parts of 1 MiB, and the target takes 100 ms for each.
struct modelled_move {
  /// Answers the mover's requests until it sends one of the kind `last`, or cancels.
  void run_until(operation_kind last) {
    for (int steps = 0; why_cancelled.empty() && (!next || next->kind != last); ++steps) {
      REQUIRE(steps < 100'000);
      if (!next) {
        now = driver.deadline();
        follow(driver.step(mover::tick{}, now));
      } else if (next->kind == operation_kind::add_part && now >= target_fails_at && now < target_returns_at) {
        now += 500ms;
        follow(driver.step(mover::refused{}, now));
      } else {
        const auto answer = answer_to(*next);
        follow(driver.step(mover::answered{answer}, now));
      }
    }
  }

  void follow(mover::output out) {
    next = std::move(out.next);
    why_cancelled = std::move(out.why_cancelled);
  }

  std::string answer_to(const mover::request& asked) {
    constexpr std::uint64_t view_parts = 200;
    const auto step = read_step(asked.content).value();
    move_report report{.move = 1, .phase = move_phase::exported, .attempt = 7, .is_built = true};
    if (asked.kind == operation_kind::read_part) {
      report.kind = step.part < view_parts ? part_kind::view
          : step.part == view_parts        ? part_kind::view_end
                                           : part_kind::commands;
      const auto size = report.kind == part_kind::commands ? std::min(backlog, mib) : mib;
      backlog -= report.kind == part_kind::commands ? size : 0;
      report.bytes = std::string_view{part}.substr(0, size);
      report.backlog_bytes = backlog;
      report.shard_bytes = view_parts * mib + (report.kind == part_kind::commands ? grown : 0);
    } else if (asked.kind == operation_kind::add_part) {
      now += 100ms;
      backlog += (keeps_pace && driver.pace() != 0 ? std::min(written, 3 * driver.pace()) : written) / 10;
      driver.set_free_memory(room ? std::optional{*room - std::min(*room, backlog)} : std::nullopt);
      longest_backlog = std::max(longest_backlog, backlog);
      parts = step.part + 1;
      is_built = step.kind == part_kind::commands;
    }
    report.parts = parts;
    std::string bytes;
    put_report(bytes, report);
    return bytes;
  }

  std::uint64_t written = 0; ///< Per second, by three nodes.
  std::uint64_t grown = 0;   ///< What the commands behind the view add to the shard.
  bool keeps_pace = true;
  std::optional<std::uint64_t> room; ///< Of the source's leader, before the move.
  instant target_fails_at = instant::max();
  instant target_returns_at = instant::max();

  mover driver{0, {1, group_id{1}, group_id{2}}, 7, {}};
  std::optional<mover::request> next;
  std::string why_cancelled;
  std::string part = std::string(mib, 'x');
  instant now{};
  std::uint64_t parts = 0;
  std::uint64_t backlog = 0;
  std::uint64_t longest_backlog = 0;
  bool is_built = false;
};

/// Three nodes, each of which leads the group of its own number. Shard 0 begins in group 1.
struct three_groups {
  three_groups() {
    runtime.run_for(6s);
    REQUIRE(leader_of(1) == one);
    REQUIRE(world.shards().map().owners.at(0) == group_id{1});
  }

  peer_id leader_of(std::uint32_t group) { return world.group(group_id{group}).leader(); }

  void strike(fault_kind what, peer_id node, peer_id other = nobody) {
    fault f;
    f.what = what;
    f.node = node;
    f.other = other;
    f.lasts = for_good;
    world.strike(f);
  }
  void cut(peer_id a, peer_id b) {
    strike(fault_kind::cut, a, b);
    strike(fault_kind::cut, b, a);
  }

  /// Returns whether a write succeeds, without a retry. Without a shard it goes to group 0.
  bool writes(peer_id at, std::optional<shard_id> shard) {
    const auto result = std::make_shared<std::optional<bool>>();
    world.submit(at, {lab_operation::put, shard, "key", "value"},
                 [result](const auto& answer) { *result = answer.has_value(); });
    return runtime.run_until(runtime.now() + 6s, [&] { return result->has_value(); }) && **result;
  }

  void move_until_released() {
    runtime.post<shard_result>(world.node(three).shards()->handle(),
                               ask_controller{.change = shard_change{shard_change::kind::move, {group_id{2}}}});
    REQUIRE(runtime.run_until(runtime.now() + 5s,
                              [&] { return world.shards().ledger().steps(operation_kind::release) > 0; }));
  }

  lab::lab_world world{1, lab::lab_world::knobs_for(3, 3, {.shards = 3})};
  stage_runtime& runtime = world.runtime();
};

} // namespace

TEST_CASE_FIXTURE(three_groups, "Every node serves every shard while one link is cut, without an error") {
  SUBCASE("in both directions") {
    cut(one, two);
  }
  SUBCASE("in one direction") {
    strike(fault_kind::cut, one, two);
  }
  for (const auto at : {one, two, three})
    for (shard_id shard = 0; shard < 3; ++shard)
      CHECK(writes(at, shard));
  runtime.run_for(8s);
  CHECK(world.leader() == three);
  CHECK(writes(one, std::nullopt));
  CHECK(writes(two, std::nullopt));
}

TEST_CASE_FIXTURE(three_groups, "A released shard serves again, though the link between the two leaders is cut") {
  move_until_released();
  cut(one, two);
  CHECK(writes(three, 0));
  CHECK(runtime.run_until(runtime.now() + 10s, [&] { return world.shards().map().owners.at(0) == group_id{2}; }));
}

TEST_CASE_FIXTURE(three_groups, "A group stays with the leader that an operator has chosen") {
  runtime.tell(world.node(two).shards()->handle(), transfer_order{group_id{1}, one, three});
  runtime.run_for(20s);
  CHECK(leader_of(1) == three);
  runtime.tell(world.node(one).shards()->handle(), transfer_order{no_group, three, nobody});
  runtime.run_for(20s);
  CHECK(leader_of(1) != three);
  CHECK(leader_of(3) != three);
  CHECK(world.leader() != three);
}

TEST_CASE("Operations take a relay only once the other node's frames have come through it") {
  relay_routes routes{one};
  routes.note_direct(three, {});
  routes.note_senders(three, {one, two, three});
  CHECK(routes.relay_for_frames(two) == three);
  CHECK(routes.relay_for_operations(two) == nobody);
  routes.note_relayed(two, three, {});
  routes.note_senders(two, {two, three});
  CHECK(routes.relay_for_operations(two) == three);
  CHECK(routes.take_changes().rerouted == std::set{two});
  CHECK(routes.better_connected() == std::set{three});
  routes.note_direct(two, {});
  CHECK(routes.relay_for_operations(two) == three);
  routes.note_senders(two, {one, two, three});
  CHECK(routes.relay_for_operations(two) == nobody);
  CHECK(routes.better_connected().empty());
  routes.tick(instant{2s});
  CHECK(routes.senders() == std::set{one});
  CHECK(routes.relay_for_frames(two) == nobody);
}

TEST_CASE("A relay passes each part of a reply back under the sender's number") {
  relay_table table{three, 100};
  entry_block_builder block;
  block.add(entry_kind::command, "a");
  block.add(entry_kind::command, "b");
  const auto asked = through_relay({{group_id{5}, one, two, {}}, 9, operation::query, block.take()}, three);
  REQUIRE(asked.about.to == three);
  const auto sent = table.pass_on(asked, relay_target(asked));
  CHECK(sent.about.from == three);
  CHECK(sent.about.to == two);
  CHECK(relay_target(sent) == nobody);

  const envelope back{group_id{5}, two, three, {}};
  forward_reply piece{back, answer_piece_number, 0, 0, 1, {}, {}};
  put_numbers(piece.answers, sent.number, 0, 1, 0, 1, 1);
  piece.answers += 'x';
  REQUIRE(table.pass_back(piece));
  CHECK(answer_joiner{}.add(piece.answers).value().number == 9);
  forward_reply last{back, sent.number, 1, 0, 1, "y", {1}};
  auto again = last;
  REQUIRE(table.pass_back(last));
  CHECK(last.number == 9);
  CHECK(last.about.to == one);
  CHECK_FALSE(table.pass_back(again));
}

TEST_CASE("The report of a long script and its kill pass a relay") {
  coordinator_options options;
  options.self = one;
  coordinator leader{options};
  options.self = two;
  coordinator cut_off{options};
  membership roster;
  for (const auto node : {one, two, three})
    roster.members[node] = {};
  node_report of_relay;
  of_relay.senders = {one, two, three};
  const auto greeting = status_exchange{1}.encode(of_relay, {one}).front().bytes;
  static_cast<void>(leader.step(roster, {}));
  static_cast<void>(leader.step(sharding::event::frame_received{three, greeting}, {}));

  const evaluation_report running{group_id{1}, one, term_number{4}, 7, 6s, false, evaluation_phase::running};
  const auto frames = leader.step(running, {}).frames;
  REQUIRE(frames.size() == 1);
  CHECK(frames.front().to == three);
  const auto received = cut_off.step(sharding::event::frame_received{three, frames.front().bytes}, {}).news.evaluation;
  CHECK(received.value().is_of_same(running));
  CHECK(received.value().leader == one);

  const auto asked = through_relay(make_forward(two, kill_evaluation{received.value()}), three);
  const auto sent = relay_table{three, 100}.pass_on(asked, relay_target(asked));
  const auto order = decode_kill_evaluation(sent.about, first_entry(sent.block).content);
  CHECK(order.value().of.is_of_same(running));
  CHECK(order.value().of.leader == one);
}

TEST_CASE("A replica may lead only once it has applied nearly all, however few entries that is") {
  readiness judge;
  peer_state replica;
  const auto step = [&](std::uint64_t applied, std::uint64_t commit) {
    replica.applied = log_index{applied};
    replica.commit = log_index{commit};
    judge.step(replica, {});
    return judge.can_serve();
  };
  CHECK_FALSE(step(0, 0));
  replica.leader_heard_ago = 0ms;
  CHECK_FALSE(step(10, 300));
  CHECK_FALSE(step(299, 300));
  CHECK(judge.is_replaying());
  CHECK(step(300, 300));
  CHECK(step(10'300, 10'400));
  CHECK(judge.should_lead());
  CHECK_FALSE(step(10'500, 10'600));
  CHECK_FALSE(judge.is_replaying());
  replica.sync_pending_for = 300ms;
  CHECK(step(10'600, 10'600));
  CHECK_FALSE(judge.should_lead());
}

TEST_CASE("Handovers that are asked for each second come ever more rarely, and at once after a calm") {
  handover_backoff backoff;
  std::vector<int> begun;
  for (int second = 0; second < 100; ++second)
    if (backoff.try_begin(instant{second * 1s}))
      begun.push_back(second);
  CHECK(begun == std::vector{0, 4, 12, 28, 60, 92});
  CHECK(backoff.try_begin(instant{200s}));
  CHECK(backoff.try_begin(instant{204s}));
}

TEST_CASE_FIXTURE(modelled_move, "A shard that is written faster than it moves is frozen with a short backlog") {
  written = 100 * mib;
  run_until(operation_kind::freeze);
  CHECK(why_cancelled == "");
  CHECK(is_built);
  CHECK(backlog < 2 * mib);
  CHECK(longest_backlog < 128 * mib);
}

TEST_CASE_FIXTURE(modelled_move, "A backlog stays within the room of its node") {
  written = 2 * mib; // Without a limit, this needs no pace, and 40 MiB gather.
  room = 16 * mib;
  run_until(operation_kind::freeze);
  CHECK(why_cancelled == "");
  CHECK(longest_backlog < *room);
}

TEST_CASE_FIXTURE(modelled_move, "Writers that keep no pace neither freeze an unbuilt shard nor fill the memory") {
  keeps_pace = false;
  SUBCASE("the copy never catches up") {
    written = 11 * mib;
    run_until(operation_kind::freeze);
    CHECK(why_cancelled == "");
    CHECK(is_built);
  }
  SUBCASE("the backlog outgrows its bound") {
    written = 100 * mib;
    run_until(operation_kind::freeze);
    CHECK(why_cancelled == "the shard is written much faster than it can be copied");
  }
}

TEST_CASE_FIXTURE(modelled_move, "A long copy outlasts a silent target, but not for ever") {
  target_fails_at = instant{10s};
  SUBCASE("the target returns") {
    target_returns_at = instant{18s};
    run_until(operation_kind::freeze);
    CHECK(why_cancelled == "");
  }
  SUBCASE("it stays away") {
    run_until(operation_kind::freeze);
    CHECK(why_cancelled != "");
    CHECK(now < instant{23s});
  }
}

TEST_CASE("A pace delays only its shard's commands, in their order and not for long") {
  write_pacer pacer{1500ms, mib};
  const auto write = [](shard_id shard, std::uint64_t number, operation what = operation::command) {
    return routed_operation{origin::caller, what, {operation_kind::client, shard}, {0, number}, {}, 0, {}, {}};
  };
  const auto due_at = [&](duration since_start) {
    std::vector<std::uint64_t> numbers;
    for (const auto& each : pacer.take_due(instant{since_start}))
      numbers.push_back(each.tag.sequence);
    return numbers;
  };
  pacer.follow(two, {{4, operation_cost_bytes}}, {});
  CHECK_FALSE(pacer.delays(write(5, 0)));
  CHECK_FALSE(pacer.delays(write(4, 0, operation::query)));
  for (std::uint64_t number = 1; number <= 4; ++number)
    pacer.add(write(4, number), {});
  CHECK(due_at(0ms) == std::vector<std::uint64_t>{1});
  CHECK(pacer.deadline() == instant{1s});
  CHECK(due_at(1000ms) == std::vector<std::uint64_t>{2});
  CHECK(due_at(1500ms) == std::vector<std::uint64_t>{3, 4});
  pacer.add(write(4, 5), instant{1500ms});
  pacer.follow(two, {}, instant{1600ms});
  CHECK(due_at(1600ms) == std::vector<std::uint64_t>{5});
  CHECK_FALSE(pacer.delays(write(4, 6)));
}

TEST_CASE("An arriving view keeps no bytes that its twin has, and all of them if the twin differs") {
  const auto twin = std::make_shared<plain::timed_text>();
  twin->text = "abcdefgh";
  const auto whole = twin->encoded();
  bool is_equal = false;
  SUBCASE("it is equal") {
    is_equal = true;
  }
  SUBCASE("it differs") {
    twin->text = "abcdefgX";
  }
  SUBCASE("it is shorter") {
    twin->text = "abcdefg";
  }
  SUBCASE("it is longer") {
    twin->text = "abcdefghi";
  }
  arriving_view view;
  for (std::size_t at = 0; at < whole.size(); at += 3) {
    if (at == 3)
      view.compare_with(twin);
    view.add(whole.substr(at, 3));
    CHECK(read_all(*view.save()) == whole.substr(0, at + 3));
  }
  CHECK((view.finish() != nullptr) == is_equal);
  CHECK(read_all(*view_of_pieces(view.pieces())) == (is_equal ? "" : whole));
  CHECK(read_all(*view.save()) == whole);
}

TEST_CASE("A lent copy becomes the shard without a build, and changes no snapshot") {
  auto source = plain::first_owner();
  source.write("a");
  const auto lent = std::make_shared<shard_copy>();
  lent->machine = std::make_shared<plain::timed_text>();
  lent->state = lent->machine->build(*source.shard().machine()->save());
  const auto twin = lent->machine;
  shard_surroundings around{std::make_shared<plain::timed_texts>()};
  around.build = [](const shard_build&) { FAIL("the copy is built"); };
  around.borrowed = std::make_shared<lent_copies>();
  as_part(0, {2, lent}, around.borrowed)->take_place();
  plain::group target;
  target.machine = std::make_shared<host>(host::parts{1, around});
  plain::group other_replica;
  CHECK(plain::move_shard(source, target, 2, [&](plain::group& at, operation_kind kind, const move_step& asked) {
    CHECK(read_all(*target.machine->save()) == read_all(*other_replica.machine->save()));
    if (&at == &target)
      other_replica.step(kind, asked);
    return true;
  }));
  CHECK(target.shard().machine() == twin);
  CHECK(target.text() == "a");
}

TEST_CASE("A replica that cannot reproduce a move's hash stops, or takes the shard if it checks no hashes") {
  auto source = plain::first_owner();
  source.write("a");
  plain::group target;
  plain::group checking;
  plain::group trusting;
  trusting.machine = std::make_shared<host>(
      host::parts{1, {.factory = std::make_shared<plain::timed_texts>(), .checks_hashes = false}});
  CHECK(plain::move_shard(source, target, 2, [&](plain::group& at, operation_kind kind, move_step asked) {
    if (&at == &source)
      return true;
    ++asked.hash; // As another program has logged it.
    trusting.step(kind, asked);
    if (kind == operation_kind::activate)
      CHECK_THROWS_WITH(checking.step(kind, asked), doctest::Contains("copy of shard 0 differs"));
    else
      checking.step(kind, asked);
    return true;
  }));
  trusting.write("b");
  CHECK(trusting.text() == "ab");
}

TEST_CASE("A repair activates a copy whose hash a replica cannot reproduce, unless that replica checks hashes") {
  for (const bool checks_hashes : {false, true}) {
    auto source = plain::first_owner();
    source.write("a");
    plain::group target;
    target.machine = std::make_shared<host>(
        host::parts{1, {.factory = std::make_shared<plain::timed_texts>(), .checks_hashes = checks_hashes}});
    plain::move_shard(source, target, 2, [](plain::group&, operation_kind kind, const move_step&) {
      return kind != operation_kind::seal;
    });
    const auto activate = [&](std::uint64_t count) {
      target.step(operation_kind::activate, {.move = 3, .epoch = first_epoch_of(3), .count = count});
      return target.shard().is_owned();
    };
    CHECK_FALSE(activate(1)); // No replica has sealed it.
    target.step(operation_kind::seal, {.move = 2, .count = 1, .hash = source.shard().report().hash + 1});
    CHECK_FALSE(activate(2)); // The repair has chosen another copy.
    if (checks_hashes)
      CHECK_THROWS_WITH(activate(1), doctest::Contains("copy of shard 0 differs"));
    else
      CHECK((activate(1) && target.text() == "a"));
  }
}

TEST_CASE("A move needs room only at the nodes that lack its shard, beside the earlier moves") {
  router_options options;
  options.shards = 2;
  router routes{options};
  cluster_picture picture{one, 2, routes};
  shard_map map;
  map.groups[group_id{1}].members = {{one}, {two}};
  map.groups[group_id{2}].members = {{two}, {three}};
  const shard_move move{5, group_id{1}, group_id{2}};
  const auto why_with = [&](peer_id node, std::uint64_t room) {
    node_report report;
    report.sizes[group_id{1}][0].bytes = 100 * mib;
    report.sizes[group_id{1}][1].bytes = 10 * mib;
    report.budget = room;
    picture.receive(node, report, {});
    return picture.why_no_memory(map, 0, move);
  };
  CHECK(why_with(two, 0) == "");
  CHECK(why_with(three, 150 * mib).starts_with("node 3 needs 169 MiB"));
  CHECK(why_with(three, 170 * mib) == "");
  map.moves[1] = {4, group_id{1}, group_id{2}};
  CHECK(why_with(three, 170 * mib).starts_with("node 3 needs 179 MiB"));
}

TEST_CASE("A move sends nothing for which its target has not reserved memory") {
  modelled_move move;
  SUBCASE("it waits, and then goes on") {
    move.driver.set_reserved(0);
    move.run_until(operation_kind::read_part);
    move.follow(move.driver.step(mover::answered{move.answer_to(move.next.value())}, move.now));
    CHECK_FALSE(move.next.has_value());
    move.driver.set_reserved(190 * mib);
    move.run_until(operation_kind::freeze);
    CHECK(move.why_cancelled == "");
  }
  SUBCASE("it is cancelled if the shard outgrows the reservation") {
    move.driver.set_reserved(200 * mib);
    move.grown = 100 * mib;
    move.run_until(operation_kind::freeze);
    CHECK(move.why_cancelled.find("cannot reserve memory") != std::string::npos);
    CHECK(move.parts == 201);
  }
}

TEST_CASE("A move reports the size that it awaits, even if the shard has shrunk since") {
  router_options options;
  options.shards = 1;
  router routes{options};
  cluster_picture picture{one, 1, routes};
  shard_map map;
  map.groups[group_id{1}].members = {{one}};
  map.groups[group_id{2}].members = {{two}};
  map.configuration.wanted = {group_id{2}};
  map.moves[0] = {1, group_id{1}, group_id{2}};
  node_report target;
  target.budget = 1000 * mib;
  picture.receive(two, target, {});
  const move_driver::facts known{map, picture, std::nullopt};
  move_driver driver{{}, 6};
  modelled_move groups;
  auto out = driver.step(move_driver::role{group_id{1}, true}, known, {});
  const auto answer = [&] {
    REQUIRE(out.requests.size() == 1);
    const auto bytes = groups.answer_to(out.requests[0].second);
    out = driver.step(move_driver::answered{out.requests[0].first, bytes}, known, {});
  };
  const auto reported_bytes = [&] {
    node_report own;
    own.sizes[group_id{1}][0].bytes = mib;
    driver.report(own, {});
    picture.receive(one, own, {});
    return picture.sizes().at(0).bytes;
  };
  answer();
  CHECK(reported_bytes() == mib);
  static_cast<void>(picture.take_change());
  answer();
  CHECK(out.needs_report);
  CHECK(reported_bytes() == 200 * mib);
  CHECK(picture.take_change());
  target.reserved[1] = 200 * mib;
  picture.receive(two, target, {});
  out = driver.step(move_driver::tick{}, known, driver.deadline());
  answer();
  CHECK((out.requests.at(0).second.kind == operation_kind::add_part));
  CHECK(reported_bytes() == mib);
}

TEST_CASE("A move needs the reservations of the limited nodes that get a copy") {
  router routes{router_options{}};
  cluster_picture picture{one, 2, routes};
  shard_map map;
  map.groups[group_id{1}].members = {{one}, {two}};
  map.groups[group_id{2}].members = {{two}, {three}};
  const auto mibs_after = [&](peer_id node, std::optional<std::uint64_t> room, std::uint64_t move) {
    node_report own;
    own.budget = room;
    own.reserved[move] = 50 * mib;
    const auto sent = status_exchange{1}.encode(own, {one}).front();
    picture.receive(node, status_exchange{1}.decode(node, sent.bytes).report.value(), {});
    return picture.reserved_for(map, {5, group_id{1}, group_id{2}}).value_or(999 * mib) / mib;
  };
  CHECK(mibs_after(two, mib, 4) == 999);
  CHECK(mibs_after(three, std::nullopt, 4) == 999);
  CHECK(mibs_after(three, mib, 4) == 0);
  CHECK(mibs_after(three, mib, 5) == 50);
}

TEST_CASE("A plan counts on what a cache would evict") {
  router routes{router_options{}};
  cluster_picture picture{one, 2, routes};
  node_report own;
  own.budget = 5 * mib;
  own.evictable = 90 * mib;
  const auto sent = status_exchange{1}.encode(own, {one}).front();
  picture.receive(two, status_exchange{1}.decode(two, sent.bytes).report.value(), {});
  membership roster;
  roster.members[two] = {};
  CHECK(picture.facts({}, roster).nodes.at(two).budget == 95 * mib);
}

TEST_CASE("A report carries paces and the last cancellation, also through a relay") {
  node_report own;
  own.paces = {{4, 1000}};
  own.last_cancelled = cancelled_move{4, {9, group_id{1}, group_id{2}}, "the target is silent", 3};
  const auto wrapped = status_exchange::wrap(one, status_exchange{1}.encode(own, {two}).front(), three);
  const auto inner = status_exchange::unwrap(wrapped.bytes).value();
  CHECK(wrapped.to == three);
  CHECK(inner.receiver == two);
  const auto report = status_exchange{1}.decode(inner.origin, inner.bytes).report.value();
  CHECK(report.paces == own.paces);
  CHECK(report.last_cancelled.value().move == own.last_cancelled->move);
  CHECK(report.last_cancelled.value().why == "the target is silent");
}

} // namespace troupe::sharding::moves_test
