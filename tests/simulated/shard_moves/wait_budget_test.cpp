#include "actors/shards/routing/wait_budget.hpp"

#include "actors/shards/routing/router.hpp"

#include <doctest/doctest.h>

namespace troupe::sharding {

TEST_CASE("Groups that are down share one budget, and the others keep all of theirs") {
  const instant later{wait_budget::silent_after};
  wait_budget budget{1200, {1, 1, 2, 3}};
  budget.add(0, 1200, {});
  CHECK_FALSE(budget.has_room(1, 1, {}));
  CHECK(budget.has_room(3, 400, {})); // Its share.
  CHECK_FALSE(budget.has_room(3, 401, {}));
  budget.add(2, 100, {});

  CHECK(budget.has_room(3, 1200, later));
  CHECK_FALSE(budget.has_room(3, 1201, later));
  CHECK(budget.has_room(2, 300, later)); // It may only be slow.
  CHECK_FALSE(budget.has_room(2, 301, later));
  CHECK(budget.silent_bytes(later) == 1300);
}

TEST_CASE("A lower limit for silent groups leaves the others theirs") {
  const instant later{wait_budget::silent_after};
  wait_budget budget{1000, {1, 2}};
  budget.limit_silent(300);
  budget.add(0, 300, {});
  CHECK(budget.has_room(0, 700, {}));
  CHECK_FALSE(budget.has_room(0, 1, later));
  CHECK(budget.has_room(1, 1000, later));
}

TEST_CASE("Only an answer ends the silence of a group, and an idle one may try again") {
  const instant later{wait_budget::silent_after};
  wait_budget budget{1000, {1, 2}};
  budget.add(0, 1000, {});
  budget.add(1, 10, {});
  budget.remove_refused(1, 10);
  REQUIRE(budget.has_room(1, 900, later));
  budget.add(1, 10, later);
  budget.add(1, 10, later);
  CHECK_FALSE(budget.has_room(1, 900, later));
  budget.remove_answered(1, 10, later);
  CHECK(budget.has_room(1, 990, later));
}

TEST_CASE("A shard that gets another account takes its bytes along") {
  const instant later{wait_budget::silent_after};
  wait_budget budget{1000, {1, 1}};
  budget.add(0, 1000, {});
  CHECK_FALSE(budget.has_room(1, 1, later));
  budget.assign({7, 1});
  CHECK(budget.is_silent(0, later));
  CHECK(budget.has_room(1, 1000, later));
  budget.remove_refused(0, 1000);
  CHECK(budget.bytes() == 0);
}

TEST_CASE("The router holds operations for a shard, although another one has long filled its bound") {
  using namespace std::chrono_literals;
  router routes{{2, {peer_id{1}, 1}, 0, {1000, 1000, 500ms}, 1000, 8 * operation_cost_bytes}};
  const auto refused_of = [&](shard_id shard, int count) {
    for (int i = 0; i < count; ++i)
      routes.submit({origin::gateway, operation::command, {operation_kind::client, shard}, {}, {}, 0, {}, instant{5s}});
    return routes.take_output().outcomes.at(static_cast<std::size_t>(origin::gateway)).items.size();
  };
  CHECK(refused_of(0, 10) == 2);
  routes.flush(instant{2s});
  CHECK(refused_of(1, 9) == 1);
  CHECK(refused_of(0, 1) == 1);
}

} // namespace troupe::sharding
