/// \file
/// The two ends of a shard on its way. Neither is replicated state.
#pragma once

#include "actors/shards/operations.hpp"
#include "troupe/shards.hpp"

#include <atomic>
#include <deque>
#include <mutex>

namespace troupe::sharding {

/// At the source's replica whose mover exports: the view, and the commands since, cut into parts.
///
/// The view's end holds the shard's count and time. A command is its time and its content (messages/numbers.hpp).
/// A level above 2 travels like a command, with the time -1 and the level as its content.
class shard_export {
public:
  shard_export(std::shared_ptr<state_machine> machine, std::uint64_t count, std::int64_t time, std::size_t part_bytes);

  /// A part ends once its commands `took` 20 ms here, because the target's other shards wait while it replays one.
  void record(std::int64_t time, std::string_view content, duration took);
  /// The level holds for the commands that are recorded later.
  void record_level(feature_level level);
  /// Fills in the part `number`, which is the last one again or the next. Any other is missing.
  void read(std::uint64_t number, move_report& out);

private:
  void make_next_part();

  std::shared_ptr<state_machine> machine_; ///< Its view may refer to it.
  std::unique_ptr<state_view> view_;       ///< Null once it has ended.
  std::string chunk_;
  std::size_t chunk_at_ = 0;
  std::string view_end_;
  std::size_t part_bytes_;
  std::deque<std::string> recorded_; ///< Each but the last counts as `part_bytes_`.
  duration last_part_took_{};
  std::uint64_t parts_ = 0;
  part_kind kind_ = part_kind::missing; ///< Of the last part.
  std::string part_;
};

/// At each replica of the target: makes a state machine of a whole view.
///
/// Another thread builds, so that the group serves meanwhile. An applier that needs the result sooner must wait within
/// `apply`, where it has no mailbox. So `mutex_` guards all members. Its holder takes no other lock of Troupe's, and
/// waits for no actor. `is_built_` only saves a query that wait.
class shard_build {
public:
  shard_build(std::shared_ptr<shard_factory> factory, shard_id shard, std::vector<shared_bytes> view);

  /// Builds, unless that is done. Any thread may call it. Throws what the state machine throws.
  void run();
  [[nodiscard]] bool is_built() const { return is_built_; }
  /// Runs, and returns the machine. The applier calls it, once.
  [[nodiscard]] std::shared_ptr<state_machine> take();

private:
  std::mutex mutex_;
  std::atomic<bool> is_built_ = false;
  std::shared_ptr<shard_factory> factory_;
  shard_id shard_;
  std::vector<shared_bytes> view_;
  std::shared_ptr<state_machine> machine_;
  std::unique_ptr<built_state> built_;
};

} // namespace troupe::sharding
