// The store may change its layout in memory, but nothing that old logs and old replicas depend on.
#include "tests/server/app/store/verdicts.hpp"

#include <doctest/doctest.h>

#include <fstream>

TEST_CASE("Replies, hashes, counted sizes, snapshots and fork charges are those of release 0.6") {
  std::ifstream released{TROUPE_RELEASED "/8919122e/verdicts.txt"};
  troupe::testing::verdict_history history;
  troupe::kv::store store;
  int rounds = 0;
  for (std::string line; std::getline(released, line); ++rounds) {
    CAPTURE(rounds);
    REQUIRE(history.next_round(store) == line);
  }
  CHECK(rounds == 100);
}
