/// \file
/// The error of a start that lacks a thread.
#pragma once

#include <system_error>

namespace troupe {

/// Throws the present exception again. A lack of threads gains its remedy.
[[noreturn]] inline void rethrow_naming_thread_limits() try { throw; } catch (const std::system_error& failure) {
  if (failure.code() != std::errc::resource_unavailable_try_again)
    throw;
  throw std::system_error{failure.code(),
                          "a thread cannot start; raise ulimit -u, -d or -v, or the container's limit of processes"};
}

} // namespace troupe
