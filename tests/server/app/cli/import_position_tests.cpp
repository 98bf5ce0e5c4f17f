// The text of an import's positions, which importers of several releases read and write.
#include "app/cli/import/import_step.hpp"

#include <doctest/doctest.h>

namespace troupe::importing {

TEST_CASE("An import's position keeps the role and the replicas of its source") {
  const position_list positions{{"", {"abc", 17, 3, true, {{"one", 6379}, {"::1", 6380}}}}};
  CHECK(positions_in(text_of(positions)) == positions);
}

TEST_CASE("An import resumes at a position that release 0.4 has written back") {
  const auto found = positions_in("abc 25 3replica 0 0 one:6379\nreplica 0 0 two:6379\n");
  CHECK(found == position_list{{"", {"abc", 25, 3}}});
}

} // namespace troupe::importing
