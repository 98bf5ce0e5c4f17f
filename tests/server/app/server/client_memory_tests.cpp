// The shares of the memory limit for clients, slow reads at shards, and memory that goes back to the system.
#include "app/admin/metrics.hpp"
#include "app/health/status.hpp"
#include "app/node/heap_trimmer.hpp"
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <fstream>

namespace troupe::resp::client_memory_tests {

namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t mebibyte = std::uint64_t{1} << 20;

std::string set_large(std::string_view key, std::size_t bytes) {
  return "SETRANGE " + std::string{key} + ' ' + std::to_string(bytes - 1) + " x\r\n";
}

/// Has a limit of 16 MiB, and so a share of 4 MiB for output.
struct node_over_share {
  node_over_share() {
    house.asks(other, set_large("large", 8 * mebibyte));
    house.asks(other, "CONFIG SET maxmemory 16mb\r\n");
    house.says(greedy, "GET large\r\n");
    house.asks(other, "GET small\r\n");
    REQUIRE(house.core.holders().output >= 7 * mebibyte);
  }
  void let_pass(duration time) {
    house.passed += time;
    house.step(event::watch_memory{});
  }

  fake_gateway house;
  std::uint64_t greedy = house.client_comes();
  std::uint64_t other = house.client_comes();
};

} // namespace

TEST_CASE_FIXTURE(node_over_share, "Over the share for output, a client that reads nothing for a second is closed") {
  let_pass(100ms);
  let_pass(900ms);
  CHECK(house.is_there(greedy));
  let_pass(100ms);
  CHECK_FALSE(house.is_there(greedy));
  CHECK(house.core.holders().output == 0);
  CHECK(house.asks(other, "SET a 1\r\n") == "+OK\r\n");
}

TEST_CASE_FIXTURE(node_over_share, "A client that reads slowly gets a reply that is larger than the share") {
  for (int round = 0; round < 10; ++round) {
    house.step(event::written{greedy, std::exchange(house.connections.at(greedy).wire, {}).size()});
    let_pass(500ms);
  }
  CHECK(house.is_there(greedy));
}

TEST_CASE("A large value counts once towards the share, however many clients await it") {
  fake_gateway house;
  const auto other = house.client_comes();
  house.asks(other, set_large("large", mebibyte));
  house.asks(other, "CONFIG SET maxmemory 16mb\r\n");
  std::vector<std::uint64_t> readers(200);
  for (auto& each : readers) {
    house.says(each = house.client_comes(), "GET large\r\n");
    house.asks(other, "GET small\r\n");
  }
  CHECK(house.core.holders().output >= mebibyte);
  CHECK(house.core.holders().output < 2 * mebibyte + readers.size() * outbox::piece_bytes); // Each socket has a piece.
  for (const auto each : readers)
    CHECK(house.hears(each).size() > mebibyte);
  CHECK(house.core.holders().output == 0);
  CHECK(house.core.node().repeated.bytes() == 0);
}

TEST_CASE("Writes that return large values are paced like reads") {
  fake_gateway house;
  const auto client = house.client_comes();
  house.asks(client, set_large("large", mebibyte));
  std::string pipeline;
  for (int i = 0; i < 400; ++i)
    pipeline += "GETEX large EX 1000\r\n";
  house.says(client, pipeline);
  house.turn_ends();
  CHECK(house.handed_in().back() == "command 8");
}

TEST_CASE("Behind a slow read in a shard's log, only the client's commands for that shard wait") {
  fake_gateway house{[] {
    server_limits limits;
    limits.is_sharded = true;
    return limits;
  }()};
  house.core.node().level = 3;
  const auto client = house.client_comes();
  house.says(client, "RPUSH a 1\r\nLRANGE a 0 -1\r\nSET b 1\r\nGET b\r\nRPUSH a 2\r\n");
  house.turn_ends();
  REQUIRE(house.handed_in().back() == "command 4");
  std::string marks;
  for (const auto& each : house.lists.at(house.last_batch))
    marks += house.factory->is_repeatable(each.content.view()) ? 'r' : '-';
  CHECK(marks == "-r--");
  CHECK(house.asks(client, "PING\r\n") == ":1\r\n*1\r\n$1\r\n1\r\n+OK\r\n$1\r\n1\r\n:2\r\n+PONG\r\n");
}

