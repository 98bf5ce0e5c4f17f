// A library for LD_PRELOAD that slows a process's clocks and timeouts, so that timers add little to callgrind's counts.
// The file $SLOW_CLOCKS_FROM holds 8 bytes: the nanosecond of CLOCK_MONOTONIC at which that begins, or 0 for not yet.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <climits>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

using nanoseconds = std::int64_t;

constexpr int slowdown = 300;
constexpr nanoseconds second = 1'000'000'000;
constexpr nanoseconds longest_wait = 3600 * second;

nanoseconds count_of(const timespec& time) {
  return time.tv_sec * second + time.tv_nsec;
}

timespec time_of(nanoseconds count) {
  return {count / second, count % second};
}

nanoseconds real_time(clockid_t clock) {
  timespec time{};
  ::syscall(SYS_clock_gettime, clock, &time);
  return count_of(time);
}

nanoseconds slow_from() {
  static const auto* const shared = [] {
    const char* path = std::getenv("SLOW_CLOCKS_FROM");
    void* bytes = ::mmap(nullptr, sizeof(nanoseconds), PROT_READ, MAP_SHARED, path ? ::open(path, O_RDONLY) : -1, 0);
    if (bytes == MAP_FAILED)
      std::abort();
    return static_cast<const std::atomic<nanoseconds>*>(bytes);
  }();
  return *shared;
}

nanoseconds lead_over_monotonic(clockid_t clock) {
  static const auto lead = real_time(CLOCK_REALTIME) - real_time(CLOCK_MONOTONIC);
  return clock == CLOCK_REALTIME ? lead : 0;
}

} // namespace

/// Makes exactly one system call, which script/measuring/instructions.py takes off its count.
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  if (clock != CLOCK_REALTIME && clock != CLOCK_MONOTONIC && clock != CLOCK_BOOTTIME)
    return static_cast<int>(::syscall(SYS_clock_gettime, clock, time));
  auto now = real_time(CLOCK_MONOTONIC);
  if (const auto from = slow_from(); from != 0 && now > from)
    now = from + (now - from) / slowdown;
  *time = time_of(now + lead_over_monotonic(clock));
  return 0;
}

extern "C" int epoll_wait(int epoll, epoll_event* events, int most, int milliseconds) {
  if (milliseconds > 0 && slow_from() != 0)
    milliseconds = std::min(milliseconds, INT_MAX / slowdown) * slowdown;
  return ::epoll_pwait(epoll, events, most, milliseconds, nullptr);
}

extern "C" int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                                      const timespec* until) {
  static const auto wait = reinterpret_cast<decltype(&pthread_cond_clockwait)>(::dlsym(RTLD_NEXT, __func__));
  auto end = count_of(*until) - lead_over_monotonic(clock);
  if (const auto from = slow_from(); from != 0 && end > from)
    end = from + std::min(end - from, longest_wait) * slowdown;
  const auto real_end = time_of(end + lead_over_monotonic(clock));
  return wait(condition, mutex, clock, &real_end);
}
