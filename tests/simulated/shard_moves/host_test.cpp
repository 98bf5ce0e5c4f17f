// Two hosts and a mover, without actors: a shard's feature level, and a copy that another thread builds.
#include "actors/applier/applier_core.hpp"
#include "actors/shards/group/host.hpp"
#include "actors/shards/migration/mover.hpp"
#include "actors/shards/routing/router.hpp"
#include "messages/single_entry.hpp"
#include "messages/unfinished_query.hpp"

#include <doctest/doctest.h>

#include <functional>
#include <stdexcept>

namespace troupe::sharding::host_test {

namespace {

/// Appends each command and its level to its state, and answers with that.
struct diary final : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    answers.add(text += std::string{commands.front().content} + std::to_string(commands.front().level));
    return 1;
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.add(text); }
  std::unique_ptr<state_view> save() override {
    struct broken_view final : state_view {
      std::string next_chunk() override { throw std::range_error{"a broken view"}; }
    };
    return text.starts_with("break") ? std::make_unique<broken_view>() : view_of(text);
  }
  void load(chunk_source& chunks) override { text = read_all(chunks); }
  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override { return crc32c(text); }
  std::unique_ptr<state_machine> fork() override { return std::make_unique<diary>(*this); }
  evaluation evaluate(const command& request, const evaluation_limits& /*limits*/) override {
    return {"@" + std::to_string(request.level)};
  }

  std::string text;
};

struct diaries final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id /*shard*/) override {
    ++made;
    return std::make_shared<diary>();
  }
  int made = 0;
};

/// The leader of a group with one shard. Its parts have three bytes, so that they cut every record.
struct group {
  std::string entry(const operation_header& header, std::string_view content) {
    std::string bytes;
    put_entry_header(bytes, header, {peer_id{1}, 1, log.size() + 1, log.size() + 1});
    return bytes += content;
  }
  std::string send(const operation_header& header, std::string_view content, operation what = operation::command) {
    answer_list answers;
    if (what == operation::query) {
      std::string query;
      put_query_header(query, header);
      machine.query(query += content, answers);
    } else {
      log.push_back(entry(header, content));
      const command one{log_index{log.size()}, {}, 0, log.back()};
      static_cast<void>(machine.apply({&one, 1}, answers));
    }
    return answers.bytes.substr(1);
  }
  std::string write(std::string_view content, feature_level level) {
    return send({operation_kind::client, 0, shard().served_epoch(), level}, content);
  }
  [[nodiscard]] const hosted_shard& shard() const { return machine.shards().front(); }
  [[nodiscard]] std::string snapshot() { return read_all(*machine.save()); }
  void restart() {
    const auto hash = machine.state_hash();
    machine.load(*view_of(snapshot()));
    CHECK(machine.state_hash() == hash);
  }

  host machine{{1, {std::make_shared<diaries>(), 3}, peer_id{1}, 1}};
  std::vector<std::string> log;
};

/// The shard begins in group 1.
struct two_groups {
  two_groups() { move(no_group, group_id{1}); }

  /// Calls `before` ahead of each step.
  void move(group_id from, group_id to, const std::function<void(operation_kind)>& before = {}) {
    shard_move order;
    order.number = ++moves;
    order.from = from;
    order.to = to;
    mover driver{0, order, moves, {}};
    for (auto next = driver.step(mover::tick{}, {}).next; next.value().group != no_group;) {
      if (before)
        before(next->kind);
      const auto answer = (next->group == group_id{1} ? first : second).send({next->kind}, next->content, next->what);
      next = driver.step(mover::answered{answer}, {}).next;
    }
  }

  group first;
  group second;
  std::uint64_t moves = 0;
};

/// Another replica of a group. Its builds wait in `orders`.
struct follower {
  void step(auto event) {
    auto out = core.step(std::move(event), {});
    for (; out.failure.empty() && core.has_work(); out = core.step(work_on{}, {})) {
    }
    REQUIRE(out.failure == "");
  }
  void apply(std::span<const std::string> entries) {
    entry_block_builder block;
    for (const auto& each : entries)
      block.add(entry_kind::command, each);
    step(apply_entries{{entry_batch::stamp(block.take(), term_number{1}, log_index{applied + 1}, 0)}, {}});
    applied += entries.size();
  }
  void deliver(std::size_t order) {
    step(state_built{.state = orders.at(order).run(), .trouble = {}, .is_part = true});
  }
  [[nodiscard]] move_phase phase() const { return machine->shards().front().report().phase; }

  std::vector<shard_build> orders;
  std::shared_ptr<diaries> factory = std::make_shared<diaries>();
  std::shared_ptr<host> machine = std::make_shared<host>(
      host::parts{1, {factory, 3, [this](shard_build order) { orders.push_back(std::move(order)); }}});
  applier_core core{peer_id{2}, group_id{2}, machine, 10, 2};
  std::uint64_t applied = 0;
};

} // namespace

