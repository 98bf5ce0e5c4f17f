/// \file
/// A fork of a leader's state that runs ahead to the end of its log, so that requests see all earlier entries.
///
/// For example, the leader has applied entry 10, entries 11 and 12 are uncommitted, and a script arrives.
/// The fork applies 11 and 12, and runs the script. The script's writes become entry 13, which every replica applies.
/// No read sees the fork, because 11 and 12 may never commit. See docs/decisions/0024-scripts.md.
#pragma once

#include "actors/applier/command_pieces.hpp"
#include "actors/applier/fork_source.hpp"
#include "actors/applier/request_namer.hpp"
#include "messages/application.hpp"
#include "messages/program_version.hpp"

#include <deque>

namespace troupe {

/// Treats each entry as `applier_core` does, but answers nobody.
class speculative_state {
public:
  /// A fork that is kept lasts this long, or ten times as long as its fork took.
  static constexpr auto least_life = std::chrono::milliseconds{100};
  /// Dense requests prolong its life up to this age. After each fork, both sides copy again what they change.
  static constexpr auto prolonged_life = std::chrono::seconds{1};
  /// See `evaluation_limits::split_bytes`.
  static constexpr std::size_t most_split_bytes = std::size_t{256} << 20;
  /// A fork ends once it and the state have allocated more than this since the fork.
  /// The largest value that each has copied does not count, if the process has memory to spare.
  static constexpr std::uint64_t most_cost_bytes = std::uint64_t{16} << 20;

  /// What the applier has at the fork.
  struct origin {
    log_index applied;
    versioned_level level;
    session_table sessions;
    command_pieces pieces;
    std::uint64_t epoch; ///< See `evaluate_entries`.
  };

  /// Throws `std::logic_error` if `machine` has no fork. `machine` must outlive this object.
  speculative_state(state_machine& machine, origin from, instant now);

  /// Queues entries that the fork lacks. They are applied only if another request comes.
  void add(const std::vector<entry_batch>& batches);
  /// Applies one noted batch, or its entries until the fork `is_costly`. Returns false if it applied none.
  bool catch_up(instant now);
  /// Applies or evaluates the next entry, and adds it or its replacement to `out`. Returns whether it was evaluated.
  /// An intent record or pieces go to `more` instead, and nothing may follow them.
  bool append(const entry_view& entry, const evaluate_entries& asked, entry_block_builder& out,
              std::vector<entry_block>& more);

  /// See `fork_source::is_early`.
  [[nodiscard]] bool is_early(const entry_view& entry) const {
    return source_ != nullptr && entry.kind == entry_kind::command && source_->is_early(entry.content);
  }

  [[nodiscard]] state_machine& fork() { return *fork_; }
  [[nodiscard]] std::uint64_t epoch() const { return epoch_; }
  [[nodiscard]] instant ends_at() const { return ends_at_.value_or(instant::max()); }
  /// Keeps the fork for `least_life` from `now` on, within `prolonged_life`.
  void prolong(instant now) { ends_at_ = std::max(ends_at(), std::min(now + least_life, forked_at_ + prolonged_life)); }
  /// Returns how long it took to fork, and to catch up for the first time.
  [[nodiscard]] duration setup_time() const { return setup_time_.value_or(duration{}); }
  /// Returns whether the fork differs from the log. It must be dropped then.
  [[nodiscard]] bool is_spoiled() const { return is_spoiled_; }
  /// Counts bytes that the state has allocated under the present meter. The fork may hold the values that they replace.
  void add_cost_of_state(std::uint64_t bytes) { add_cost(bytes, exempt_of_state_); }
  /// Returns the size of the fork's copy that does not count as cost; 0 if there is none.
  [[nodiscard]] std::uint64_t large_copy_bytes() const { return exempt_of_fork_; }
  /// Returns whether the fork may hold too much memory. It must be dropped then.
  [[nodiscard]] bool is_costly() const { return cost_bytes_ > most_cost_bytes + exempt_of_fork_ + exempt_of_state_; }

private:
  /// Returns the entry as a command if it is one that runs. Executes all other entries.
  [[nodiscard]] std::optional<command> admit(const entry_view& entry, term_number term, std::int64_t time);
  /// Fires the timers before the entry, and returns it as a command.
  [[nodiscard]] command reach(const entry_view& entry, term_number term, std::int64_t time);
  void apply(const command& one);
  void add_cost(std::uint64_t bytes, std::uint64_t& exempt_bytes);
  void evaluate(const entry_view& entry, const evaluate_entries& asked, entry_block_builder& out,
                std::vector<entry_block>& more);
  [[nodiscard]] std::optional<request_name> name_of(const entry_view& request,
                                                    const session_table::stretch& next) const;

  state_machine& origin_;
  std::unique_ptr<state_machine> fork_;
  const request_namer* namer_ = dynamic_cast<const request_namer*>(fork_.get()); ///< May be null.
  const fork_source* source_ = dynamic_cast<const fork_source*>(fork_.get());    ///< Likewise.
  versioned_level level_;
  session_table sessions_;
  command_pieces pieces_;
  std::uint64_t epoch_;
  log_index last_; ///< The last entry that is applied or queued.
  std::deque<entry_batch> noted_;
  answer_list dropped_answers_;
  instant forked_at_;
  std::optional<instant> ends_at_;
  std::optional<duration> setup_time_;
  std::uint64_t cost_bytes_ = 0;
  std::uint64_t exempt_of_fork_ = 0;  ///< A part of `cost_bytes_`.
  std::uint64_t exempt_of_state_ = 0; ///< Likewise.
  bool is_spoiled_ = false;
};

/// A block on its way through the fork.
struct evaluation_workload {
  /// Evaluates up to the next request. Returns true once `done` is to go to the peer, which sends the rest again.
  [[nodiscard]] bool advance(speculative_state& on, instant now);

  evaluate_entries asked;
  entry_iterator next{asked.block.payload.view(), asked.first.index};
  entry_block_builder done = {};
  std::vector<entry_block> more = {}; ///< See `entries_evaluated`.
  bool has_fork = false;
  std::optional<instant> began_at = {};
  bool is_early = false; ///< See `entries_evaluated`.
};

} // namespace troupe
