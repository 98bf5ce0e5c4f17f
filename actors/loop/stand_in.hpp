/// \file
/// Spare threads that go on with a loop while its thread computes for long.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace troupe {

/// One thread *holds* the loop, and marks work that may take long. A spare thread checks the mark every 10 ms.
/// If it finds the same work twice, it takes the loop. A thread whose work is done queues, and gets the loop back
/// after the holder's present turn. So no work waits for the end of another, in whichever order they began.
///
/// The loop's state has no lock of its own, because only one thread at a time holds the loop:
/// - A spare thread takes it by replacing the mark. `end` does not find its mark then, and queues.
///   If `end` is first, it removes the mark, and the spare thread finds nothing to replace. No mark is used twice.
/// - Otherwise only the holder passes the loop on, under `lock_`, to the one thread with the next ticket.
/// - A holder sees the last one's writes: the mark is stored before it is replaced, and `lock_` orders the rest.
/// - No holder sleeps while a thread queues. Taking a ticket wakes the loop, and so does passing it on while more wait.
///   A spare thread checks the queue before each turn.
class stand_in {
public:
  /// `take_turn` is one turn of the loop; `wake` ends the wait of a turn and may be called by any thread. Throws
  /// `std::system_error` if there is no thread to be had.
  stand_in(std::function<void()> take_turn, std::function<void()> wake);
  /// No work may be under way.
  ~stand_in();
  stand_in(const stand_in&) = delete;
  stand_in& operator=(const stand_in&) = delete;

  /// By the holder: until `end` it touches nothing of the loop. False: there is no thread to be had that could go on.
  /// Then `end` must not be called.
  [[nodiscard]] bool begin();
  /// Returns when this thread holds the loop again.
  void end();
  /// The loop's own thread calls this after each turn. It lets the threads that queue finish their turns.
  void give_way();

private:
  void add_thread();
  void run();
  /// Returns whether this thread has taken the loop.
  [[nodiscard]] bool watch(std::unique_lock<std::mutex>& hold);
  void take_turns(std::unique_lock<std::mutex>& hold);
  [[nodiscard]] bool is_wanted() const { return tickets_.load() != served_; }
  void queue(std::unique_lock<std::mutex>& hold);
  void pass_on();

  std::function<void()> take_turn_;
  std::function<void()> wake_;

  /// Odd while the holder's work is under way.
  std::atomic<std::uint64_t> mark_{0};

  /// Whether a spare thread is to check the mark; it sleeps when there is no work. It first says that it will sleep,
  /// and then looks at the mark once more; `begin` first sets the mark, and then looks at this. So one of the two sees
  /// the other: both are sequentially consistent.
  std::atomic<bool> is_watching_{false};

  std::mutex lock_;
  std::condition_variable changed_;
  std::atomic<std::uint64_t> tickets_{0}; ///< Rises under `lock_`.
  std::uint64_t served_ = 0;              ///< Only the holder raises it, under `lock_`.
  bool has_watcher_ = false;
  bool has_ended_ = false;

  // These belong to the holder.
  std::uint64_t last_mark_ = 0;
  std::size_t spare_ = 0;
  std::vector<std::thread> threads_; ///< At most one for each work that was ever under way at the same time.
};

} // namespace troupe
