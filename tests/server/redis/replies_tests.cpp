// Every reply of the state machine is redis-server's, byte for byte, in RESP2 and RESP3. The commands stand in the .txt
// files beside this one, one per line, quoted as in redis-cli; `#` begins a comment, and `~` a line whose reply has no
// order.
#include "app/commands/call.hpp"
#include "tests/server/redis/oracle.hpp"
#include "tests/server/redis/replies.hpp"
#include "tests/server/redis/rules.hpp"
#include "tests/server/redis/state_machine.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <numeric>
#include <string>
#include <thread>
#include <vector>

using namespace troupe;
using namespace troupe::testing;

namespace {

/// Whether two replies are seconds that differ only because the servers were asked `skew` apart.
/// TTL rounds to the nearest second. For the idle time, a second may begin between the two writes or the two reads.
bool is_same_time(const std::vector<std::string>& words, const std::string& one, const std::string& other,
                  std::chrono::nanoseconds skew) {
  using namespace std::chrono_literals;
  const bool is_idle_time = words.size() == 3 && is_word(words[1], "idletime");
  if (!(is_idle_time || is_word(words[0], "ttl")) || !one.starts_with(':') || !other.starts_with(':'))
    return false;
  const auto first = std::stoll(one.substr(1));
  const auto second = std::stoll(other.substr(1));
  return std::min(first, second) >= 0 && std::abs(first - second) <= (skew + (is_idle_time ? 1s : 750ms)) / 1s;
}

/// Plays a file against both. Returns how many replies were compared.
std::size_t compare(const std::filesystem::path& file, bool resp3) {
  oracle redis;
  static_cast<void>(redis.ask({"HELLO", resp3 ? "3" : "2"}));
  troupe::testing::state_machine ours{resp3, true};
  std::ifstream lines{file};
  std::size_t count = 0;
  int number = 0;
  std::array<std::chrono::nanoseconds, 100> took{}; // Of the latest steps, which have set the deadlines that TTL reads.
  for (std::string line; std::getline(lines, line);) {
    ++number;
    const bool has_order = !line.starts_with('~');
    const auto words = words_of(std::string_view{line}.substr(has_order ? 0 : 1));
    if (words.empty() || line.starts_with('#') || stays_as_in_7_0(words))
      continue;
    if (words.front() == "sleep") {
      std::this_thread::sleep_for(std::chrono::milliseconds{std::stoi(words.at(1))});
      continue;
    }
    const auto began = std::chrono::steady_clock::now();
    auto wanted = redis.ask(words);
    if (is_word(words.front(), "select")) {
      ours.select(words.at(1));
      continue;
    }
    auto reply = ours.ask(words);
    took[count % took.size()] = std::chrono::steady_clock::now() - began;
    if (!has_order) {
      wanted = in_order(wanted);
      reply = in_order(reply);
    }
    ++count;
    if (reply != wanted && !is_same_time(words, reply, wanted, std::reduce(took.begin(), took.end())))
      FAIL_CHECK((file.filename().string() + ":" + std::to_string(number) + (resp3 ? " in RESP3: " : ": ")
                  + line.substr(0, 200) + "\n  redis-server " + testing::shown(wanted) + "\n  troupe       "
                  + testing::shown(reply)));
  }
  return count;
}

} // namespace

TEST_CASE("every reply to commands of every data type is redis-server's, byte for byte") {
  std::vector<std::filesystem::path> files;
  for (const auto& each : std::filesystem::directory_iterator{TROUPE_REDIS_COMMANDS})
    if (each.path().extension() == ".txt")
      files.push_back(each.path());
  std::sort(files.begin(), files.end());
  REQUIRE(files.size() >= 10);
  std::size_t count = 0;
  for (const auto& file : files)
    for (const bool resp3 : {false, true})
      count += compare(file, resp3);
  MESSAGE(count, " replies compared");
}
