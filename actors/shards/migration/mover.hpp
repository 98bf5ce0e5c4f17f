/// \file
/// Drives one move of a shard. It runs at the source's leader; for a shard's first move, at the target's.
/// After `release` it also runs at the source's other replicas.
#pragma once

#include "actors/shards/group/operations.hpp"
#include "actors/shards/routing/pace.hpp"
#include "troupe/raft_messages.hpp"

#include <utility>

namespace troupe::sharding {

struct move_limits {
  /// The shard is frozen once fewer recorded bytes are left to replay.
  std::uint64_t short_backlog_bytes = std::uint64_t{256} << 10;
  /// Above this backlog, the shard's writers are slowed even while the view is copied.
  std::uint64_t long_backlog_bytes = std::uint64_t{16} << 20;
  /// A move is cancelled if its target is silent for so long. Until the freeze, the time spent on the copy is added.
  duration timeout = std::chrono::seconds{2};
  /// A move is also cancelled if its backlog exceeds the moved bytes by this much.
  std::uint64_t most_backlog_bytes = std::uint64_t{256} << 20;
};

/// Has one request under way at a time. Every step may be repeated, or come late.
///
/// The source's `release` decides a move. For example, the source's leader crashes, and a new mover takes over.
/// If the shard is only frozen, that mover cancels the move. If it is released, the mover activates it at the target.
class mover {
public:
  struct request {
    group_id group; ///< `no_group`: the content is a command for the controller.
    operation what = operation::command;
    operation_kind kind = operation_kind::receipt;
    std::string content;
  };
  struct output {
    std::optional<request> next; ///< An answer to an earlier request must not be delivered any more.
    std::string log;             ///< A line for the node's log, if not empty.
    std::string why_cancelled;   ///< Empty unless this step cancels the move.
  };

  struct answered {
    std::string_view answer;
  };
  struct refused {};
  struct tick {};
  /// Cancels the move, unless the shard is released already.
  struct called_off {
    std::string_view why;
    duration pause = {}; ///< Before the move is closed, and so tried again.
  };
  /// This node's replica of the source has applied `release`. The mover goes on from there after the `pause`.
  struct released {
    epoch_number epoch = 0;
    duration pause = {};
  };

  /// `attempt` must differ from that of every other mover of this move. It begins at its first `tick`.
  mover(shard_id shard, const shard_move& move, std::uint64_t attempt, const move_limits& limits);

  [[nodiscard]] output step(const auto& event, instant now) {
    now_ = now;
    handle(event);
    return std::exchange(out_, {});
  }

  /// Sets this node's free memory, which bounds the backlog. Nothing: the node has no limit.
  void set_free_memory(std::optional<std::uint64_t> budget) { budget_ = budget; }
  /// Sets the shard size that the target's new nodes have reserved memory for. Nothing: they need no reservation.
  void set_reserved(std::optional<std::uint64_t> bytes) { reserved_ = bytes; }

  [[nodiscard]] const shard_move& move() const { return move_; }
  [[nodiscard]] bool is_under_way() const { return stage_ < stage::closing; }
  /// Returns the bytes of commands that each node may send to the shard per second; 0 for any number.
  [[nodiscard]] std::uint64_t pace() const { return progress_ && stage_ < stage::releasing ? progress_->pace() : 0; }
  /// Returns the size of the shard for which the next part awaits a reservation; 0 if it awaits none.
  [[nodiscard]] std::uint64_t awaited_bytes() const { return stage_ == stage::reading ? awaited_bytes_ : 0; }
  /// Returns when a `tick` is due.
  [[nodiscard]] instant deadline() const { return due_; }

private:
  enum class stage : std::uint8_t {
    exporting,
    reading,
    adding,
    awaiting_build,
    freezing,
    sealing,
    releasing,
    cancelling,
    activating,
    closing,
    done,
  };

  void handle(answered reply);
  void handle(refused);
  void handle(tick);
  void handle(called_off order);
  void handle(released news);

  void receive_from_source(const move_report& report);
  void receive_part(const move_report& report);
  void await_reservation();
  void receive_from_target(const move_report& report);
  void go_on_copying();
  void cancel(std::string_view why);
  void close(bool has_moved);
  void enter(stage next, const move_step& step = {});
  void enter_after(stage next, duration pause);
  [[nodiscard]] bool is_copying_to_target() const;
  [[nodiscard]] instant gives_up_at();

  shard_id shard_;
  shard_move move_;
  std::uint64_t attempt_;
  move_limits limits_;
  stage stage_;
  bool is_waiting_ = false; ///< An answer is awaited. Otherwise the stage's request is sent at `due_`.
  instant due_{};
  std::uint64_t part_ = 0;
  part_kind last_part_ = part_kind::missing;
  std::uint64_t backlog_bytes_ = 0;
  std::uint64_t last_part_bytes_ = 0;
  std::uint64_t awaited_bytes_ = 0;
  std::optional<std::uint64_t> budget_;
  std::optional<std::uint64_t> reserved_;
  std::optional<instant> unreserved_since_; ///< Set while the next part waits for a reservation.
  std::optional<pace_control> progress_;    ///< From `began_` on.
  instant began_{};
  std::optional<instant> silent_since_; ///< When the first request went that the target has not answered.
  std::optional<instant> frozen_at_;
  bool is_drained_ = false; ///< The last part was read after the freeze, and left nothing.
  move_step frozen_;        ///< The epoch, count and hash of the frozen shard.
  bool has_moved_ = false;
  /// The controller opens the next move at once, and that may fail for the same reason.
  duration pause_after_cancel_ = std::chrono::milliseconds{200};
  instant now_{};
  output out_;
};

} // namespace troupe::sharding
