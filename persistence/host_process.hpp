/// \file
/// Keeps Troupe's writes from harming the process that hosts it.
#pragma once

#include <csignal>
#include <string_view>

namespace troupe {

/// While it exists, a failed write of this thread only returns its error. Otherwise the kernel also sends a signal that
/// ends the process: SIGPIPE if a pipe has no reader, and SIGXFSZ beyond `ulimit -f`.
///
/// It blocks both, and discards the one that `errno` explains at its end. Masks and handlers are then as before.
/// A guard within another needs no system call.
class write_signal_guard {
public:
  write_signal_guard();
  ~write_signal_guard();

  write_signal_guard(const write_signal_guard&) = delete;
  write_signal_guard& operator=(const write_signal_guard&) = delete;

  /// Keeps both blocked, so that this thread's guards need no system call. Only for a thread that runs no user's code.
  static void cover_this_thread();
  /// Undoes that, if it was done. A mask would even outlast `exec`.
  static void uncover_this_thread();

private:
  bool is_outermost_;
  sigset_t mask_before_{};
};

/// Writes `text` to stderr. A failure is ignored.
void print_to_stderr(std::string_view text);

/// Occupies each of the descriptors 0 to 2 that is closed. Writes to it still fail.
/// Otherwise the next file or socket would get its number, and with it the output that was meant for that stream.
void reserve_standard_streams();

} // namespace troupe
