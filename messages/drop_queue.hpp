/// \file
/// Frees large structures in slices, so that an actor can do other work in between.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <new>
#include <utility>
#include <vector>

namespace troupe {

/// Holds parts of data that nobody can reach any more. It belongs to one actor.
///
/// Destructors pass their parts to `drop`. For example, a trie's root drops its children, and those drop theirs.
/// After one slice of work, all further parts are queued: a few for each level of the trie. `free_slice` goes on there.
/// Replicas free at different times, so no state and no reply may depend on a queue.
class drop_queue {
public:
  /// A unit of work frees one block, or `bytes_per_work` of a large one. A slice takes a fraction of a millisecond.
  static constexpr std::int64_t slice_work = 512;
  static constexpr std::size_t bytes_per_work = 1024;

  /// Lets `to` take what the calling thread drops beyond one slice. It must end within the call that made it.
  class scope {
  public:
    explicit scope(drop_queue& to) : scope{&to, slice_work} {}
    scope(const scope&) = delete;
    scope& operator=(const scope&) = delete;
    ~scope() {
      active_ = outer_;
      work_left_ = outer_work_left_;
    }

  protected:
    scope(drop_queue* to, std::int64_t work)
        : outer_{std::exchange(active_, to)}, outer_work_left_{std::exchange(work_left_, work)} {}

  private:
    drop_queue* outer_;
    std::int64_t outer_work_left_;
  };

  /// A scope in which everything is freed at once.
  class pause : scope {
  public:
    pause() : scope{active_, endless_work} {}
  };

  drop_queue() = default;
  drop_queue(const drop_queue&) = delete;
  drop_queue& operator=(const drop_queue&) = delete;
  ~drop_queue() { free_all(); }

  /// Calls `free` now, or queues it if the slice is used up. `free` must own its part.
  template <class F>
  static void drop(F free) { // NOLINT(performance-unnecessary-value-param)
    if (work_left_ > 0 || !active_->try_add(free))
      free();
  }

  /// Counts freed blocks, and their bytes, against the slice. Returns whether these have ended it.
  static bool spend(std::size_t blocks, std::size_t bytes = 0) {
    const bool had_work_left = work_left_ > 0;
    work_left_ -= static_cast<std::int64_t>(blocks + bytes / bytes_per_work);
    return had_work_left && work_left_ <= 0;
  }

  /// Returns whether `drop` may queue anything on this thread.
  [[nodiscard]] static bool is_slicing() { return work_left_ <= slice_work; }

  /// Frees all that the calling thread's queue holds, if it has one.
  static void finish_active() {
    if (active_ != nullptr)
      active_->free_all();
  }

  [[nodiscard]] bool empty() const { return parts_.empty(); }
  [[nodiscard]] std::size_t size() const { return parts_.size(); }

  /// Frees the newest parts first, which keeps the queue short.
  void free_slice() {
    const scope slice{*this};
    while (work_left_ > 0 && !parts_.empty()) {
      const auto free = std::move(parts_.back());
      parts_.pop_back();
      free();
    }
  }

  void free_all() {
    while (!empty())
      free_slice();
  }

private:
  static constexpr std::int64_t endless_work = std::int64_t{1} << 62;

  template <class F>
  [[gnu::noinline]] bool try_add(const F& free) {
    try {
      parts_.emplace_back(free);
      return true;
    } catch (const std::bad_alloc&) {
      return false;
    }
  }

  // Only their own thread reads or writes these, so actors share nothing.
  static inline thread_local drop_queue* active_ = nullptr;
  static inline thread_local std::int64_t work_left_ = endless_work;

  std::vector<std::function<void()>> parts_;
};

} // namespace troupe
