// Stamps of use, hits and misses, and what a store evicts.
#include "app/store/eviction.hpp"
#include "app/store/execute.hpp"
#include "app/store/memory_entry.hpp"
#include "app/store/store.hpp"
#include "troupe/dice.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <vector>

namespace troupe::eviction_tests {

namespace {

using kv::eviction_policy;
using words = std::vector<std::string>;

constexpr std::int64_t ample = 1 << 30;
constexpr std::int64_t margin = 1 << 14;

std::string key_numbered(std::uint64_t number) {
  return std::to_string(100'000 + number);
}

struct cache {
  explicit cache(eviction_policy policy = eviction_policy::allkeys_lru, std::int64_t room = ample) : policy{policy} {
    options.counts_frequency = kv::is_lfu(policy);
    store.set_options(options);
    limit(room);
  }

  std::string apply(const std::string& content, bool is_awaited = true) {
    answer_list answers;
    command one{log_index{++index}, term_number{1}, 1000 * now, content, 3};
    one.is_awaited = is_awaited;
    static_cast<void>(store.apply({&one, 1}, answers));
    return answers.bytes;
  }
  std::string query(const std::string& content) {
    answer_list answers;
    store.query(content, answers);
    return answers.bytes;
  }
  [[nodiscard]] std::string encode(kv::opcode code, const words& arguments) const {
    std::string content{static_cast<char>(code)};
    commands::call_header header;
    header.asked_at = code == kv::opcode::ask ? now : 0;
    commands::append_call(content, header, std::vector<std::string_view>{arguments.begin(), arguments.end()});
    return content;
  }
  std::string write(const words& arguments) { return apply(encode(kv::opcode::call, arguments)); }
  std::string read(const words& arguments) { return query(encode(kv::opcode::ask, arguments)); }
  bool has(const std::string& key) { return read({"EXISTS", key}) == ":1\r\n"; }

  /// Leaves the store so much room.
  void limit(std::int64_t room) {
    memory_limits limits{.most_growth = store.state().account.growth + room, .margin = margin, .limit = ample};
    limits.policy = static_cast<std::uint64_t>(policy);
    apply(commands::memory_entry(0, limits));
  }
  /// Returns the `count` worst keys of a sample.
  std::vector<commands::eviction_candidate> choose(std::size_t count, std::uint64_t share = commands::whole_share) {
    auto sample = commands::read_eviction_sample(query(commands::candidates_query(policy, share, now)));
    auto found = sample.value_or(commands::eviction_sample{}).candidates;
    std::ranges::sort(found, std::greater{}, &commands::eviction_candidate::score);
    found.resize(std::min(count, found.size()));
    return found;
  }
  void evict(const std::vector<commands::eviction_candidate>& victims) {
    apply(commands::evict_entry(2 * ample, victims));
  }
  commands::store_statistics figures() {
    commands::store_statistics sums;
    store.add_statistics(sums);
    return sums;
  }

  eviction_policy policy;
  commands::replica_options options;
  kv::store store{};
  std::uint64_t index = 0;
  std::int64_t now = 1'700'000'000'000;
};

/// The same number of keys, by exact LRU.
struct exact_cache {
  bool use(std::uint64_t key, std::size_t capacity) {
    const auto found = places.find(key);
    const bool is_hit = found != places.end();
    if (is_hit)
      order.erase(found->second);
    places[key] = order.insert(order.end(), key);
    for (; order.size() > capacity; order.pop_front())
      places.erase(order.front());
    return is_hit;
  }

  std::list<std::uint64_t> order;
  std::map<std::uint64_t, std::list<std::uint64_t>::iterator> places;
};

} // namespace

TEST_CASE("Under a Zipf load, LRU and LFU hit at most two points less often than exact LRU") {
  constexpr std::uint64_t seed = 1;
  constexpr std::size_t capacity = 1000;
  constexpr int requests = 40'000;
  CAPTURE(seed);
  std::vector<std::uint64_t> sums{0};
  for (std::uint64_t rank = 1; rank <= 10'000; ++rank)
    sums.push_back(sums.back() + 100'000'000 / rank);
  for (const auto policy : {eviction_policy::allkeys_lru, eviction_policy::allkeys_lfu}) {
    CAPTURE(kv::name_of(policy));
    dice chance{seed};
    cache ours{policy};
    exact_cache exact;
    int behind = 0;
    for (int i = 0; i < requests; ++i, ours.now += 1) {
      const auto rank =
          static_cast<std::uint64_t>(std::ranges::upper_bound(sums, chance.below(sums.back())) - sums.begin());
      const bool is_hit = ours.read({"GET", key_numbered(rank)}) != "$-1\r\n";
      if (!is_hit)
        ours.write({"SET", key_numbered(rank), "v"});
      if (ours.store.size() == capacity + 25)
        ours.evict(ours.choose(50, commands::whole_share * 400 / capacity));
      behind += (exact.use(rank, capacity) ? 1 : 0) - (is_hit ? 1 : 0);
    }
    CHECK(ours.figures().evicted_keys > 5 * capacity);
    CHECK(behind < requests / 50);
  }
}

TEST_CASE("Each policy names its own worst key") {
  const std::map<eviction_policy, std::string> worst{{eviction_policy::allkeys_lru, "old"},
                                                     {eviction_policy::allkeys_lfu, "rare"},
                                                     {eviction_policy::volatile_lru, "old-ttl"},
                                                     {eviction_policy::volatile_lfu, "rare-ttl"},
                                                     {eviction_policy::volatile_ttl, "soon"}};
  for (const auto& [policy, key] : worst) {
    cache one{policy};
    const std::vector<words> writes{{"SET", "old", "v"},
                                    {"SET", "old-ttl", "v", "EX", "9000"},
                                    {"SET", "soon", "v", "EX", "1000"},
                                    {"SET", "rare", "v"},
                                    {"SET", "rare-ttl", "v", "EX", "9000"}};
    for (const auto& each : writes) {
      one.write(each);
      for (int reads = each[1] == "rare" ? 0 : each[1] == "rare-ttl" ? 1 : 300; reads > 0; --reads)
        one.read({"GET", each[1]});
      one.now += 1000;
    }
    one.evict(one.choose(1));
    const bool is_kept = one.has(key);
    CHECK_MESSAGE(!is_kept, kv::name_of(one.policy));
    CHECK(one.store.size() == 4);
  }
}

TEST_CASE("An evict entry spares what has changed, and stops once there is room") {
  cache one{eviction_policy::volatile_random};
  for (const auto* key : {"persisted", "rewritten", "same"})
    one.write({"SET", key, "v", "EX", "100"});
  one.write({"SET", "plain", "v"});
  const auto victims = one.choose(9);
  REQUIRE(victims.size() == 3);
  one.write({"PERSIST", "persisted"});
  one.write({"APPEND", "rewritten", "w"});
  one.apply(commands::evict_entry(1, victims));
  CHECK(one.store.size() == 4);
  one.evict(victims);
  CHECK_FALSE(one.has("same"));
  CHECK(one.store.size() == 3);
  CHECK(one.figures().evicted_keys == 1);
}

TEST_CASE("An evict entry does nothing once the policy is noeviction") {
  cache one;
  one.write({"SET", "k", "v"});
  const auto victims = one.choose(1);
  REQUIRE(victims.size() == 1);
  one.policy = eviction_policy::noeviction;
  one.limit(0);
  one.evict(victims);
  CHECK(one.has("k"));
}

TEST_CASE("Writes without room evict for themselves, alike at replicas with other reads and indexes") {
  for (std::size_t policy = 1; policy < kv::eviction_policy_names.size(); ++policy) {
    CAPTURE(policy);
    cache one{static_cast<eviction_policy>(policy), 20'000};
    cache other{one.policy, 20'000};
    other.index += 3; // As behind a script's pieces, which the speculative state does not count.
    for (std::uint64_t i = 0; i < 1000; ++i) {
      const words set{"SET", key_numbered(i), "v", "EX", "100"};
      REQUIRE(one.write(set) == "+OK\r\n");
      REQUIRE(one.read({"GET", key_numbered(i)}) == "$1\r\nv\r\n");
      other.write(set);
    }
    CHECK(one.store.state().all.live_bytes() <= 20'000 + margin / 4);
    CHECK(one.store.state().all.live_bytes() > 19'000 + margin / 4);
    CHECK(one.store.state_hash() == other.store.state_hash());
  }
}

TEST_CASE("A large write does not evict itself, but a key cannot grow past the margin") {
  cache one{eviction_policy::allkeys_lru, 1000};
  REQUIRE(one.write({"SET", "large", std::string(14'000, 'x')}) == "+OK\r\n");
  CHECK(one.has("large"));
  for (int i = 0; i < 100; ++i) {
    one.write({"APPEND", "large", std::string(1000, 'x')});
    REQUIRE(one.store.state().all.live_bytes() <= 1000 + margin);
  }
}

TEST_CASE("A volatile policy answers OOM once no key has a deadline") {
  cache one{eviction_policy::volatile_lru, 1000};
  one.write({"SET", "volatile", "v", "EX", "100"});
  std::uint64_t keys = 0;
  while (keys < 100 && one.write({"SET", key_numbered(keys), "v"}) == "+OK\r\n")
    ++keys;
  CHECK(one.write({"SET", "more", "v"}).starts_with("-OOM"));
  CHECK_FALSE(one.has("volatile"));
  CHECK(one.store.size() == keys);
}

TEST_CASE("No key is evicted for a write that cannot fit") {
  cache one;
  one.write({"SET", "k", "v"});
  one.limit(0);
  CHECK(one.write({"SETRANGE", "large", "10000000", "x"}).starts_with("-OOM"));
  CHECK(one.write({"SET", "large", std::string(1 << 17, 'x')}).starts_with("-OOM"));
  CHECK(one.has("k"));
}

TEST_CASE("Each key of a read counts once, at the replica that answers it") {
  cache one;
  one.write({"SET", "k", "v", "PX", "5000"});
  one.write({"SADD", "s", "m"});
  one.read({"MGET", "k", "none", "k"});
  one.read({"SINTER", "s", "s"});
  one.write({"COPY", "none", "to"});
  one.apply(one.encode(kv::opcode::ask, {"GET", "k"}), false);
  REQUIRE(one.read({"TOUCH", "k"}).starts_with('?'));
  const auto figures = one.figures();
  CHECK(figures.hits == 4);
  CHECK(figures.misses == 2);
  CHECK(figures.deadline_sums[0] == static_cast<double>(one.now + 5000));
  CHECK(one.figures().hits == 0);
}

TEST_CASE("A read resets the idle time, also at a leader that only gets its sample") {
  cache leader;
  cache follower;
  for (auto* each : {&leader, &follower}) {
    each->write({"MSET", "read", "v", "inspected", "v"});
    each->now += 60'000;
  }
  follower.read({"GET", "read"});
  follower.read({"TTL", "inspected"});
  CHECK(leader.read({"OBJECT", "IDLETIME", "read"}) == ":60\r\n");
  leader.query(commands::reads_query(follower.figures().read_samples, leader.now));
  for (auto* each : {&leader, &follower}) {
    CHECK(each->read({"OBJECT", "IDLETIME", "read"}) == ":0\r\n");
    CHECK(each->read({"OBJECT", "IDLETIME", "inspected"}) == ":60\r\n");
  }
  CHECK(leader.read({"OBJECT", "FREQ", "read"}).starts_with("-ERR An LFU maxmemory policy is not selected"));
}

TEST_CASE("A write that changes nothing is a use of its key, at every replica") {
  for (const auto& write :
       {words{"SET", "k", "v", "NX"}, {"SADD", "k", "m"}, {"HSETNX", "k", "f", "v"}, {"ZADD", "k", "1", "m"}}) {
    cache follower;
    follower.write(write);
    follower.now += 60'000;
    follower.apply(follower.encode(kv::opcode::call, write), false);
    CHECK_MESSAGE(follower.read({"OBJECT", "IDLETIME", "k"}) == ":0\r\n", write.front());
  }
}

TEST_CASE("OBJECT FREQ begins at 5, rises with use, outlasts SET, and falls by the minute") {
  cache one{eviction_policy::allkeys_lfu};
  const words frequency{"OBJECT", "FREQ", "k"};
  one.write({"SET", "k", "v", "EX", "9000"});
  CHECK(one.read(frequency) == ":5\r\n");
  one.read({"GET", "k"});
  CHECK(one.read(frequency) == ":6\r\n");
  one.write({"SET", "k", std::string(500, 'v')});
  const auto kept = std::stoi(one.read(frequency).substr(1));
  CHECK(kept >= 6);
  one.now += 180'000;
  CHECK(std::stoi(one.read(frequency).substr(1)) == kept - 3);
  CHECK(one.read({"OBJECT", "IDLETIME", "k"}).starts_with("-ERR An LFU maxmemory policy is selected"));
}

} // namespace troupe::eviction_tests
