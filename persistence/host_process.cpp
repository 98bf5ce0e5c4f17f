#include "persistence/host_process.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <initializer_list>
#include <utility>

namespace troupe {

namespace {

sigset_t signal_set_of(std::initializer_list<int> signals) {
  sigset_t all;
  ::sigemptyset(&all);
  for (const int each : signals)
    ::sigaddset(&all, each);
  return all;
}

void block_write_signals(sigset_t* mask_before) {
  const auto both = signal_set_of({SIGPIPE, SIGXFSZ});
  ::pthread_sigmask(SIG_BLOCK, &both, mask_before);
}

thread_local bool is_thread_covered = false;
thread_local sigset_t uncovered_mask;

} // namespace

void write_signal_guard::cover_this_thread() {
  block_write_signals(&uncovered_mask);
  is_thread_covered = true;
}

void write_signal_guard::uncover_this_thread() {
  if (std::exchange(is_thread_covered, false))
    ::pthread_sigmask(SIG_SETMASK, &uncovered_mask, nullptr);
}

write_signal_guard::write_signal_guard() : is_outermost_{!std::exchange(is_thread_covered, true)} {
  if (is_outermost_)
    block_write_signals(&mask_before_);
  errno = 0;
}

write_signal_guard::~write_signal_guard() {
  const auto number = errno;
  if (number == EPIPE || number == EFBIG) {
    const auto sent = signal_set_of({number == EPIPE ? SIGPIPE : SIGXFSZ});
    const timespec at_once{};
    ::sigtimedwait(&sent, nullptr, &at_once);
  }
  if (is_outermost_) {
    is_thread_covered = false;
    ::pthread_sigmask(SIG_SETMASK, &mask_before_, nullptr);
  }
  errno = number;
}

void print_to_stderr(std::string_view text) {
  const write_signal_guard guard;
  static_cast<void>(std::fwrite(text.data(), 1, text.size(), stderr));
  static_cast<void>(std::fflush(stderr));
}

void reserve_standard_streams() {
  for (const int descriptor : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(descriptor, F_GETFD) >= 0)
      continue;
    const int opened = ::open("/dev/null", O_RDONLY); // It gets the lowest free number.
    if (opened > STDERR_FILENO)                       // Another thread was quicker.
      ::close(opened);
  }
}

} // namespace troupe
