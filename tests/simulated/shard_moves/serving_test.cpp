// A shard serves rightly behind a wrong clock, and behind a move that its new leader has not applied.
#include "actors/applier/applier_core.hpp"
#include "actors/shards/coordinator.hpp"
#include "messages/single_entry.hpp"
#include "tests/simulated/shard_moves/plain_group.hpp"

#include <doctest/doctest.h>

namespace troupe::sharding::serving_test {

namespace {

constexpr std::int64_t right_time = 1'000'000'000;
constexpr std::int64_t day = 86'400'000'000;

plain::group a_day_ahead(feature_level level = highest_feature_level) {
  auto ahead = plain::first_owner();
  ahead.log_time = right_time + day;
  ahead.write("a", level);
  return ahead;
}

/// Returns how many entries it took.
int set_back(plain::group& ahead) {
  int entries = 0;
  for (; ahead.machine->time_offset() != day && entries < 9; ++entries)
    ahead.machine->set_time_back({{}, {}, ahead.log_time, {}}, day);
  return entries;
}

} // namespace

TEST_CASE("A group sets back the time of its shards from level 3 on, and its snapshot keeps that") {
  CHECK_FALSE(a_day_ahead(2).machine->time_offset().has_value());
  auto ahead = a_day_ahead(3);
  CHECK(set_back(ahead) == 2);
  auto other = ahead.replica();
  CHECK(other.machine->state_hash() == ahead.machine->state_hash());
  other.log_time += 5;
  CHECK(other.write("b") == std::to_string(right_time + 5));
}

TEST_CASE("A shard gets the right time in its next group, whenever its first group sets the time back") {
  for (const auto ahead_of : {operation_kind::begin_export, operation_kind::freeze, operation_kind::seal,
                              operation_kind::receipt /* never */}) {
    CAPTURE(static_cast<int>(ahead_of));
    auto source = a_day_ahead();
    plain::group target;
    target.log_time = right_time;
    REQUIRE(plain::move_shard(source, target, 2, [&](plain::group& /*at*/, operation_kind kind, const move_step&) {
      if (kind == ahead_of)
        set_back(source);
      source.write("b");
      return true;
    }));
    target.log_time += 5;
    CHECK(target.write("c") == std::to_string(right_time + 5));
  }
}

TEST_CASE("A shard that has moved with a wrong time at level 2 gets the right one at level 3") {
  auto source = a_day_ahead(2);
  plain::group target;
  target.log_time = right_time;
  REQUIRE(plain::move_shard(source, target, 2));
  CHECK(target.write("b", 2) == std::to_string(right_time + day));
  CHECK(target.write("c", 3) == std::to_string(right_time));
}

TEST_CASE("A group that is ahead at level 2 sets its time back at level 3, before any client's command") {
  coordinator_options options;
  options.self = peer_id{2};
  options.shards.shards = 1;
  coordinator core{options};
  const group_id id{1};
  holdings held;
  held.served[0] = 1;
  static_cast<void>(core.step(sharding::event::role_changed{id, term_number{1}}, {}));
  static_cast<void>(core.step(sharding::event::holdings_applied{id, held}, {}));
  const auto sends_at = [&](feature_level level, std::int64_t time_ahead) {
    peer_state replica;
    replica.time_ahead = time_ahead;
    static_cast<void>(core.step(level_state{level}, {}));
    static_cast<void>(core.step(sharding::event::replica_described{id, replica}, {}));
    return core.step(sharding::event::flush{}, {}).sends;
  };
  CHECK(sends_at(2, day).empty());
  CHECK(sends_at(3, 0).empty());
  const auto sends = sends_at(3, day);
  REQUIRE(sends.size() == 1);

  auto ahead = a_day_ahead(2);
  const command receipt{log_index{3}, {}, ahead.log_time, first_entry(sends.front().block).content};
  answer_list answers;
  static_cast<void>(ahead.machine->apply({&receipt, 1}, answers));
  REQUIRE(ahead.machine->time_offset().has_value());
  set_back(ahead);
  CHECK(ahead.write("b") == std::to_string(right_time));
}

TEST_CASE("A shard that was frozen while the time was set back follows when its move is cancelled") {
  auto ahead = a_day_ahead(3);
  ahead.step(operation_kind::begin_export, {2, 2});
  ahead.step(operation_kind::freeze, {2});
  set_back(ahead);
  ahead.step(operation_kind::cancel, {2});
  CHECK(ahead.write("b") == std::to_string(right_time));
}

TEST_CASE("I42: A request waits until its leader has applied the activation of its shard") {
  plain::group target;
  applier_core core{peer_id{1}, group_id{1}, target.machine, 10, 2};
  entries_evaluated result;
  const auto step = [&](auto event) {
    for (auto out = core.step(std::move(event), {});; out = core.step(work_on{}, {})) {
      REQUIRE(out.failure.empty());
      for (const auto& each : out.to_peer)
        if (const auto* evaluated = std::get_if<entries_evaluated>(&each))
          result = *evaluated;
      if (!core.has_work())
        return;
    }
  };
  std::string content;
  put_step(content, {.move = 1, .epoch = 1});
  const auto activation =
      entry_batch::stamp(single_entry(entry_kind::command, target.entry({operation_kind::activate}, content)),
                         term_number{1}, log_index{1}, 0);
  const auto request = single_entry(entry_kind::command, target.entry({operation_kind::client, 0, 1}, "?"));
  const log_position next{term_number{2}, log_index{2}};
  step(evaluate_entries{1, {activation}, request, next, 0, std::chrono::seconds{1}, 10'000, false, 1000});
  CHECK(result.is_early);
  CHECK(result.block.count == 0);
  step(apply_entries{{activation}, {}});
  step(evaluate_entries{2, {}, request, next, 0, std::chrono::seconds{1}, 10'000, false, 1000});
  REQUIRE(result.block.count == 1);
  CHECK(first_entry(result.block).content.ends_with('!'));
}

} // namespace troupe::sharding::serving_test
