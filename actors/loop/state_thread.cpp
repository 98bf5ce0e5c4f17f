#include "actors/loop/state_thread.hpp"

#include <system_error>
#include <utility>

namespace troupe {

bool state_thread::start() try {
  is_ending_ = false;
  thread_ = std::thread{[this] { run(); }};
  return true;
} catch (const std::system_error&) {
  return false;
}

void state_thread::add(std::function<void()> job) {
  {
    const std::lock_guard hold{lock_};
    jobs_.push_back(std::move(job));
  }
  changed_.notify_one();
}

void state_thread::end() {
  if (!thread_.joinable())
    return;
  {
    const std::lock_guard hold{lock_};
    is_ending_ = true;
  }
  changed_.notify_one();
  thread_.join();
  jobs_.clear();
}

void state_thread::run() {
  for (;;) {
    std::unique_lock hold{lock_};
    changed_.wait(hold, [this] { return is_ending_ || !jobs_.empty(); });
    if (is_ending_)
      return;
    const auto job = std::move(jobs_.front());
    jobs_.pop_front();
    hold.unlock();
    job();
  }
}

std::exception_ptr execute_once(std::function<void()>& work) try {
  std::exchange(work, nullptr)();
  return nullptr;
} catch (...) {
  return std::current_exception();
}

} // namespace troupe
