/// \file
/// Three real nodes under a resource limit.
#pragma once

#include "tests/server/process/real_cluster.hpp"
#include "tests/support/sanitized.hpp"

#include <sys/resource.h>

namespace troupe {

class limited_cluster : public real_cluster {
public:
  limited_cluster(const std::vector<std::string>& flags, rlim_t mib) : real_cluster{3, flags}, bytes_{mib << 20} {}

  void start_all() {
    under_limit([&] { return cluster.start_all(fault_patience); });
    await_level();
    await_all();
  }
  void start(peer_id id) {
    under_limit([&] { return cluster.start(id, fault_patience); });
    await_all();
  }

private:
  void await_all() {
    const auto waited = run_to_end({"status", "--at", to_string(doors().front()), "--wait", "--timeout", "60s"});
    REQUIRE_MESSAGE(waited.end.code != 1, waited.err,
                    log_tails()); // Code 3 only means that an election has begun since.
  }

  /// The nodes inherit the limit.
  void under_limit(const auto& start_nodes) {
    rlimit before{};
    REQUIRE(::getrlimit(RLIMIT_DATA, &before) == 0);
    const rlimit limit{std::min(bytes_, before.rlim_max), before.rlim_max};
    if (!testing::is_sanitized())
      REQUIRE(::setrlimit(RLIMIT_DATA, &limit) == 0);
    const auto wrong = start_nodes();
    REQUIRE(::setrlimit(RLIMIT_DATA, &before) == 0);
    REQUIRE_MESSAGE(!wrong, *wrong, log_tails());
  }

  rlim_t bytes_;
};

} // namespace troupe
