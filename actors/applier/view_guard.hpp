/// \file
/// Abandons a replica's snapshot, backups and exports when their copies are about to end the process,
/// or when a received snapshot needs their memory.
#pragma once

#include "actors/applier/holder_search.hpp"
#include "messages/allocation_meter.hpp"
#include "messages/snapshots.hpp"
#include "messages/view_holder.hpp"
#include "troupe/state_machine.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace troupe {

/// Replicas take views at different times, so the replicated memory budget cannot count their copies.
class view_guard {
public:
  /// Sends work to the actor that reads snapshots' views. `note_released` is to follow once it is done.
  using release_sender = std::function<void(std::function<void()>)>;

  /// Without a sender, no snapshot is abandoned. It is called within a command, since one may copy any amount.
  void set_sender(release_sender send) { send_ = std::move(send); }
  /// Returns whether commands must wait, because an abandoned view still holds its memory.
  [[nodiscard]] bool awaits_release() const { return awaits_release_; }
  void note_released() { awaits_release_ = false; }

  /// Returns a snapshot's view. Once it is abandoned it throws `snapshot_abandoned`.
  [[nodiscard]] std::shared_ptr<state_view> guard_snapshot(std::unique_ptr<state_view> view) {
    auto guarded = std::make_shared<guarded_view>(std::move(view));
    snapshot_ = guarded;
    is_retry_ = std::exchange(has_abandoned_, false);
    return guarded;
  }

  /// Called when `machine` has allocated `bytes`, also within a command. Measures more often as memory runs out.
  void note_allocated(state_machine& machine, std::uint64_t bytes) {
    if (bytes < unchecked_bytes_) [[likely]]
      unchecked_bytes_ -= bytes;
    else
      check(machine);
  }

  /// Does the next step of freeing a state that a snapshot will replace. Returns false once none is left.
  /// Between the steps, the caller must await the release, and empty its `drop_queue`.
  [[nodiscard]] bool clear_for_snapshot(state_machine& machine) {
    constexpr std::uint64_t least_returned_bytes = std::uint64_t{8} << 20;
    const holder_search search{machine};
    if (search.holders.empty()) // It serves until the new state takes its place: see `state_machine::build`.
      return false;
    for (auto* each : search.keepers)
      each->drop_views();
    if (send_ && !snapshot_.expired()) {
      abandon_snapshot();
      return true;
    }
    const auto before = cleared_bytes_;
    for (auto* each : search.holders)
      cleared_bytes_ += each->drop_data();
    if (cleared_bytes_ > before)
      return true;
    if (std::exchange(cleared_bytes_, 0) < least_returned_bytes)
      return false;
    search.holders.front()->return_free_pages(); // Another thread builds the state, and has its own malloc arena.
    return true;
  }

private:
  /// The disk worker calls it, on one thread at a time.
  class guarded_view final : public state_view {
  public:
    explicit guarded_view(std::unique_ptr<state_view> view) : view_{std::move(view)} {}

    std::string next_chunk() override {
      if (!view_)
        throw snapshot_abandoned{"the process has no memory left for the values that change during the snapshot"};
      return view_->next_chunk();
    }
    void abandon() { view_.reset(); }

  private:
    std::unique_ptr<state_view> view_;
  };

  void check(state_machine& machine) {
    constexpr std::uint64_t parts = 8; // The node's other groups allocate, too.
    unchecked_bytes_ = allocation_meter::portion_bytes;
    const holder_search search{machine};
    if (search.guarded == nullptr)
      return;
    if (const auto left = search.guarded->memory_before(shortage::backups); left > 0) {
      unchecked_bytes_ = std::max(unchecked_bytes_, left / parts);
      return;
    }
    for (auto* each : search.keepers)
      each->drop_views();
    // Writes are refused during a retry. It may use the reserve, or deletions at a full node would end each snapshot.
    if (!send_ || snapshot_.expired()
        || search.guarded->memory_before(is_retry_ ? shortage::critical : shortage::snapshot) > 0)
      return;
    search.guarded->note_abandoned_snapshot();
    has_abandoned_ = true;
    abandon_snapshot();
  }

  void abandon_snapshot() {
    awaits_release_ = true;
    send_([abandoned = std::exchange(snapshot_, {})] {
      if (const auto view = abandoned.lock())
        view->abandon();
    });
  }

  release_sender send_;
  std::weak_ptr<guarded_view> snapshot_;
  bool has_abandoned_ = false; ///< The last snapshot was abandoned.
  bool is_retry_ = false;      ///< The snapshot before the last was abandoned.
  bool awaits_release_ = false;
  std::uint64_t cleared_bytes_ = 0; ///< Dropped for a snapshot. Their pages are not returned yet.
  std::uint64_t unchecked_bytes_ = allocation_meter::portion_bytes; ///< May be allocated before the next check.
};

} // namespace troupe