TEST_CASE("A router sends each command with the highest level that its node has reached") {
  router routes{{1, {peer_id{1}, 1}, 0, {1000, 1000, std::chrono::seconds{1}}, 1000, 10'000}};
  routes.set_epoch(0, group_id{1}, 1);
  for (const feature_level level : {1, 3, 2}) {
    routes.set_level(level);
    routes.submit(routed_operation{origin::caller, operation::command, {}, {}, {}, 0, {}, instant::max()});
  }
  routes.set_leader(group_id{1}, peer_id{1});
  routes.flush({});
  std::vector<feature_level> levels;
  for (const auto entry : entry_batch::stamp(routes.take_output().sends.at(0).block, term_number{1}, log_index{1}, 0)) {
    number_reader in{entry.content};
    levels.push_back(take_header(in).level);
  }
  CHECK(levels == std::vector<feature_level>{2, 3, 3});
}

TEST_CASE_FIXTURE(two_groups, "A shard's level rises with a command, and never falls") {
  CHECK(first.write("a", 2) == "a2");
  first.send({operation_kind::client, 0, 7, 3}, "of another epoch");
  const auto request = first.entry({operation_kind::client, 0, 1, 3}, "request");
  CHECK(first.machine.fork()->evaluate({{}, {}, 0, request}, {{}, 100}).content.ends_with("@3"));
  CHECK(first.write("b", 2) == "a2b2");
  CHECK(first.write("c", 3) == "a2b2c3");
  const auto late = first.entry({operation_kind::client, 0, 1, 2}, "request");
  CHECK(first.machine.fork()->evaluate({{}, {}, 0, late}, {{}, 100}).content.ends_with("@3"));
  first.restart();
  CHECK(first.write("d", 2) == "a2b2c3d3");
  CHECK_THROWS_WITH(first.write("e", highest_feature_level + 1), doctest::Contains("Run a newer release"));
}

TEST_CASE_FIXTURE(two_groups, "A shard's level moves with it, also through snapshots of the target") {
  first.write("a", 2);
  std::string written = "a2";
  SUBCASE("it rose before the move") {
    written = first.write("b", 3);
  }
  bool writes_meanwhile = false;
  SUBCASE("it rises during the move") {
    writes_meanwhile = true;
    written = "a2b2c3d3";
  }
  move(group_id{1}, group_id{2}, [&](operation_kind next) {
    second.restart();
    if (next == operation_kind::add_part && std::exchange(writes_meanwhile, false)) {
      first.write("b", 2);
      first.write("c", 3);
      first.write("d", 2);
    }
  });
  CHECK(second.write("y", 2) == written + "y3");
  move(group_id{2}, group_id{1});
  CHECK(first.write("z", 2) == written + "y3z3");
}

// The same steps printed these with the host of release 0.3.
TEST_CASE_FIXTURE(two_groups, "At level 2, the entries, snapshots and hashes of a move are those of release 0.3") {
  std::string all;
  first.write("a", 2);
  move(group_id{1}, group_id{2}, [&](operation_kind next) {
    if (next == operation_kind::freeze)
      first.write("b", 2);
    all += first.snapshot() + second.snapshot();
    put_numbers(all, *first.machine.state_hash(), *second.machine.state_hash());
  });
  for (const auto* each : {&first, &second})
    for (const auto& entry : each->log)
      all += entry;
  CHECK(all.size() == 1654);
  CHECK(crc32c(all) == 3267289843);
}

TEST_CASE_FIXTURE(two_groups, "A replica whose copy is late waits for it by message, and then agrees with its leader") {
  first.write("a", 2);
  std::size_t before_commands = 0;
  std::string unbuilt;
  move(group_id{1}, group_id{2}, [&](operation_kind next) {
    if (next == operation_kind::read_progress) {
      before_commands = second.log.size();
      unbuilt = second.snapshot();
    }
  });
  second.write("b", 2);

  follower late;
  SUBCASE("it replays the whole log") {
    late.apply(second.log);
  }
  SUBCASE("it begins with a snapshot, and gets the copy of an earlier state first") {
    late.apply(std::span{second.log}.first(before_commands));
    const auto earlier = late.orders.at(0).run();
    late.machine->load(*view_of(unbuilt));
    late.apply(std::span{second.log}.subspan(before_commands));
    late.step(state_built{.state = earlier, .trouble = {}, .is_part = true});
  }
  CHECK(late.phase() == move_phase::building);
  CHECK_FALSE(late.core.has_work());
  const auto made = late.factory->made;
  late.deliver(late.orders.size() - 1);
  CHECK(late.phase() == move_phase::activated);
  CHECK(late.factory->made == made + 1);
  CHECK(late.machine->state_hash() == second.machine.state_hash());
}

TEST_CASE_FIXTURE(two_groups,
                  "A replica goes on while its copy is built, and does not wait for one that is discarded") {
  std::string step;
  put_step(step, {.move = 2, .kind = part_kind::view_end});
  second.send({operation_kind::add_part}, step);
  second.send({operation_kind::discard}, step);
  follower late;
  late.apply(second.log);
  CHECK(late.phase() == move_phase::discarded);
  CHECK(late.orders.at(0).into.expired());
  late.deliver(0);
  CHECK(late.machine->state_hash() == second.machine.state_hash());
}

TEST_CASE_FIXTURE(two_groups, "An export whose view throws ends its node, because a retry would skip a chunk") {
  first.write("break", 2);
  std::string query;
  put_query_header(query, {operation_kind::read_remains});
  put_step(query, {.move = 2});
  query_workload<awaiting> queries{single_entry(entry_kind::command, query), {}};
  CHECK_THROWS_AS(static_cast<void>(queries.advance(first.machine)), unfinished_query);
}

} // namespace troupe::sharding::host_test
