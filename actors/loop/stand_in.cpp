#include "actors/loop/stand_in.hpp"

#include <pthread.h>

#include <chrono>
#include <system_error>
#include <utility>

namespace troupe {

namespace {

constexpr auto between_looks = std::chrono::milliseconds{10};

/// Looks that find no work before the thread goes to sleep.
constexpr int most_idle_looks = 10;

/// Of this thread's work.
thread_local std::uint64_t own_mark = 0;

timespec steady_time_in(std::chrono::nanoseconds delay) {
  const auto nanoseconds = (std::chrono::steady_clock::now().time_since_epoch() + delay).count();
  return {.tv_sec = nanoseconds / std::nano::den, .tv_nsec = nanoseconds % std::nano::den};
}

constexpr bool is_under_way(std::uint64_t mark) {
  return mark % 2 == 1;
}

} // namespace

stand_in::stand_in(std::function<void()> take_turn, std::function<void()> wake)
    : take_turn_{std::move(take_turn)}, wake_{std::move(wake)} {
  add_thread();
}

stand_in::~stand_in() {
  {
    const std::lock_guard hold{lock_};
    has_ended_ = true;
  }
  changed_.notify_all();
  for (auto& each : threads_)
    each.join();
}

void stand_in::add_thread() {
  threads_.emplace_back([this] { run(); });
  ++spare_;
}

bool stand_in::begin() {
  try {
    if (spare_ == 0)
      add_thread();
  } catch (const std::system_error&) {
    return false;
  }
  last_mark_ += 2;
  own_mark = last_mark_ + 1;
  mark_.store(own_mark);
  if (!is_watching_.load()) {
    {
      const std::lock_guard hold{lock_};
      is_watching_.store(true);
    }
    changed_.notify_all();
  }
  return true;
}

void stand_in::end() {
  if (auto mine = own_mark; mark_.compare_exchange_strong(mine, mine - 1))
    return;
  std::unique_lock hold{lock_};
  queue(hold);
}

void stand_in::give_way() {
  if (!is_wanted())
    return;
  std::unique_lock hold{lock_};
  pass_on();
  queue(hold);
}

void stand_in::queue(std::unique_lock<std::mutex>& hold) {
  const auto ticket = ++tickets_;
  wake_();
  changed_.wait(hold, [this, ticket] { return served_ == ticket; });
}

void stand_in::pass_on() {
  ++served_;
  if (is_wanted())
    wake_();
  changed_.notify_all();
}

void stand_in::run() {
  std::unique_lock hold{lock_};
  while (true) {
    changed_.wait(hold, [this] { return (is_watching_.load() && !has_watcher_) || has_ended_; });
    if (has_ended_)
      return;
    has_watcher_ = true;
    const bool holds_loop = watch(hold);
    has_watcher_ = false;
    if (holds_loop)
      take_turns(hold);
  }
}

// Some builds of libstdc++ time `wait_for` by the wall clock. A step back would then stop the looks for so long.
bool stand_in::watch(std::unique_lock<std::mutex>& hold) {
  auto seen = mark_.load();
  for (int idle_looks = 0; idle_looks < most_idle_looks && !has_ended_;) {
    const auto until = steady_time_in(between_looks);
    for (int code = 0; code == 0 && !has_ended_;)
      code = ::pthread_cond_clockwait(changed_.native_handle(), hold.mutex()->native_handle(), CLOCK_MONOTONIC, &until);
    auto found = std::exchange(seen, mark_.load());
    if (found != seen) {
      idle_looks = 0;
    } else if (!is_under_way(seen)) {
      ++idle_looks;
    } else if (mark_.compare_exchange_strong(found, seen - 1)) {
      is_watching_.store(false); // The next `begin` calls another thread.
      return true;
    }
  }
  is_watching_.store(false);
  if (mark_.load() != seen)
    is_watching_.store(true);
  return false;
}

void stand_in::take_turns(std::unique_lock<std::mutex>& hold) {
  --spare_;
  hold.unlock();
  while (!is_wanted())
    take_turn_();
  hold.lock();
  ++spare_;
  pass_on();
}

} // namespace troupe
