/// \file
/// The thread on which a disk worker executes a state machine's code: views, `build`, and their destructors.
#pragma once

#include <condition_variable>
#include <deque>
#include <exception>
#include <functional>
#include <mutex>
#include <thread>

namespace troupe {

/// Executes jobs one at a time, in order. Only the disk worker calls it.
///
/// `lock_` guards the queue and the flag, and is never held during a job. It also orders the disk worker's writes
/// before the job that reads them. A job reports by a message, which orders the other direction.
/// The disk worker waits for this thread only in `end`. By then it has abandoned each `chunk_pipe` that a job may
/// await.
class state_thread {
public:
  state_thread() = default;
  state_thread(const state_thread&) = delete;
  state_thread& operator=(const state_thread&) = delete;
  ~state_thread() { end(); }

  /// The thread must not run yet. Returns false if the system has no thread to give.
  [[nodiscard]] bool start();
  /// The thread must run. `job` must not throw.
  void add(std::function<void()> job);
  /// Waits for the present job, and drops the others. Does nothing if the thread does not run.
  void end();

private:
  void run();

  std::mutex lock_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> jobs_;
  bool is_ending_ = false;
  std::thread thread_;
};

/// Calls `work`, and destroys it. Returns what it has thrown, or null.
[[nodiscard]] std::exception_ptr execute_once(std::function<void()>& work);

} // namespace troupe
