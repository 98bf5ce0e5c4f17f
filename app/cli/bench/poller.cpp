#include "app/cli/bench/poller.hpp"

#include "troupe/assert.hpp"

#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>

namespace troupe::bench {

namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t name_of_timer = 0xffffffff;

} // namespace

poller::poller()
    : epoll_{::epoll_create1(EPOLL_CLOEXEC)}, timer_{::timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC)} {
  TROUPE_ASSERT(epoll_ >= 0 && timer_ >= 0, "sockets and a timer can be waited for");
  epoll_event wanted{EPOLLIN, {.u32 = name_of_timer}};
  ::epoll_ctl(epoll_, EPOLL_CTL_ADD, timer_, &wanted);
}

poller::~poller() {
  ::close(timer_);
  ::close(epoll_);
}

void poller::control(int what, int socket, std::uint32_t name, bool output) const {
  epoll_event wanted{EPOLLIN | (output ? EPOLLOUT : 0u), {.u32 = name}};
  ::epoll_ctl(epoll_, what, socket, &wanted);
}

std::span<const poller::event> poller::wait(instant now, instant until, bool exactly) {
  const auto left = std::max(until - now, duration::zero());
  auto milliseconds = std::chrono::ceil<std::chrono::milliseconds>(std::min<duration>(left, 60s)).count();
  if (exactly && left > duration::zero()) {
    // epoll itself counts in milliseconds. The steady clock is the monotonic one here.
    const auto at = until.time_since_epoch();
    const auto seconds = std::chrono::floor<std::chrono::seconds>(at);
    const itimerspec when{{}, {seconds.count(), (at - seconds).count()}};
    ::timerfd_settime(timer_, TFD_TIMER_ABSTIME, &when, nullptr);
    ++milliseconds;
  }
  const auto count =
      ::epoll_wait(epoll_, found_.data(), static_cast<int>(found_.size()), static_cast<int>(milliseconds));
  std::size_t told = 0;
  for (int i = 0; i < count; ++i) {
    const auto& each = found_[static_cast<std::size_t>(i)];
    if (each.data.u32 != name_of_timer) {
      events_[told++] = {each.data.u32, (each.events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0,
                         (each.events & EPOLLOUT) != 0};
      continue;
    }
    std::uint64_t ignored = 0;
    static_cast<void>(::read(timer_, &ignored, sizeof ignored));
  }
  return {events_.data(), told};
}

} // namespace troupe::bench
