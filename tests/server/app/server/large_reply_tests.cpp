// Replies share large values with the store, and such values cross a connection at a pace while others ask.
#include "app/commands/strings/shared_values.hpp"
#include "tests/server/app/fake_gateway.hpp"
#include "tests/server/app/resp_text.hpp"
#include "troupe/dice.hpp"

#include <doctest/doctest.h>

#include <sys/mman.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>

namespace troupe::resp::large_reply_tests {

using namespace std::chrono_literals;
using resp_text::bulk;
using resp_text::request;

namespace {

constexpr std::size_t mebibyte = std::size_t{1} << 20;

/// No two places of it are alike, so a misplaced piece shows.
std::string value_of(std::size_t size, std::uint64_t first = 0) {
  std::string value;
  while (value.size() < size)
    value += std::to_string(first++) + ' ';
  value.resize(size);
  return value;
}

server_limits piece_per_millisecond() {
  server_limits limits;
  limits.each.transfer_rate = 1000 * outbox::piece_bytes;
  return limits;
}

struct sharing_node : fake_gateway {
  explicit sharing_node(const server_limits& limits = piece_per_millisecond()) : fake_gateway{limits} {}

  /// The answers to a query, which the client does not hear yet.
  std::shared_ptr<const answer_list> answers_to(const words& query) {
    says(reader, request(query));
    turn_ends();
    answered = batches.rbegin()->first;
    return executes(answered);
  }
  /// Only the alarms that the server has asked for wake it.
  void lets_pass(duration time) {
    passed += time;
    if (std::erase_if(wake_ups, [this](instant each) { return each <= now(); }) > 0)
      wakes();
  }
  void sets(const std::string& key, const std::string& value) {
    REQUIRE_EQ(asks(reader, request({"SET", key, value})), "+OK\r\n");
  }

  std::uint64_t reader = client_comes();
  std::uint64_t other = client_comes();
};

/// Returns the bytes of this process that were barred from huge pages. Otherwise a bar outlasts its buffer in the heap.
std::size_t lift_bars_on_huge_pages() {
  std::vector<std::pair<void*, std::size_t>> barred;
  std::pair<void*, std::size_t> mapping{};
  std::ifstream mappings{"/proc/self/smaps"};
  for (std::string line; std::getline(mappings, line);)
    if (line.find('-') < line.find(' '))
      std::istringstream{line} >> mapping.first;
    else if (line.starts_with("Size:"))
      mapping.second = std::stoull(line.substr(5)) * 1024;
    else if (line.starts_with("VmFlags:") && line.find(" nh") != std::string::npos)
      barred.push_back(mapping);
  std::size_t sum = 0;
  for (const auto& [start, size] : barred)
    sum += ::madvise(start, size, MADV_HUGEPAGE) == 0 ? size : 0;
  return sum;
}

words drawn_command(dice& chance) {
  const auto key = [&] { return "{k}" + std::to_string(chance.below(3)); };
  const auto size = chance.chance(30) ? chance.below(50) : commands::least_shared_bytes - 2 + chance.below(5);
  switch (chance.below(12)) {
  case 0:
  case 1: return {"SET", key(), value_of(size, chance.below(1000))};
  case 2: return {"APPEND", key(), "more"};
  case 3: return {"SETRANGE", key(), "5", std::to_string(chance.roll())};
  case 4: return {chance.chance(50) ? "DEL" : "GETDEL", key()};
  case 5: return {"SELECT", std::to_string(chance.below(2))};
  case 6: return {"CLIENT", "REPLY", "SKIP"};
  case 7: return {"PING"};
  case 8: return {"MGET", key(), "{k}none", key(), key()};
  default: return {"GET", key()};
  }
}

} // namespace

TEST_IN_BOTH_MODES("GET and MGET copy no large value, and their replies keep it whatever is written meanwhile") {
  const auto value = value_of(commands::least_shared_bytes);
  const std::vector<words> writes{{"SET", "k", value_of(value.size(), 7)},
                                  {"SETRANGE", "k", "9", "other"},
                                  {"SETBIT", "k", "1", "1"},
                                  {"APPEND", "k", "x"},
                                  {"DEL", "k"},
                                  {"FLUSHALL"}};
  for (const auto& write : writes)
    for (const words& query : {words{"GET", "k"}, words{"MGET", "k"}}) {
      CAPTURE(write.front());
      CAPTURE(query.front());
      sharing_node node;
      node.sets("k", value);
      const auto answers = node.answers_to(query);
      const auto batch = node.answered;
      CHECK_LT(answers->bytes.size(), 20);
      node.accepts(batch);
      REQUIRE_FALSE(node.asks(node.other, request(write)).starts_with('-'));
      node.delivers(batch, answers);
      const auto expected = (query.front() == "MGET" ? "*1\r\n" : "") + bulk(value);
      CHECK((node.hears(node.reader) == expected));
      CHECK((answers->whole().at(0) == expected));
    }
}

TEST_IN_BOTH_MODES("Clients hear the same from a store that shares values as from one that copies them") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    dice chance{seed};
    sharing_node sharing;
    fake_node copying;
    const auto client = copying.connect();
    std::string pipeline = seed % 2 == 0 ? "CLIENT REPLY SKIP\r\nHELLO 3\r\n" : "";
    for (int i = 0; i < 40; ++i)
      pipeline += request(drawn_command(chance));
    pipeline += "PING\r\nECHO end\r\n";
    auto expected = copying.ask(client, pipeline);
    auto heard = sharing.asks(sharing.reader, pipeline);
    for (int round = 0; round < 100; ++round) {
      expected += copying.ask(client, {});
      heard += sharing.asks(sharing.reader, {});
    }
    REQUIRE(expected.ends_with("end\r\n"));
    CHECK((heard == expected));
  }
}

