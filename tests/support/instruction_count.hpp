/// \file
/// Measures work without a clock, so a busy machine does not change the result.
#pragma once

#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <functional>
#include <optional>

namespace troupe::test {

/// Runs `work` step by step in a child process, and returns its instructions, up to `most`. This process is unchanged.
/// Returns nothing if the system does not allow that. `work` must need no other thread.
inline std::optional<std::uint64_t> count_instructions(const std::function<void()>& work, std::uint64_t most) {
  const auto child = ::fork();
  if (child == 0) {
    if (::ptrace(PTRACE_TRACEME, 0, nullptr, nullptr) != 0 || ::raise(SIGSTOP) != 0)
      ::_exit(1);
    work();
    ::_exit(0);
  }
  int status = 0;
  std::uint64_t count = 0;
  while (child > 0 && ::waitpid(child, &status, 0) == child && WIFSTOPPED(status))
    if (++count == most || ::ptrace(PTRACE_SINGLESTEP, child, nullptr, nullptr) != 0)
      ::kill(child, SIGKILL);
  return count > 1 ? std::optional{count} : std::nullopt;
}

} // namespace troupe::test
