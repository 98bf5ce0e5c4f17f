/// \file
/// Bounds the memory that a fork holds alone, while it runs a script, a transaction or another command.
#pragma once

#include "messages/drop_queue.hpp"
#include "messages/fork_abandoned.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <unordered_map>
#include <utility>

namespace troupe::kv {

/// Counts the records, parts of collections and trie nodes that its thread makes, until they are freed.
/// Deleting what the origin still holds gives nothing back. Like an `allocation_meter`, it must end within one call.
///
/// On a new fork the count follows from the content and the commands, so all replicas reach the same verdict.
/// Verdicts in logs depend on it, so a change of its estimates needs a feature level.
class fork_budget {
public:
  /// Decides until the end of its scope whether the active budget may throw. At first it may.
  class enforcement {
  public:
    explicit enforcement(bool is_on)
        : of_{active_}, was_on_{of_ != nullptr && std::exchange(of_->is_enforced_, is_on)} {}
    enforcement(const enforcement&) = delete;
    enforcement& operator=(const enforcement&) = delete;
    ~enforcement() {
      if (of_ != nullptr)
        of_->is_enforced_ = was_on_;
    }

  private:
    fork_budget* of_;
    bool was_on_;
  };

  /// Lets no budget count until the end of its scope. Nothing that a budget has counted may be freed meanwhile.
  class pause {
  public:
    pause() = default;
    pause(const pause&) = delete;
    pause& operator=(const pause&) = delete;
    ~pause() { active_ = paused_; }

  private:
    fork_budget* paused_ = std::exchange(active_, nullptr);
  };

  explicit fork_budget(std::uint64_t most_bytes) : most_bytes_{most_bytes}, outer_{std::exchange(active_, this)} {}
  fork_budget(const fork_budget&) = delete;
  fork_budget& operator=(const fork_budget&) = delete;
  ~fork_budget() { active_ = outer_; }

  /// Returns the calling thread's budget; null if it has none.
  [[nodiscard]] static fork_budget* active() { return active_; }
  /// Replaces it, and returns the old one.
  static fork_budget* activate(fork_budget* next) { return std::exchange(active_, next); }

  /// Lets `grant` raise the budget by the bytes that it is asked for. The verdict is then this replica's alone.
  void extend_by(std::function<bool(std::uint64_t)> grant) { grant_ = std::move(grant); }

  /// Lets a `drop_queue` take the fork's parts, which then count for longer. Only for a budget that gives no verdict.
  void allow_slices() { frees_at_once_.reset(); }

  /// Makes the count independent of the form of score maps: see `score_map` in values.hpp.
  void require_hashed_scores() { needs_hashed_scores_ = true; }
  [[nodiscard]] bool needs_hashed_scores() const { return needs_hashed_scores_; }

  /// Returns the highest count so far.
  [[nodiscard]] std::uint64_t peak_bytes() const { return peak_bytes_; }
  [[nodiscard]] bool is_spent() { return has_thrown_ || !fits(0); }
  /// Throws `fork_abandoned` unless `bytes` more would fit.
  void require(std::uint64_t bytes = 0) {
    if (!is_enforced_ || fits(bytes))
      return;
    has_thrown_ = true;
    throw fork_abandoned{};
  }

  /// Counts bytes for good.
  void add(std::uint64_t bytes) { peak_bytes_ = std::max(peak_bytes_, bytes_ += bytes); }
  /// Counts bytes until `remove` names `part`. The fork alone must own that part.
  void add(const void* part, std::uint64_t bytes) {
    parts_[part] += bytes;
    add(bytes);
  }
  /// Returns the bytes that `part` had; 0 if it was never added.
  std::uint64_t remove(const void* part) {
    const auto found = parts_.extract(part);
    const std::uint64_t bytes = found ? found.mapped() : 0;
    bytes_ -= bytes;
    return bytes;
  }

private:
  [[nodiscard]] bool fits(std::uint64_t bytes) {
    if (bytes_ + bytes > most_bytes_ && grant_ && grant_(bytes_ + bytes - most_bytes_))
      most_bytes_ = bytes_ + bytes;
    return bytes_ + bytes <= most_bytes_;
  }

  // Only its own thread reads or writes it, so actors share nothing.
  static inline thread_local fork_budget* active_ = nullptr;

  std::uint64_t most_bytes_;
  fork_budget* outer_;
  std::optional<drop_queue::pause> frees_at_once_{std::in_place};
  std::function<bool(std::uint64_t)> grant_;
  std::uint64_t bytes_ = 0;
  std::uint64_t peak_bytes_ = 0;
  std::unordered_map<const void*, std::uint64_t> parts_; ///< Never iterated.
  bool is_enforced_ = true;
  bool has_thrown_ = false;
  bool needs_hashed_scores_ = false;
};

} // namespace troupe::kv
