// A node's clients while a leader reports a long script.
#include "app/commands/scripts/function_statistics.hpp"
#include "messages/single_entry.hpp"
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::resp::long_script_tests {

using namespace std::chrono_literals;

namespace {

evaluation_report running_at(std::uint64_t leader, duration age) {
  return {no_group, peer_id{leader}, term_number{1}, 1, age, false, evaluation_phase::running};
}

} // namespace

TEST_CASE("long scripts: only their own node answers BUSY, and only while reports come") {
  fake_gateway house;
  const auto id = house.client_comes();
  const auto self = house.core.node().home.node;
  house.step(running_at(self, 4s));
  CHECK(house.asks(id, "SET k 1\r\n") == "+OK\r\n");
  house.step(running_at(self + 1, 5s));
  CHECK(house.asks(id, "INCR k\r\n") == ":2\r\n");
  house.step(running_at(self, 6s));
  CHECK(house.asks(id, "INCR k\r\n").starts_with("-BUSY Redis is busy running a script"));
  house.passed += long_scripts::validity;
  CHECK(house.asks(id, "INCR k\r\n") == ":3\r\n");
}

TEST_CASE("long scripts: SCRIPT KILL replies OK only once the leader has reported the kill") {
  fake_gateway house;
  const auto id = house.client_comes();
  auto report = running_at(house.core.node().home.node + 1, 1s);
  house.step(report);
  REQUIRE(house.asks(id, "SCRIPT KILL\r\n").empty());
  SUBCASE("killed") {
    report.is_killed = true;
    house.step(report);
    house.passed += 20ms;
  }
  SUBCASE("the leader is lost") {
    house.passed += long_scripts::validity;
  }
  house.wakes();
  CHECK(house.hears(id) == (report.is_killed ? "+OK\r\n" : "-NOTBUSY No scripts in execution right now.\r\n"));
}

TEST_IN_BOTH_MODES("long scripts: FUNCTION STATS stops waiting for the store once a function is reported") {
  fake_gateway house;
  house.core.node().level = 2;
  const auto id = house.client_comes();
  house.says(id, "FUNCTION STATS\r\n");
  house.turn_ends();
  auto report = running_at(house.core.node().home.node, 6s);
  report.label = commands::function_label("f", {});
  house.step(report);
  house.passed += 50ms;
  house.wakes();
  CHECK(house.hears(id).find("name\r\n$1\r\nf\r\n$7\r\ncommand\r\n*0\r\n$11\r\nduration_ms\r\n:6050\r\n")
        != std::string::npos);
  CHECK(house.asks(id, "PING\r\n") // The store's late answer arrives meanwhile.
        == "-BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.\r\n");
}

TEST_CASE("long scripts: a report carries its label to other nodes") {
  auto report = running_at(1, 5us);
  report.label = "f";
  const auto message = make_forward(report, peer_id{2});
  CHECK(decode_evaluation_report(message.about, first_entry(message.block).content).value().label == "f");
}

TEST_IN_BOTH_MODES("long scripts: a client is idle neither while it waits, nor just after its reply") {
  fake_gateway house;
  const auto idle = house.client_comes();
  const auto waiting = house.client_comes();
  REQUIRE(house.asks(idle, "CONFIG SET timeout 3\r\nSET k 1\r\n") == "+OK\r\n+OK\r\n");
  house.says(waiting, "INCR k\r\n");
  house.turn_ends();
  house.passed += 20s;
  house.wakes();
  CHECK_FALSE(house.is_there(idle));
  REQUIRE(house.asks(waiting, "") == ":2\r\n");
  house.passed += 2s;
  house.wakes();
  CHECK(house.is_there(waiting));
  house.passed += 2s;
  house.wakes();
  CHECK_FALSE(house.is_there(waiting));
}

} // namespace troupe::resp::long_script_tests
