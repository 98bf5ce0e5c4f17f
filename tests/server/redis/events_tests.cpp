// Each command of the .txt files publishes the keyspace events that it publishes in redis-server, in the same order.
#include "app/kv/command.hpp"
#include "app/protocol/words.hpp"
#include "tests/server/redis/oracle.hpp"
#include "tests/server/redis/rules.hpp"
#include "tests/server/redis/state_machine.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <thread>

namespace troupe::testing::events_tests {

namespace {

/// All classes but `x`: the two servers remove expired keys at different moments.
const std::string event_classes = "Eg$lshztn";

class event_source {
public:
  event_source() {
    kv::append_subscriptions_head(entry_, {1, 1, 1}, true);
    kv::append_argument(entry_, "=notify-keyspace-events " + event_classes);
    REQUIRE(machine.all().shared().channels.apply(entry_.substr(1), std::int64_t{1} << 60, nullptr));
    machine.all().context().feed = &feed_;
  }

  std::string take_events() {
    std::string all;
    for (const auto& each : std::exchange(feed_, {}).items)
      all += std::get<kv::message_feed::message>(each).body.view();
    return all;
  }

  state_machine machine{false, true};

private:
  std::string entry_;
  kv::message_feed feed_;
};

std::string take_events(server_connection& subscriber) {
  std::string all;
  for (auto next = elements_of(subscriber.ask({"PING"})); next.size() == 4; next = elements_of(subscriber.receive()))
    all += next[2] + next[3];
  return all;
}

/// Returns how many commands had events.
std::size_t compare(const std::filesystem::path& file) {
  oracle redis;
  server_connection subscriber{redis.connect()};
  REQUIRE(redis.ask({"CONFIG", "SET", "notify-keyspace-events", event_classes}) == "+OK\r\n");
  static_cast<void>(subscriber.ask({"PSUBSCRIBE", "*"}));
  event_source ours;
  std::ifstream lines{file};
  std::size_t count = 0;
  int number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    const auto words = words_of(std::string_view{line}.substr(line.starts_with('~') ? 1 : 0));
    if (words.empty() || line.starts_with('#') || stays_as_in_7_0(words))
      continue;
    if (words.front() == "sleep") {
      std::this_thread::sleep_for(std::chrono::milliseconds{std::stoi(words.at(1))});
      continue;
    }
    static_cast<void>(redis.ask(words));
    if (is_word(words.front(), "select"))
      ours.machine.select(words.at(1));
    else
      static_cast<void>(ours.machine.ask(words));
    const auto wanted = take_events(subscriber);
    const auto events = ours.take_events();
    count += wanted.empty() ? 0 : 1;
    CHECK_MESSAGE((events == wanted), file.filename().string(), ":", number, ": ", line.substr(0, 200),
                  "\n  redis-server ", shown(wanted), "\n  troupe       ", shown(events));
  }
  return count;
}

} // namespace

TEST_CASE("every command publishes the keyspace events that it publishes in redis-server") {
  std::size_t count = 0;
  for (const auto& each : std::filesystem::directory_iterator{TROUPE_REDIS_COMMANDS})
    count += each.path().extension() == ".txt" ? compare(each.path()) : 0;
  CHECK(count > 1000);
}

} // namespace troupe::testing::events_tests
