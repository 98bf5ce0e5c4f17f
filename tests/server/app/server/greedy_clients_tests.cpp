// No client keeps the event loop for long, or makes its node hold memory that nothing counts.
#include "tests/server/app/fake_gateway.hpp"
#include "tests/server/app/resp_text.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <string>
#include <vector>

namespace troupe::resp::greedy {

using resp_text::request;

std::string times(std::size_t count, std::string_view text) {
  std::string all;
  for (; count > 0; --count)
    all += text;
  return all;
}

words with(words first, std::size_t count, const std::string& word) {
  first.insert(first.end(), count, word);
  return first;
}

words with_keys(words first, std::size_t count) {
  for (std::size_t i = 0; i < count; ++i)
    first.push_back("key" + std::to_string(i));
  return first;
}

server_limits with_bounds(std::size_t input_bytes, std::size_t output_bytes) {
  server_limits limits;
  limits.together = {output_bytes, input_bytes};
  return limits;
}

/// Each reading of the clock finds a millisecond gone. A slice then has about ten quanta.
class slow_gateway : public fake_gateway {
public:
  using fake_gateway::fake_gateway;
  duration turn_time() const override { return turn_time_ += std::chrono::milliseconds{1}; }
  void next_turn() {
    turn_time_ = {};
    step(server_due{server_due::next_turn});
  }

private:
  mutable duration turn_time_{};
};

void report_changes(fake_gateway& house) {
  for (const auto& each : std::exchange(house.news, {}))
    house.step(each);
}

std::uint64_t caching_client_of(fake_gateway& house, const words& options = {}) {
  const auto id = house.client_comes();
  words command{"CLIENT", "TRACKING", "ON"};
  command.insert(command.end(), options.begin(), options.end());
  REQUIRE(house.asks(id, "HELLO 3\r\n" + request(command)).ends_with("+OK\r\n"));
  return id;
}

constexpr std::string_view all_invalidated = ">2\r\n$10\r\ninvalidate\r\n_\r\n";

// -- time ------------------------------------------------------------------------------------------------------------

TEST_IN_BOTH_MODES("A pipeline of slow commands stops with its time slice, and takes turns with other clients") {
  slow_gateway house;
  const auto greedy = house.client_comes();
  const auto modest = house.client_comes();
  house.says(greedy, times(1000, "CLIENT ID\r\n"));
  auto replies = house.hears(greedy);
  CHECK(replies == times(10, ":1\r\n"));
  house.says(modest, "PING\r\n");
  house.next_turn();
  CHECK(house.hears(modest) == "+PONG\r\n");
  house.ends_input(greedy);
  int turns = 0;
  for (; turns < 1000 && house.is_there(greedy); ++turns) {
    house.next_turn();
    const auto more = house.hears(greedy);
    CHECK(more.size() <= 4 * 20);
    replies += more;
  }
  CHECK(replies == times(1000, ":1\r\n"));
  CHECK(turns < 200);
}

TEST_IN_BOTH_MODES("Commands that wait for a time slice run, though their client hangs up") {
  slow_gateway house;
  const auto id = house.client_comes();
  house.says(house.client_comes(), times(100, "CLIENT ID\r\n"));
  house.says(id, times(1000, "INCR n\r\n"));
  house.hangs_up(id);
  const auto other = house.client_comes();
  for (int i = 0; i < 100; ++i)
    house.next_turn();
  house.asks(other, "");
  CHECK(house.asks(other, "GET n\r\n") == "$4\r\n1000\r\n");
}

TEST_CASE("A few commands of the node in a transaction run together, though others wait") {
  slow_gateway house;
  const auto id = house.client_comes();
  house.says(house.client_comes(), times(500, "CONFIG SET slowlog-max-len 2\r\n"));
  house.says(id, "MULTI\r\nCONFIG SET slowlog-max-len 1\r\nCONFIG GET slowlog-max-len\r\nEXEC\r\n");
  std::string replies;
  for (int i = 0; i < 20; ++i) {
    house.next_turn();
    replies += house.asks(id, "");
  }
  CHECK(replies.ends_with("slowlog-max-len\r\n$1\r\n1\r\n"));
}

TEST_CASE("The node's commands in a transaction take many time slices, and one reply") {
  slow_gateway house;
  const auto id = house.client_comes();
  house.says(id, "MULTI\r\n" + times(100, "CLIENT ID\r\n") + "INCR n\r\nEXEC\r\nPING\r\n");
  house.next_turn();
  CHECK(house.asks(id, "").ends_with("+QUEUED\r\n"));
  std::string replies;
  int turns = 0;
  for (; turns < 100 && !replies.ends_with("+PONG\r\n"); ++turns) {
    house.next_turn();
    replies += house.hears(id);
  }
  CHECK(turns > 5);
  CHECK(replies == "*101\r\n" + times(100, ":1\r\n") + ":1\r\n+PONG\r\n");
}

TEST_CASE("Clients that await the same status receive it over several turns, without another request") {
  slow_gateway house;
  for (int i = 0; i < 101; ++i)
    house.says(house.client_comes(), "INFO clients\r\n");
  house.step(node_status{}); // For the first one, which has asked alone.
  house.step(node_status{});
  const auto served = [&] {
    return std::ranges::count_if(house.connections, [](const auto& each) { return !each.second.wire.empty(); });
  };
  CHECK(served() <= 11);
  for (int i = 0; i < 30; ++i)
    house.next_turn();
  CHECK(served() == 101);
  CHECK(house.questions == 2);
}

TEST_CASE("Thousands of connections of a deleted user end over several turns, and none runs a command meanwhile") {
  slow_gateway house;
  const auto admin = house.client_comes();
  REQUIRE(house.asks(admin, "ACL SETUSER app on nopass +@all\r\n") == "+OK\r\n");
  for (int i = 0; i < 4000; ++i) {
    house.next_turn();
    REQUIRE(house.asks(house.client_comes(), "AUTH app any\r\n") == "+OK\r\n");
  }
  house.next_turn();
  house.asks(admin, "ACL DELUSER app\r\n");
  const auto ended = [&] {
    return std::ranges::count_if(house.connections, [](const auto& each) { return each.second.is_told_all; });
  };
  CHECK(ended() < 4000);
  CHECK(house.asks(house.last_client, "PING\r\n") == "");
  for (int i = 0; i < 1000; ++i)
    house.next_turn();
  CHECK(ended() == 4000);
}

TEST_CASE("Thousands of idle clients are closed over several turns, but not one that sends a command meanwhile") {
  slow_gateway house;
  REQUIRE(house.asks(house.client_comes(), "CONFIG SET timeout 1\r\n") == "+OK\r\n");
  for (int i = 0; i < 8000; ++i)
    house.client_comes();
  house.next_turn();
  house.passed += std::chrono::seconds{2};
  house.wakes();
  REQUIRE(house.core.size() > 4000);
  CHECK(house.core.size() < 8000);
  house.says(house.last_client, "PING\r\n");
  for (int i = 0; i < 10; ++i)
    house.next_turn();
  CHECK(house.core.size() == 1);
  CHECK(house.hears(house.last_client) == "+PONG\r\n");
  house.passed += std::chrono::seconds{2};
  house.wakes();
  CHECK(house.core.size() == 0);
}

TEST_CASE("CLIENT KILL walks thousands of clients over several turns, and spares those that connect meanwhile") {
  struct row {
    std::string commands;
    std::string replies;
    std::size_t clients_left;
  };
  const std::string queued = "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n";
  for (const auto& each : std::vector<row>{
           {"CLIENT KILL TYPE normal\r\nPING\r\n", ":8000\r\n+PONG\r\n", 2},
           {"CLIENT KILL USER default SKIPME no\r\nPING\r\n", ":8001\r\n", 2}, // The caller's connection lingers.
           {"CLIENT KILL ADDR 127.0.0.1:9\r\n", ":8000\r\n", 2},
           {"CLIENT KILL 127.0.0.1:10\r\n", "-ERR No such client\r\n", 8002},
           {"MULTI\r\nINCR n\r\nCLIENT KILL TYPE normal\r\nINCR n\r\nEXEC\r\n", queued + "*3\r\n:1\r\n:8000\r\n:2\r\n",
            2}}) {
    CAPTURE(each.commands);
    slow_gateway house;
    const auto killer = house.client_comes();
    for (int i = 0; i < 8000; ++i)
      house.client_comes();
    auto replies = house.asks(killer, each.commands);
    CHECK(replies != each.replies);
    CHECK(house.core.size() > 7000);
    const auto newcomer = house.client_comes();
    for (int i = 0; i < 40; ++i) {
      const auto before = house.core.size();
      house.next_turn();
      CHECK(before - house.core.size() < 4000);
      replies += house.hears(killer);
    }
    CHECK(replies == each.replies);
    CHECK(house.core.size() == each.clients_left);
    CHECK(house.is_there(newcomer));
  }
}

TEST_CASE("CLIENT LIST walks thousands of clients over several turns, and lists each once") {
  slow_gateway house;
  const auto asker = house.client_comes();
  for (int i = 0; i < 3000; ++i)
    house.client_comes();
  auto reply = house.asks(asker, "CLIENT LIST\r\n");
  CHECK(reply.empty());
  for (int i = 0; i < 40; ++i) {
    house.next_turn();
    reply += house.hears(asker);
  }
  CHECK(std::ranges::count(reply, '\n') == 3001 + 2);
}

/// Its clock is the processor time of this thread, which a busy machine does not raise.
class timed_gateway : public fake_gateway {
public:
  duration turn_time() const override { return thread_time() - iteration_began_; }

