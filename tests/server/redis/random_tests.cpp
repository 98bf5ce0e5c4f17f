// Random commands of every data type, and redis-server's replies to them. The forms of the commands are in
// random.forms.
// `--seed N` plays one sequence again; TROUPE_MINUTES=N plays new ones for so long.
#include "app/protocol/numbers.hpp"
#include "tests/server/redis/contest.hpp"
#include "tests/server/redis/forms.hpp"
#include "tests/server/redis/replies.hpp"
#include "tests/server/redis/rules.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstdlib>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

using namespace troupe::testing;

namespace {

constexpr std::size_t usual_steps = 300;
constexpr std::size_t most_steps = 2000; ///< So many entries fill several blocks of a stream.

std::uint64_t number_from(const char* variable, std::uint64_t otherwise) {
  const auto* text = std::getenv(variable);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

/// What would take Redis much memory or time, and shows nothing.
bool is_too_much(const std::vector<std::string>& command) {
  static const std::map<std::string, long long> least{
      {"srandmember", -1000}, {"hrandfield", -1000}, {"zrandmember", -1000}};
  static const std::map<std::string, long long> most{
      {"setbit", 10'000'000}, {"setrange", 1'000'000}, {"bitfield", 10'000'000}, {"xautoclaim", 100'000}};
  const auto name = name_of(command);
  return std::any_of(command.begin() + 1, command.end(), [&](const std::string& each) {
    const auto number = std::atoll(each.c_str() + (each.starts_with('#') ? 1 : 0));
    return (least.contains(name) && number < least.at(name)) || (most.contains(name) && number > most.at(name));
  });
}

/// A key that was gone while the sequence is played would be so for one of both first.
bool expires_soon(const std::vector<std::string>& command) {
  static const std::set<std::string> by_place{"expire", "pexpire", "setex", "psetex", "restore", "hexpire", "hpexpire"};
  const auto name = name_of(command);
  for (std::size_t i = 2; i < command.size(); ++i) {
    const auto option = name_of({command[i - 1]});
    const bool has_place = i == 2 && by_place.contains(name);
    const bool in_seconds = has_place ? name == "expire" || name == "hexpire" || name == "setex" : option == "ex";
    const auto time = std::atoll(command[i].c_str());
    if ((has_place || option == "ex" || option == "px") && time > 0 && time < (in_seconds ? 600 : 600'000))
      return true;
  }
  return false;
}

/// Whether a few milliseconds between two servers' clocks could change the reply.
bool needs_same_clock(const std::vector<std::string>& command) {
  const auto name = name_of(command);
  if (name == "xclaim" || name == "xautoclaim")
    return command.size() > 4 && std::atoll(command[4].c_str()) > 0; // The least idle time.
  if (name == "expire" || name == "pexpire")
    return has_word(command, "GT") || has_word(command, "LT");
  return name == "xpending" && has_word(command, "IDLE");
}

std::vector<step> sequence_of(const forms& all, std::uint64_t seed, bool has_same_clock) {
  dice random{seed};
  const auto part = random.below(all.parts());
  const auto draw = [&] {
    auto command = all.draw(random, part);
    while (is_too_much(command) || expires_soon(command) || (!has_same_clock && needs_same_clock(command)))
      command = all.draw(random, part);
    return command;
  };
  const auto size = random.below(10) == 0 ? most_steps : usual_steps;
  std::vector<step> steps;
  while (steps.size() < size) {
    auto& next = steps.emplace_back();
    const auto kind = random.below(50);
    for (auto left = kind == 0 ? 0 : kind < 4 ? 2 + random.below(4) : 1; left > 0; --left)
      next.push_back(draw());
  }
  steps.emplace_back();
  return steps;
}

void play_sequences(contest& both, bool has_same_clock, const std::string& file = "random.forms") {
  using clock = std::chrono::steady_clock;
  const forms all{TROUPE_REDIS_COMMANDS "/" + file};
  const auto only = number_from("TROUPE_SEED", 0);
  const std::chrono::minutes time{number_from("TROUPE_MINUTES", 0)};
  const auto end = clock::now() + time;
  const auto first = only != 0 ? only : time.count() != 0 ? std::random_device{}() : 1;
  const auto last = only != 0 ? only : number_from("TROUPE_SEEDS", has_same_clock ? 40 : 20);
  std::set<std::string> failed; // One failure of each command is told.
  for (auto seed = first; failed.size() < 20 && (time.count() != 0 ? clock::now() < end : seed <= last); ++seed) {
    const auto steps = sequence_of(all, seed, has_same_clock);
    const bool resp3 = seed % 2 == 0;
    const auto found = both.play(steps, resp3);
    if (!found || !failed.insert(name_of(found->command)).second)
      continue;
    const auto fewest = shortened(both, steps, resp3, *found);
    const auto shown_by = both.play(fewest, resp3).value_or(*found);
    const auto text = "seed " + std::to_string(seed) + (resp3 ? " in RESP3" : "") + " (again: --seed "
        + std::to_string(seed) + ")\n" + written(fewest) + "  command      " + written({{shown_by.command}})
        + "  redis-server " + shown(shown_by.wanted) + "\n  troupe       " + shown(shown_by.got);
    FAIL_CHECK(text);
  }
  MESSAGE(both.compared(), " replies compared");
}

} // namespace

TEST_CASE("random commands of every data type get redis-server's replies") {
  contest both;
  play_sequences(both, true);
}

TEST_CASE("random commands get redis-server's replies from three nodes, asked in turn") {
  contest both{three_nodes()};
  play_sequences(both, false);
}

TEST_CASE("random scores have redis-server's digits") {
  oracle redis;
  troupe::testing::state_machine ours{false};
  std::mt19937_64 random{number_from("TROUPE_SEED", 1)};
  for (int round = 0; round < (is_oracle_7_2() ? 1000 : 5); ++round) {
    std::vector<std::string> add{"ZADD", "z"};
    for (int i = 0; i < 1000; ++i) {
      const auto bits = random() % (std::uint64_t{0x7ff} << 52); // Those of a finite number.
      add.push_back(i % 2 == 0 ? std::to_string(bits >> random() % 60) + "e-" + std::to_string(i / 2 % 25)
                               : troupe::commands::text_of(std::bit_cast<double>(i < 20 ? bits >> 52 << 52 : bits)));
      add.push_back(std::to_string(i));
    }
    REQUIRE(ours.ask(add) == redis.ask(add));
    const auto wanted = elements_of(redis.ask({"ZPOPMIN", "z", "1000"}));
    const auto got = elements_of(ours.ask({"ZPOPMIN", "z", "1000"}));
    for (std::size_t i = 0; i < wanted.size(); ++i)
      REQUIRE(got.at(i) == wanted[i]);
  }
}

TEST_CASE("newer commands get the replies of Redis 8 and Valkey 9") {
  for (const auto& [variable, file] :
       {std::pair{"TROUPE_REDIS_8", "redis_8.forms"}, {"TROUPE_VALKEY_9", "valkey_9.forms"}}) {
    const auto* program = std::getenv(variable);
    if (program == nullptr) {
      std::puts("skipped: this test needs newer servers than Debian's; script/soak newer runs it");
      return;
    }
    contest both{program};
    play_sequences(both, true, file);
  }
}