TEST_CASE("The status names what holds the memory, the largest first") {
  node_status status;
  status.peer.id = peer_id{1};
  status.is_memory_full = true;
  status.holders = {.keys = 2 * mebibyte, .sessions = 9 * mebibyte};
  const auto json = status_json(status);
  CHECK(json.find("at node 1, replies stored for TROUPE.ONCE hold 9 MiB, keys 2 MiB") != std::string::npos);
  CHECK(json.find(R"("memory_held_by":{"keys":2097152,"sessions":9437184,)") != std::string::npos);
}

TEST_CASE("The status names a limit that an empty node exceeds, also that of another node") {
  node_status status;
  status.peer.id = peer_id{1};
  status.is_memory_full = true;
  status.holders = {.input = 100};
  CHECK(status_json(status).find("0 MiB") == std::string::npos);
  status.memory[peer_id{2}] = memory_report{.limit = 1024, .needed = 900'000};
  const auto json = status_json(status);
  CHECK(json.find("node 2 has a maxmemory of 1024 bytes, but needs at least 900000 bytes") != std::string::npos);
  CHECK(json.find("delete keys") == std::string::npos);
}

TEST_CASE("Trimming follows a fall of the needed memory, goes on for minutes, and ends") {
  trim_schedule trims;
  const instant start{};
  CHECK_FALSE(trims.note(100 * mebibyte, start));
  CHECK_FALSE(trims.note(95 * mebibyte, start));
  REQUIRE(trims.note(50 * mebibyte, start) == start);
  CHECK_FALSE(trims.note(0, start)); // A round is under way.
  CHECK(trims.end_round(100ms, start) == start + 5s);
  auto now = start;
  while (const auto next = trims.end_round({}, now))
    now = *next;
  CHECK(now > start + 2min);
}

TEST_CASE("Used memory follows the node's own counts, and not the heap") {
  fake_gateway house;
  auto& node = house.core.node();
  node_status status{};
  const auto used = [&] { return metric_source{status, node}.memory().used; };
  const auto idle = used();
  const std::string uncounted(mebibyte, 'x');
  node.stores.live_bytes = status.holders.keys = 100;
  status.holders.output = 20;
  node.log_window_bytes = 3;
  CHECK(used() == idle + 123);
  CHECK(uncounted.back() == 'x');
}

TEST_CASE("A round of trimming ends, and returns all that it has borrowed") {
  heap_trimmer trimmer;
  for (int steps = 0; trimmer.step(0); ++steps)
    REQUIRE(steps < 10'000);
  CHECK(trimmer.borrowed_blocks() == 0);
}

TEST_CASE("Near a resource limit, trimming borrows nothing that writers may need") {
  const std::string resident(16 * mebibyte, 'x');
  std::uint64_t pages = 0;
  std::ifstream{"/proc/self/statm"} >> pages;
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_AS, &before) == 0);
  auto tight = before;
  tight.rlim_cur = std::min<rlim_t>(before.rlim_cur, pages * static_cast<rlim_t>(::sysconf(_SC_PAGESIZE)) / 2 * 3);
  heap_trimmer trimmer;
  REQUIRE(::setrlimit(RLIMIT_AS, &tight) == 0);
  const bool goes_on = trimmer.step(0);
  REQUIRE(::setrlimit(RLIMIT_AS, &before) == 0);
  CHECK_FALSE(goes_on);
  CHECK(resident.back() == 'x');
}

} // namespace troupe::resp::client_memory_tests
