#include "app/node/process_memory.hpp"
#include "tests/support/resource_limit.hpp"

#include <doctest/doctest.h>

namespace troupe::resp::process_memory_tests {

TEST_CASE("A process that is out of descriptors still measures its memory") {
  REQUIRE(resident_bytes() > 0);
  const testing::resource_limit none_left{RLIMIT_NOFILE, 0};
  CHECK(resident_bytes() > 0);
}

} // namespace troupe::resp::process_memory_tests
