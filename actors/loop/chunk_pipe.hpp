/// \file
/// Passes a snapshot's chunks from the disk worker to `state_machine::build`, which may run on the state thread.
#pragma once

#include "troupe/state_machine.hpp"

#include <condition_variable>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace troupe {

/// The disk worker reads one chunk ahead, between its other jobs. So it alone calls the store.
///
/// `lock_` guards the chunk and the failure, and is held for nothing else. Only `next_chunk` waits.
/// Each wait follows a call of `ask`, which the disk worker answers with `fill_from`, or at its end with `abandon`.
class chunk_pipe final : public chunk_source {
public:
  /// `like` has the version and the size. Once `wanted` has expired, `next_chunk` throws.
  chunk_pipe(const chunk_source& like, std::weak_ptr<const void> wanted, std::function<void()> ask)
      : chunk_source{like}, wanted_{std::move(wanted)}, ask_{std::move(ask)} {}

  std::string next_chunk() override {
    if (wanted_.expired())
      abandon();
    else if (!std::exchange(has_asked_, true))
      ask_();
    auto chunk = take();
    has_asked_ = !chunk.empty();
    if (has_asked_)
      ask_();
    return chunk;
  }

  void fill_from(chunk_source& source) try { put(source.next_chunk(), nullptr); } catch (...) {
    put(std::nullopt, std::current_exception());
  }

  /// An empty chunk would make half a state look whole. So `next_chunk` throws from now on.
  void abandon() { put(std::nullopt, std::make_exception_ptr(std::runtime_error{"the node stops"})); }

private:
  void put(std::optional<std::string> chunk, const std::exception_ptr& failure) {
    {
      const std::lock_guard hold{lock_};
      chunk_ = std::move(chunk);
      failure_ = failure_ ? failure_ : failure;
    }
    changed_.notify_one();
  }

  std::string take() {
    std::unique_lock hold{lock_};
    changed_.wait(hold, [this] { return chunk_ || failure_; });
    if (failure_)
      std::rethrow_exception(failure_);
    return std::exchange(chunk_, std::nullopt).value_or(std::string{});
  }

  std::weak_ptr<const void> wanted_;
  std::function<void()> ask_;
  bool has_asked_ = false; ///< Only the caller of `next_chunk` touches it.
  std::mutex lock_;
  std::condition_variable changed_;
  std::optional<std::string> chunk_;
  std::exception_ptr failure_;
};

} // namespace troupe
