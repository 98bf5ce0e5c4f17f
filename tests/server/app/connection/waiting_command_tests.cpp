// Clients that wait for elements, as their node has them.
#include "app/connection/waiting_command.hpp"
#include "tests/server/app/kv_world.hpp"
#include "tests/server/app/waiting_room.hpp"

#include <doctest/doctest.h>

#include <chrono>

namespace troupe::resp {

using namespace std::chrono_literals;

namespace {

constexpr auto given = "*2\r\n$1\r\nq\r\n$1\r\na\r\n";

} // namespace

TEST_CASE("A client that waits is given what another one adds, and then its next commands are carried out") {
  waiting_room house;
  const auto worker = house.client_comes();
  const auto other = house.client_comes();
  CHECK_EQ(house.does(worker, "BLPOP q 0\r\nPING\r\n"), "");
  CHECK_EQ(house.core.blocked(), 1);
  CHECK_EQ(house.does(other, "RPUSH q a\r\n"), ":1\r\n");
  CHECK_EQ(house.hears(worker), std::string{given} + "+PONG\r\n");
  CHECK_EQ(house.core.blocked(), 0);
  CHECK_EQ(house.does(other, "LLEN q\r\n"), ":0\r\n");
}

TEST_CASE("A wait ends when its time is over, or when somebody ends it") {
  waiting_room house;
  const auto worker = house.client_comes();
  house.does(worker, "BLPOP q 1.5\r\n");
  house.passes(1400ms);
  CHECK_EQ(house.hears(worker), "");
  house.passes(100ms);
  CHECK_EQ(house.hears(worker), "*-1\r\n");
  house.does(worker, "BLPOP q 0\r\n");
  CHECK(house.unblocks(worker, true));
  house.settles();
  CHECK_EQ(house.hears(worker), "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");
  CHECK_FALSE(house.unblocks(worker, true));
}

TEST_CASE("An entry that was lost sight of takes no second element, and loses none") {
  waiting_room house;
  const auto worker = house.client_comes();
  house.does(worker, "RPUSH q a b\r\n");
  house.says(worker, "BLPOP q 0\r\n");
  house.turn_ends();
  const auto batch = house.batches.rbegin()->first;
  SUBCASE("and was carried out") {
    static_cast<void>(carried_out(house.batches.at(batch), house.store));
  }
  SUBCASE("and was not") {}
  house.answered = batch;
  house.refuses(batch, refusal::uncertain);
  CHECK_EQ(house.hears(worker), "");
  house.passes(waiting_command::retry_after);
  CHECK_EQ(house.hears(worker), given);
  CHECK_EQ(house.does(worker, "LLEN q\r\n"), ":1\r\n");
}

TEST_CASE("A client that waits and hangs up leaves no trace, also when it is served meanwhile") {
  waiting_room house;
  const auto worker = house.client_comes();
  const auto other = house.client_comes();
  house.does(worker, "BLPOP q 0\r\n");
  SUBCASE("hangs up") {
    house.hangs_up(worker);
  }
  SUBCASE("ends its input") {
    house.ends_input(worker);
  }
  CHECK_FALSE(house.is_there(worker));
  CHECK_EQ(house.core.blocked(), 0);
  CHECK_EQ(house.does(other, "RPUSH q a\r\n"), ":1\r\n");
  house.settles();
  CHECK_EQ(house.does(other, "LRANGE q 0 -1\r\n"), "*1\r\n$1\r\na\r\n");
}

TEST_CASE("The state keeps a large reply no longer than its node needs") {
  waiting_room house;
  const auto worker = house.client_comes();
  const auto element = std::string(20'000, 'x');
  SUBCASE("at once") {
    house.does(worker, "RPUSH q " + element + "\r\n");
    CHECK(house.does(worker, "BLPOP q 0\r\n").ends_with(element + "\r\n"));
  }
  SUBCASE("after a while") {
    CHECK_EQ(house.does(worker, "BLPOP q 0\r\n"), "");
    house.does(house.client_comes(), "RPUSH q " + element + "\r\n");
    CHECK(house.hears(worker).ends_with(element + "\r\n"));
  }
  CHECK_LT(testing::dump(house.store).size(), element.size());
  CHECK_EQ(house.does(worker, "LLEN q\r\n"), ":0\r\n");
}

TEST_CASE("Without a leader a command that would wait is refused, and one that waits goes on") {
  waiting_room house;
  const auto worker = house.client_comes();
  house.says(worker, "BLPOP q 0\r\n");
  house.turn_ends();
  house.refuses(house.answered = house.batches.rbegin()->first, refusal::no_leader);
  CHECK(house.hears(worker).starts_with("-CLUSTERDOWN "));
  house.does(worker, "BLPOP q 1\r\n");
  house.passed += 1s;
  house.wakes();
  house.turn_ends();
  house.refuses(house.answered = house.batches.rbegin()->first, refusal::no_leader);
  CHECK_EQ(house.hears(worker), "");
  house.passes(waiting_command::retry_after);
  CHECK_EQ(house.hears(worker), "*-1\r\n");
}

TEST_CASE("The node that leads writes an entry when keys are due and nobody writes") {
  waiting_room house;
  const auto worker = house.client_comes();
  house.does(worker, "SET k v PX 50\r\n");
  auto expected = house.batches.size();
  SUBCASE("it leads") {
    house.leads();
    ++expected;
  }
  SUBCASE("it does not") {
    house.leads(false);
  }
  house.passes(200ms);
  CHECK_EQ(house.batches.size(), expected);
}

} // namespace troupe::resp
