/// \file
/// Measures for how long other work keeps a leader from its followers.
#pragma once

#include "actors/client/resp_client.hpp"
#include "tests/support/patience.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <ctime>
#include <string>
#include <thread>
#include <utility>

namespace troupe::testing {

/// Reads through a follower again and again. For each read the leader must receive from its links twice.
/// The probe counts the processor time that the leader uses meanwhile. Unlike the time that passes, that does not grow
/// when the machine is busy. A leader that blocks uses none: only its election timeout reveals that.
class leader_probe {
public:
  leader_probe(pid_t leader, resp_client at_follower) : client_{std::move(at_follower)} {
    REQUIRE(::clock_getcpuclockid(leader, &leader_clock_) == 0);
    REQUIRE(client_.call({"EXISTS", "probe"}, longest_wait).what == resp_reply::kind::integer);
    thread_ = std::jthread{[this](const std::stop_token& stop) { read_until(stop); }};
  }

  /// Ends the probe, and checks that each read was answered. Returns the most milliseconds that the leader worked
  /// during one.
  [[nodiscard]] std::int64_t finish() {
    thread_ = {};
    const auto most = std::chrono::duration_cast<std::chrono::milliseconds>(most_);
    MESSAGE(reads_, " reads through a follower; the leader worked for at most ", most.count(), " ms during one");
    CHECK(error_ == "");
    return most.count();
  }

private:
  [[nodiscard]] duration leader_time() const {
    timespec time{};
    ::clock_gettime(leader_clock_, &time);
    return std::chrono::seconds{time.tv_sec} + std::chrono::nanoseconds{time.tv_nsec};
  }

  void read_until(const std::stop_token& stop) {
    do {
      const auto before = leader_time();
      std::this_thread::sleep_for(std::chrono::milliseconds{2}); // Leaves the cores to the nodes.
      if (const auto reply = client_.call({"EXISTS", "probe"}, longest_wait); reply.what != resp_reply::kind::integer)
        error_ = "a read failed: " + reply.text;
      most_ = std::max(most_, leader_time() - before);
      ++reads_;
    } while (error_.empty() && !stop.stop_requested());
  }

  // Only the thread uses these while it runs.
  resp_client client_;
  clockid_t leader_clock_{};
  duration most_{};
  int reads_ = 0;
  std::string error_;

  std::jthread thread_;
};

} // namespace troupe::testing