TEST_IN_BOTH_MODES("A shared value waits behind an earlier reply that is not there yet") {
  sharing_node node;
  const auto value = value_of(commands::least_shared_bytes);
  node.sets("k", value);
  node.says(node.reader, "EXISTS k\r\n");
  node.turn_ends();
  const auto earlier = node.answered = node.batches.rbegin()->first;
  node.accepts(earlier);
  CHECK(node.asks(node.reader, "GET k\r\n").empty());
  REQUIRE_EQ(node.answered, earlier + 1);
  node.answers(earlier);
  const auto heard = node.hears(node.reader);
  CHECK((heard.substr(heard.find("\r\n") + 2) == bulk(value)));
}

TEST_IN_BOTH_MODES("Shared values count against the limit of a reply, and the error shares none") {
  sharing_node node;
  node.sets("k", value_of(mebibyte));
  words query(50, "k");
  query.front() = "MGET";
  CHECK(node.asks(node.reader, request(query)) == "-ERR the reply would exceed the limit of 48 MiB; ask for less\r\n");
}

TEST_IN_BOTH_MODES("A large value that may have expired is not shared, but asked for through the log") {
  sharing_node node;
  node.sets("k", value_of(mebibyte));
  REQUIRE_EQ(node.asks(node.reader, "PEXPIRE k 5\r\n"), ":1\r\n");
  const auto answers = node.answers_to({"GET", "k"});
  CHECK(answers->at(0).starts_with(commands::ask_through_log));
  CHECK(answers->shared.empty());
}

TEST_IN_BOTH_MODES("A large reply goes at once to a client that is alone, and at the transfer rate beside others") {
  sharing_node node;
  const auto value = value_of(2 * mebibyte);
  node.sets("k", value);
  CHECK((node.asks(node.reader, "GET k\r\n") == bulk(value)));

  REQUIRE_EQ(node.asks(node.other, "GET none\r\n"), "$-1\r\n");
  auto heard = node.asks(node.reader, "GET k\r\nPING\r\n");
  CHECK_LE(heard.size(), 3 * outbox::piece_bytes);
  CHECK_EQ(node.asks(node.other, "GET none\r\n"), "$-1\r\n");
  int milliseconds = 0;
  for (; !heard.ends_with("PONG\r\n") && milliseconds < 100; ++milliseconds) {
    node.lets_pass(1ms);
    heard += node.hears(node.reader);
  }
  CHECK((heard == bulk(value) + "+PONG\r\n"));
  CHECK_GE(milliseconds, 28);
  CHECK_LE(milliseconds, 33);
}

TEST_IN_BOTH_MODES("A large reply that another node has copied goes at the transfer rate, too") {
  sharing_node node;
  const auto value = value_of(2 * mebibyte);
  node.sets("k", value);
  REQUIRE_EQ(node.asks(node.other, "GET none\r\n"), "$-1\r\n");
  const auto answers = node.answers_to({"GET", "k"});
  node.delivers(node.answered, std::make_shared<const answer_list>(answers->whole()));
  auto heard = node.hears(node.reader);
  int milliseconds = 0;
  for (; heard.size() < bulk(value).size() && milliseconds < 100; ++milliseconds) {
    node.lets_pass(1ms);
    heard += node.hears(node.reader);
  }
  CHECK((heard == bulk(value)));
  CHECK_GE(milliseconds, 28);
  CHECK_LE(milliseconds, 33);
}