  /// Runs `first`, and more turns while the client has work. Returns the longest turn.
  duration longest_turn(std::uint64_t id, const auto& first) {
    iteration_began_ = thread_time();
    first();
    auto longest = turn_time();
    do {
      iteration_began_ = thread_time();
      step(server_due{server_due::next_turn});
      asks(id, "");
      if (std::exchange(questions, 0) > 0)
        step(node_status{});
      report_changes(*this);
      longest = std::max(longest, turn_time());
    } while (core.node().slice.is_over());
    return longest;
  }

private:
  static duration thread_time() {
    timespec time{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return std::chrono::seconds{time.tv_sec} + std::chrono::nanoseconds{time.tv_nsec};
  }

  duration iteration_began_ = thread_time();
};

/// Returns uses of a command that are as large as its arity allows, or that repeat it.
std::vector<std::string> greedy_uses(const commands::command& row) {
  const auto bar = row.name.find('|');
  words name{std::string{row.name.substr(0, bar)}};
  if (bar != std::string_view::npos)
    name.emplace_back(row.name.substr(bar + 1));
  const auto least = static_cast<std::size_t>(std::abs(row.arity)) - name.size();
  const auto large = "*" + std::string(100'000, 'a') + "b*";
  std::vector uses{request(with(name, least, large)),
                   times(row.runs_in_store() ? 1 : 20, request(with(name, least, "1")))};
  if (row.arity < 0) {
    uses.push_back(request(with(name, 6000, "client")));
    uses.push_back(request(with(with(name, 1, large), 6000, "1")));
  }
  return uses;
}

TEST_CASE("No command of the table, with large arguments and beside 5,000 connections, keeps the loop for long") {
  timed_gateway house;
  while (house.last_client < 5000)
    house.client_comes();
  const auto monitor = house.client_comes();
  const auto caching = caching_client_of(house, {"BCAST"});
  house.asks(monitor, "MONITOR\r\n");
  for (const auto& row : all_commands().listed())
    for (const auto& use : greedy_uses(row)) {
      CAPTURE(row.name);
      const auto id = house.client_comes();
      house.longest_turn(id, [&] { house.says(id, request({"SET", std::string(200'000, 'a'), "v"})); });
      // The shortest election timeout by default.
      CHECK(house.longest_turn(id, [&] { house.says(id, use); }) < std::chrono::milliseconds{500});
      house.hangs_up(id);
      house.core.node().paused = {};
      house.hears(monitor);
      house.asks(caching, "");
      house.batches.clear();
    }
  const auto last = house.client_comes();
  house.longest_turn(last, [&] { house.says(last, "SET still served\r\n"); });
  CHECK(house.hears(monitor).ends_with("\"still\" \"served\"\r\n"));
  CHECK(house.core.open_batches() == 0);
  CHECK(house.is_there(caching));
}

// -- what a node builds itself ---------------------------------------------------------------------------------------

TEST_IN_BOTH_MODES("Commands that the node executes have limits for arguments and replies") {
  fake_gateway house;
  const auto id = house.client_comes();
  CHECK(house.asks(id, request(with({"COMMAND", "INFO"}, 100'000, "client")))
        == "-ERR this command takes 16384 arguments at most; send fewer at a time\r\n");
  CHECK(house.asks(id, request(with({"COMMAND", "INFO"}, 16'000, "client")))
        == "-ERR the reply would exceed the limit of 16 MiB; ask for less\r\n");
  const std::string large(std::size_t{17} << 20, 'x');
  CHECK(bool{house.asks(id, request({"ECHO", large})) == resp_text::bulk(large)});

  const auto replies =
      house.asks(id, "MULTI\r\n" + times(8, request(with({"COMMAND", "INFO"}, 4000, "client"))) + "EXEC\r\n");
  CHECK(replies.size() < kv::max_answer_bytes + 1024);
  CHECK(bool{replies.ends_with("-ERR the reply would exceed the limit of 48 MiB; ask for less\r\n")});
}

TEST_CASE("CONFIG GET limits its patterns, and COMMAND GETKEYS takes any command") {
  fake_gateway house;
  const auto id = house.client_comes();
  CHECK(house.asks(id, request(with({"CONFIG", "GET"}, 17, times(200, "[a-z]")))).starts_with("-ERR the patterns"));
  CHECK(house.asks(id, request(with({"COMMAND", "GETKEYS", "DEL"}, 20'000, "k"))).starts_with("*20000\r\n"));
}

TEST_CASE("Names, settings and prefixes have limits") {
  fake_gateway house;
  const auto id = house.client_comes();
  const std::string name(most_name_bytes + 1, 'n');
  for (const auto& each : {words{"CLIENT", "SETNAME", name}, words{"CLIENT", "SETINFO", "LIB-NAME", name},
                           words{"CLIENT", "SETINFO", "LIB-VER", name}, words{"HELLO", "2", "SETNAME", name}})
    CHECK(house.asks(id, request(each)).starts_with("-ERR a name may have 4096 bytes"));
  CHECK(house.asks(id, request({"CLIENT", "SETNAME", name.substr(1)})) == "+OK\r\n");
  CHECK(house.asks(id, request({"CONFIG", "SET", "masteruser", times(5, name)})).ends_with("16384 bytes at most\r\n"));
  words many{"CLIENT", "TRACKING", "ON", "BCAST"};
  for (std::size_t i = 0; i < most_prefixes; ++i)
    many.insert(many.end(), {"PREFIX", std::to_string(i) + ":"});
  CHECK(house.asks(id, request(many)) == "+OK\r\n");
  CHECK(house.asks(id, "CLIENT TRACKING ON BCAST PREFIX more\r\n").starts_with("-ERR a client may track 1024"));
  house.hangs_up(id);
  CHECK(house.core.node().tracked->prefixes() == 0);
}

TEST_CASE("A command is refused if its keys times the user's patterns are too many") {
  fake_gateway house;
  const auto id = house.client_comes();
  words rules{"ACL", "SETUSER", "app", "on", "nopass", "+@all"};
  for (int i = 0; i < 1000; ++i)
    rules.push_back("~" + std::to_string(i) + ":*");
  REQUIRE(house.asks(id, request(rules) + "AUTH app any\r\n") == "+OK\r\n+OK\r\n");
  auto keys = with({"EXISTS"}, 100'000, "999:k");
  CHECK(house.asks(id, request(keys)) == ":0\r\n");
  for (std::size_t i = 1; i < keys.size(); i += 2)
    keys[i] = "998:k";
  CHECK(house.asks(id, request(keys)).starts_with("-ERR too many keys to check"));
  REQUIRE(house.asks(id, request({"ACL", "SETUSER", "app", "resetkeys", "~*" + std::string(600, '?') + "x*"}))
          == "+OK\r\n");
  CHECK(house.asks(id, request(with({"EXISTS"}, 8000, std::string(700, 'k') + 'x'))).starts_with("-ERR too many keys"));
}

// -- pushes ----------------------------------------------------------------------------------------------------------

TEST_IN_BOTH_MODES("MONITOR cuts a long command, and monitors that do not read stay within the bound of all output") {
  auto limits = with_bounds(std::size_t{256} << 20, std::size_t{8} << 20);
  limits.each.piece_bytes *= 2; // The line is not paced then.
  fake_gateway house{limits};
  for (int i = 0; i < 100; ++i)
    house.asks(house.client_comes(), "MONITOR\r\n");
  const auto writer = house.client_comes();
  CHECK(house.asks(writer, request({"EXISTS", "{t}" + std::string(3'000'000, 'k'), "{t}other"})) == ":0\r\n");
  CHECK(house.connections.at(1).ended == "replies of all clients exceed their bound");
  CHECK(house.core.size() == 1 + 7);
  const auto line = house.hears(100);
  CHECK(line.size() < 1'050'000);
  CHECK(bool{line.ends_with(" more bytes)\" \"... (1 more arguments)\"\r\n")});
}

TEST_CASE("A read of very many keys, or of a very long one, is followed by an invalidation of all keys") {
  fake_gateway house;
  const auto id = caching_client_of(house);
  for (const auto& each : {with_keys({"EXISTS"}, kv::most_tracked_keys + 1), words{"EXISTS", std::string(20'000, 'k')}})
    CHECK(house.asks(id, request(each)) == ":0\r\n" + std::string{all_invalidated});
  CHECK(house.core.node().tracked->keys() == 0);
}

TEST_CASE("Changes that would take too many invalidations become one of all keys") {
  fake_gateway house;
  for (int i = 0; i < 200; ++i)
    caching_client_of(house, {"BCAST", "PREFIX", "key"});
  const auto writer = house.client_comes();
  house.asks(writer, "SET key 1\r\n");
  report_changes(house);
  CHECK(house.hears(200) == ">2\r\n$10\r\ninvalidate\r\n*1\r\n$3\r\nkey\r\n");
  house.asks(writer, request(with_keys({"MSET"}, 4000)));
  report_changes(house);
  CHECK(house.hears(200) == all_invalidated);
}

TEST_CASE("A changed key reaches the clients of all its prefixes, and no others") {
  fake_gateway house;
  const words prefixes{"", "a", "aa", "ab", "aba", "abb", "abc", "abcd", "abcde", "b"};
  for (const auto& each : prefixes)
    caching_client_of(house, {"BCAST", "PREFIX", each});
  const auto writer = house.client_comes();
  for (const std::string key : {"abcd", "abbz", "ac", "c", ""}) {
    house.asks(writer, request({"SET", key, "v"}));
    report_changes(house);
    for (std::size_t i = 0; i < prefixes.size(); ++i)
      CHECK_MESSAGE(house.hears(i + 1).empty() != key.starts_with(prefixes[i]), key, " and ", prefixes[i]);
  }
}

TEST_CASE("The table of tracked keys has a limit in bytes, and shrinks in small steps") {
  const auto table = std::make_shared<tracking_table>();
  caching_client client{table, 1, {}};
  std::uint64_t count = 0;
  for (; !table->is_over_limit(); ++count)
    table->remember(std::to_string(count) + std::string(16'000, 'k'), 1);
  CHECK(count < 17'000);
  table->limit_keys(1);
  CHECK(table->shrink() == tracking_table::client_list{1});
  const auto invalidated = client.order().take_due(0).size();
  CHECK(invalidated > 0);
  CHECK(invalidated < 100);
  CHECK(table->keys() == count - invalidated);
}

TEST_CASE("The keys that a departed client has tracked are freed in small steps") {
  tracking_table table;
  for (int key = 0; key < 20'000; ++key)
    table.remember(std::to_string(key), 1);
  CHECK(table.receive({}, 0).empty());
  CHECK(table.keys() == 0);
  int steps = 0;
  for (; table.needs_shrinking(); ++steps)
    CHECK(table.shrink().empty());
  CHECK(steps == 10);
}

// -- memory ----------------------------------------------------------------------------------------------------------

TEST_IN_BOTH_MODES("What a connection remembers between commands counts as its input") {
  fake_gateway house{with_bounds(100'000, std::size_t{1} << 30)};
  const auto modest = house.client_comes();
  const auto greedy = house.client_comes();
  REQUIRE(house.asks(modest, "WATCH k\r\nMULTI\r\nINCR k\r\n") == "+OK\r\n+OK\r\n+QUEUED\r\n");
  const std::string key(10'000, 'k');
  const auto repeat = [&](const std::string& bytes) {
    for (int i = 0; i < 20; ++i)
      house.asks(greedy, bytes);
  };
  SUBCASE("watched keys") {
    repeat(request({"WATCH", key}));
  }
  SUBCASE("commands of the store in a transaction") {
    house.asks(greedy, "MULTI\r\n");
    repeat(request({"GET", key}));
  }
  SUBCASE("empty arguments in a transaction") {
    house.asks(greedy, "MULTI\r\n");
    repeat(request(with({"PING"}, 500, "")));
  }
  SUBCASE("prefixes") {
    if (sharded_mode::is_on)
      return; // Shards refuse CLIENT TRACKING.
    house.asks(greedy, request({"CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", times(6, key)}));
  }
  SUBCASE("a blocked command") {
    house.asks(greedy, request(with(with({"BLPOP"}, 11, key), 1, "0")));
  }
  const auto& its = house.connections.at(greedy);
  CHECK((its.is_told_all || its.ended));
  CHECK(house.asks(modest, "EXEC\r\n") == "*1\r\n:1\r\n");
}

TEST_CASE("One byte behind a large command does not keep that command's buffer") {
  const client_limits limits;
  parser input{limits};
  const auto bytes = request({"SET", "k", std::string(4'000'000, 'v')}) + "*";
  for (const auto part : {std::string_view{bytes}.substr(0, 100), std::string_view{bytes}.substr(100)}) {
    input.feed(part);
    while (input.next() == parser::outcome::command)
      input.drop_command();
    input.settle();
  }
  CHECK(input.held_bytes() == 1);
  CHECK(input.room().size() < 1000);
}

class guarded_gateway : public fake_gateway {
public:
  guarded_gateway() : fake_gateway{with_bounds(100'000, 100'000)} {
    core.node().settings = server_settings{server_settings::pairs{{"requirepass", "secret"}}};
    user = client_comes();
    REQUIRE(asks(user, "AUTH secret\r\n") == "+OK\r\n");
  }
  std::uint64_t user = 0;
};

TEST_IN_BOTH_MODES("Clients that have not logged in hold little, and take no room from a user") {
  guarded_gateway house;
  for (int i = 0; i < 200; ++i) {
    const auto id = house.client_comes();
    house.says(id, times(680, "PING\r\n"));
    REQUIRE(house.core.find(id)->core.output_bytes() < 1100);
    REQUIRE_FALSE(house.connections.at(id).is_read);
  }
  const std::string value(90'000, 'v');
  const auto command = request({"ECHO", value});
  house.says(house.user, command.substr(0, 89'000));
  CHECK(bool{house.asks(house.user, command.substr(89'000)) == resp_text::bulk(value)});
  CHECK(house.core.size() == 201);
  CHECK(house.hears(house.last_client) == times(680, "-NOAUTH Authentication required.\r\n"));
  CHECK(house.asks(house.last_client, "AUTH secret\r\nPING\r\n") == "+OK\r\n+PONG\r\n");
}

TEST_IN_BOTH_MODES("A command before the login has 20 KiB at most") {
  guarded_gateway house;
  const std::string word(16'384, 'w');
  CHECK(house.asks(house.client_comes(), request({"AUTH", "name", word})).starts_with("-WRONGPASS"));
  const std::pair<std::string, std::string> refused[] = {{request({"AUTH", word, word}), "unauthenticated bulk length"},
                                                         {word, "too big inline request"},
                                                         {times(100, "a ") + "\r\n", "too big inline request"},
                                                         {"*" + word, "too big mbulk count string"},
                                                         {"*1\r\n$" + word, "too big bulk count string"}};
  for (const auto& [bytes, error] : refused)
    CHECK(house.asks(house.client_comes(), bytes) == "-ERR Protocol error: " + error + "\r\n");
}

TEST_IN_BOTH_MODES("At the limit of clients, the oldest that has not logged in makes room") {
  guarded_gateway house;
  const auto older = house.client_comes();
  const auto newer = house.client_comes();
  house.step(event::make_room{1}); // The user alone fills the node.
  CHECK(house.core.size() == 3);
  house.step(event::make_room{3});
  CHECK_FALSE(house.is_there(older));
  CHECK(house.asks(newer, "AUTH secret\r\n") == "+OK\r\n");
  house.step(event::make_room{2});
  CHECK(house.core.size() == 2);
}

} // namespace troupe::resp::greedy
