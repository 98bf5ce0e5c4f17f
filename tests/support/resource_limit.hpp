/// \file
/// Lowers a limit of this process for a while.
#pragma once

#include <doctest/doctest.h>

#include <sys/resource.h>

namespace troupe::testing {

/// Sets the soft limit of a resource, and restores it at its end.
class resource_limit {
public:
  resource_limit(decltype(RLIMIT_NOFILE) resource, rlim_t most) : resource_{resource} {
    REQUIRE(::getrlimit(resource, &before_) == 0);
    const rlimit lower{most, before_.rlim_max};
    REQUIRE(::setrlimit(resource, &lower) == 0);
  }
  resource_limit(const resource_limit&) = delete;
  resource_limit& operator=(const resource_limit&) = delete;
  ~resource_limit() { ::setrlimit(resource_, &before_); }

private:
  decltype(RLIMIT_NOFILE) resource_;
  rlimit before_{};
};

} // namespace troupe::testing