TEST_IN_BOTH_MODES("A large argument is read at the transfer rate beside others") {
  sharing_node node;
  const auto bytes = request({"ECHO", value_of(2 * mebibyte)});
  int least = 0;
  int most = 0;
  SUBCASE("alone") {}
  SUBCASE("beside others") {
    REQUIRE_EQ(node.asks(node.other, "GET none\r\n"), "$-1\r\n");
    least = 28;
    most = 33;
  }
  int milliseconds = 0;
  for (std::size_t at = 0; at < bytes.size() && milliseconds < 100;)
    if (node.connections.at(node.reader).is_read) {
      node.says(node.reader, std::string_view{bytes}.substr(at, outbox::piece_bytes));
      at += outbox::piece_bytes;
    } else {
      node.lets_pass(1ms);
      ++milliseconds;
    }
  CHECK_GE(milliseconds, least);
  CHECK_LE(milliseconds, most);
  CHECK((node.hears(node.reader) == bulk(value_of(2 * mebibyte))));
}

TEST_IN_BOTH_MODES("A large argument fills small pages beside others") {
  if (!std::filesystem::exists("/sys/kernel/mm/transparent_hugepage")) {
    std::puts("skipped: this test needs a kernel with transparent huge pages");
    return;
  }
  for (const bool is_beside_others : {false, true}) {
    CAPTURE(is_beside_others);
    sharing_node node;
    if (is_beside_others)
      REQUIRE_EQ(node.asks(node.other, "GET none\r\n"), "$-1\r\n");
    lift_bars_on_huge_pages();
    node.says(node.reader, "*2\r\n$4\r\nECHO\r\n$" + std::to_string(8 * mebibyte) + "\r\n" + value_of(2 * mebibyte));
    CHECK((lift_bars_on_huge_pages() >= 5 * mebibyte) == is_beside_others);
  }
}

TEST_IN_BOTH_MODES("A value counts whole against the bound of all replies, also when most of it is out") {
  server_limits limits;
  limits.together.output_bytes = 7 * mebibyte / 2;
  sharing_node node{limits};
  node.sets("k", value_of(mebibyte));
  std::vector<std::uint64_t> stalled;
  for (int i = 0; i < 10; ++i) {
    const auto id = stalled.emplace_back(node.client_comes());
    node.says(id, "GET k\r\n");
    node.turn_ends();
    node.answers(node.batches.rbegin()->first);
    for (int piece = 0; piece < 14; ++piece)
      node.step(event::written{id, std::exchange(node.connections.at(id).wire, {}).size()});
  }
  CHECK_EQ(std::ranges::count_if(stalled, [&](auto id) { return node.is_there(id); }), 3);
}

TEST_IN_BOTH_MODES("A client that reads a long reply is not idle") {
  auto limits = piece_per_millisecond();
  limits.each.transfer_rate = mebibyte;
  sharing_node node{limits};
  const auto value = value_of(4 * mebibyte);
  node.sets("k", value);
  REQUIRE_EQ(node.asks(node.other, "CONFIG SET timeout 1\r\nGET none\r\n"), "+OK\r\n$-1\r\n");
  auto heard = node.asks(node.reader, "GET k\r\n");
  for (int i = 0; i < 500 && heard.size() < bulk(value).size(); ++i) {
    static_cast<void>(node.asks(node.other, "GET none\r\n"));
    node.lets_pass(20ms);
    heard += node.hears(node.reader);
  }
  CHECK((heard == bulk(value)));
}

TEST_IN_BOTH_MODES("A node that stops sends the rest of a large reply without pauses") {
  sharing_node node;
  const auto value = value_of(2 * mebibyte);
  node.sets("k", value);
  REQUIRE_EQ(node.asks(node.other, "GET none\r\n"), "$-1\r\n");
  auto heard = node.asks(node.reader, "GET k\r\n");
  node.step(event::stop{});
  node.lets_pass(2ms);
  CHECK((heard + node.hears(node.reader) == bulk(value)));
}

} // namespace troupe::resp::large_reply_tests
