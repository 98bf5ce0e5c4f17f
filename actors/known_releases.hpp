/// \file
/// Whether all members of a cluster run a release that knows today's commands.
#pragma once

#include <atomic>

namespace troupe {

/// Release 0.1 cannot read entries with newer commands, so none is written before every member is known to
/// run a newer one.
///
/// Written and read by actors on several threads, hence the atomic. It only goes from false to true, and nothing else
/// depends on it: who sees it late refuses a command once more.
class known_releases {
public:
  [[nodiscard]] bool are_all_new() const { return are_all_new_.load(std::memory_order_relaxed); }
  void note_all_new() { are_all_new_.store(true, std::memory_order_relaxed); }

private:
  std::atomic<bool> are_all_new_{false};
};

} // namespace troupe
