/// \file
/// Drives one move from a given-up group. It runs at the survivor; without one, at the target's leader.
#pragma once

#include "actors/shards/map/repair_entries.hpp"
#include "actors/shards/migration/mover.hpp"
#include "troupe/raft_messages.hpp"

#include <utility>

namespace troupe::sharding {

/// The source has no log that could decide the move, so the target decides it with `activate`.
/// The target keeps a shard that it serves, and a sealed copy that is as new as the survivor's.
/// One request is under way at a time, and a refused one is repeated.
class salvager {
public:
  using request = mover::request; ///< `read_remains` goes to this node's own replica.
  struct output {
    std::optional<request> next;
    std::string log; ///< A line for the node's log, if not empty.
  };

  struct answered {
    std::string_view answer;
  };
  struct refused {};
  struct tick {};

  /// `map` must have an open move of the shard from a given-up group. It begins at its first `tick`.
  salvager(shard_id shard, const shard_map& map, bool is_survivor);

  [[nodiscard]] output step(const auto& event, instant now) {
    now_ = now;
    handle(event);
    return std::exchange(out_, {});
  }

  [[nodiscard]] const shard_move& move() const { return move_; }
  /// Returns when a `tick` is due.
  [[nodiscard]] instant deadline() const { return due_; }

private:
  enum class stage : std::uint8_t { probing, reading, adding, awaiting_build, sealing, activating, closing };

  void handle(answered reply);
  void handle(refused);
  void handle(tick);

  void receive_from_target(const move_report& report);
  void receive_probe(const move_report& report);
  void receive_part(const move_report& report);
  void finish();
  void fail(std::string_view why);
  void close(salvage_end how);
  void enter(stage next, operation_kind kind, move_step step = {});
  void send();

  shard_id shard_;
  shard_move move_;
  bool is_survivor_;
  bool is_last_source_;
  bool is_noted_empty_;
  stage stage_ = stage::probing;
  request request_; ///< Of the stage.
  instant due_{};
  std::uint64_t part_ = 0;
  move_report read_;                  ///< The survivor's last answer, without its bytes.
  std::optional<move_report> sealed_; ///< The target's record of its sealed copy.
  instant now_{};
  output out_;
};

} // namespace troupe::sharding
