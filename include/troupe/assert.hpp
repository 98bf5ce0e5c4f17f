/// \file
/// Assertions of our own, on in every build: a peer that has found a bug in itself must stop, not guess.
#pragma once

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <string>

namespace troupe {

/// An assertion that did not hold.
struct failed_assertion {
  const char* why;       ///< In words, what ought to be true.
  const char* condition; ///< As it stands in the code.
  std::string values;    ///< The actual values as text; empty if none were given.
  const char* file;
  int line;
};

/// Called when an assertion fails, instead of ending the process. It must not return. Only simulators set it, to report
/// one node's bug with its seed and trace. It is global because every assertion must reach it. Set it before the
/// simulation starts, on the simulator's thread.
inline void (*on_failed_assertion)(const failed_assertion& what) = nullptr;

[[nodiscard]] inline std::string to_string(const failed_assertion& what) {
  return std::string{"bug: "} + what.why + (what.values.empty() ? "" : ", but " + what.values) + " (" + what.condition
      + ") at " + what.file + ":" + std::to_string(what.line);
}

[[noreturn]] inline void assertion_failed(const failed_assertion& what) {
  if (on_failed_assertion != nullptr)
    on_failed_assertion(what);
  std::signal(SIGPIPE, SIG_IGN); // The process must end by the abort, also if nobody reads stderr.
  std::fprintf(stderr, "troupe: %s\n", to_string(what).c_str());
  std::abort();
}

} // namespace troupe

/// Ends the process if `condition` is false. `why` says what ought to be true. An optional third argument gives the
/// actual values as a string, and is evaluated only on failure.
#define TROUPE_ASSERT(condition, why, ...)                                                                             \
  do {                                                                                                                 \
    if (!(condition)) [[unlikely]]                                                                                     \
      ::troupe::assertion_failed({why, #condition, std::string{__VA_ARGS__}, __FILE__, __LINE__});                     \
  } while (false)
