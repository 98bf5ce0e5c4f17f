/// \file
/// The sending and the receiving end of a moving shard. Neither is replicated state.
#pragma once

#include "actors/shards/group/operations.hpp"
#include "messages/features.hpp"
#include "messages/memory_account.hpp"
#include "messages/program_version.hpp"
#include "troupe/shards.hpp"

#include <deque>
#include <map>

namespace troupe::sharding {

/// At the source's replica whose mover exports: the view, and the commands since, cut into parts.
///
/// The view's end holds the shard's count and time. The host may append memory limits.
/// A command is its time and its content (messages/numbers.hpp).
/// A level above 2 travels like a command, with the time -1 and the content of a `level` entry.
/// Above program version 1, the view's end also has it, because the copy is built by that version.
/// So does a call of `hosted_shard::set_time_back`, with the time -2 and its argument.
class shard_export {
public:
  static constexpr std::int64_t set_back_tag = -2;

  shard_export(std::shared_ptr<state_machine> machine, std::uint64_t count, std::int64_t time, std::size_t part_bytes,
               versioned_level level = feature::shards);

  /// A part ends once its commands `took` 20 ms here, because the target's other shards wait while it replays one.
  void record(std::int64_t time, std::string_view content, duration took);
  /// Likewise for a group with memory limits. The record's time is `with_account`, and its content is
  /// `time | group | account | command`.
  void record(std::int64_t time, std::string_view content, const memory_account& account, duration took);
  static constexpr std::int64_t with_account = -3;
  /// The level holds for the commands that are recorded later.
  void record_level(versioned_level level);
  void record_set_back(std::int64_t time);
  /// Fills in the part `number`, which is the last one again or the next. Any other is missing.
  void read(std::uint64_t number, move_report& out);

private:
  struct recorded_part {
    std::string bytes;
    std::uint64_t shard_bytes = 0; ///< See `move_report`.
  };

  void make_next_part();
  void fill_from_view();

  std::shared_ptr<state_machine> machine_; ///< Its view may refer to it.
  std::unique_ptr<state_view> view_;       ///< Null once it has ended.
  std::string chunk_;
  std::size_t chunk_at_ = 0;
  std::string view_end_; ///< Empty once it is sent.
  std::size_t part_bytes_;
  std::deque<recorded_part> recorded_; ///< Each but the last counts as `part_bytes_`.
  duration last_part_took_{};
  std::uint64_t parts_ = 0;
  part_kind kind_ = part_kind::missing; ///< Of the last part.
  std::string part_;
  std::uint64_t shard_bytes_ = 0; ///< With the last part.
};

/// A shard's state machine at the target. `state` has not taken its place yet, unless it is null.
struct shard_copy {
  std::shared_ptr<state_machine> machine;
  std::unique_ptr<built_state> state;
};

/// A copy that shares the memory of the source's replica at this node. See `arriving_view`.
/// The keeper owns it while the move is open, and never reads it. Only the target's applier follows the pointer.
struct lent_copy {
  std::uint64_t move = 0;
  std::weak_ptr<shard_copy> copy;
};
using lent_copies = std::map<shard_id, lent_copy>;

/// Returns a part for the target's applier, whose `take_place` adds the copy to `into`.
[[nodiscard]] std::shared_ptr<built_state> as_part(shard_id shard, lent_copy lent, std::shared_ptr<lent_copies> into);

/// An order to make a copy of a whole view. It goes to another thread, so that the group serves meanwhile.
struct shard_build {
  std::shared_ptr<shard_factory> factory;
  shard_id shard = 0;
  std::vector<shared_bytes> view;
  std::weak_ptr<shard_copy> into; ///< Expires when the replica drops the shard. Only the applier follows it.
  program_version version = 1;    ///< Of the view.

  /// Builds the copy. The result's `take_place` moves it to `into`. Throws what the state machine throws.
  [[nodiscard]] std::shared_ptr<built_state> run() const;
};

/// The part that ends a view. Above program version 1, the number -1 and the level follow the time.
/// The source's host may append memory limits, which never begin with -1.
struct end_of_view {
  std::uint64_t count = 0;
  std::int64_t time = 0;
  versioned_level level = feature::shards;
};
[[nodiscard]] end_of_view take_end_of_view(number_reader& in);

} // namespace troupe::sharding
