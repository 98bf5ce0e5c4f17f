// Every command of the store's table, on two replicas with different histories: see checked_replicas.hpp.
// `--seed N` plays one seed again; TROUPE_MINUTES=N plays new ones for so long.
#include "app/commands/rdb/dump_values.hpp"
#include "tests/server/redis/checked_replicas.hpp"
#include "tests/support/sanitized.hpp"

#include <chrono>
#include <cstdlib>
#include <map>
#include <random>

namespace troupe::testing::costs {

namespace {

constexpr std::int64_t mib = std::int64_t{1} << 20;

/// Returns `words`, and behind them `part` for each number from `first` on. A `#` in it stands for that number.
line numbered(line words, const line& part, int first, int count) {
  for (int number = first; number < first + count; ++number)
    for (auto each : part) {
      if (const auto at = each.find('#'); at != std::string::npos)
        each.replace(at, 1, std::to_string(number));
      words.push_back(std::move(each));
    }
  return words;
}

/// Draws commands that a gateway would pass on, and has some for each row.
class command_source {
public:
  explicit command_source(std::uint64_t seed) : any_{dice{seed}} {
    any_.files.emplace_back(TROUPE_REDIS_COMMANDS "/replicas.forms");
    for (const auto* group : commands::store_groups())
      for (const auto& row : group->rows)
        if (row.runs_in_store())
          by_row_[row.name];
    const auto lacks_form = [](const auto& each) { return each.second.empty(); };
    for (int left = 500; left > 0 && std::ranges::any_of(by_row_, lacks_form); --left)
      for (int i = 0; i < 1000; ++i)
        if (auto next = draw(); by_row_.at(store_row_of(next)->name).size() < 20)
          by_row_.at(store_row_of(next)->name).push_back(std::move(next));
    for (const auto& each : by_row_)
      REQUIRE_MESSAGE(!lacks_form(each), each.first, " has no form; add one to tests/server/redis/replicas.forms");
  }

  [[nodiscard]] dice& random() { return any_.random; }

  line draw() {
    for (;;) {
      auto next = any_.draw();
      const std::vector<std::string_view> words{next.begin(), next.end()};
      if (const auto* row = store_row_of(next);
          row != nullptr && row->runs_in_store() && commands::check_arguments(*row, words).empty())
        return next;
    }
  }

  line draw_write() {
    for (;;)
      if (auto next = draw(); store_row_of(next)->has(commands::write))
        return next;
  }

  /// Returns a command of each row, in a random order.
  std::vector<line> one_of_each() {
    std::vector<line> all;
    for (const auto& [name, lines] : by_row_) {
      all.push_back(lines[random().below(lines.size())]);
      std::swap(all.back(), all[random().below(all.size())]);
    }
    return all;
  }

private:
  any_commands any_;
  std::map<std::string_view, std::vector<line>> by_row_;
};

/// Replaces each word such as `DUMP:s1` by that key's payload, unless the value is large.
line with_payloads(line words, kv::store& store) {
  for (auto& each : words)
    if (const auto* found = each.starts_with("DUMP:") ? store.state().all.at(0).find(each.substr(5)) : nullptr;
        found != nullptr && found->live_bytes() < mib)
      each = commands::dump::payload_of(*found);
  return words;
}

// -- small values around every threshold ------------------------------------------------------------------------------

/// Returns commands that grow a value past the limits of its small form, shrink it, and perhaps copy it.
std::vector<line> grow_and_shrink(dice& random) {
  const int size = std::array{100, 129, 200, 513, 700}.at(random.below(5));
  const int kept = std::min(size, std::array{3, 40, 100, 128, 512}.at(random.below(5)));
  const auto type = random.below(6);
  const auto key = std::string{"zzahhl"[type]} + std::to_string(1 + random.below(3));
  const std::string long_one(random.below(2) == 0 ? 65 : 5, 'x');
  const std::string name = random.below(2) == 0 ? "#" : "m#";
  std::vector<line> all{{"DEL", key}};
  if (type < 2) {
    all.push_back(numbered({"ZADD", key, "0", long_one}, {"#", name}, 0, size));
    all.push_back(numbered({"ZREM", key, long_one}, {name}, kept, size - kept));
  } else if (type == 2) {
    all.push_back(numbered({"SADD", key, long_one}, {name}, 0, size));
    all.push_back(numbered({"SREM", key, long_one}, {name}, kept, size - kept));
  } else if (type < 5) {
    all.push_back(numbered({"HSET", key, long_one, "v"}, {"f#", "#"}, 0, size));
    if (type == 4)
      all.push_back(numbered({"HEXPIRE", key, "9000", "FIELDS", std::to_string(size)}, {"f#"}, 0, size));
    all.push_back(numbered({"HDEL", key, long_one}, {"f#"}, kept, size - kept));
  } else {
    all.push_back(numbered({"RPUSH", key, long_one}, {name}, 0, size));
    all.push_back({"LTRIM", key, "1", std::to_string(kept)});
  }
  if (random.below(2) == 0)
    all.push_back({"COPY", key, key.substr(0, 1) + std::to_string(1 + random.below(3)), "REPLACE"});
  return all;
}

/// Sends the command alone, beside a write, in TROUPE.ONCE and in a script.
void send_in_every_way(checked_replicas& both, command_source& source, const line& words) {
  auto& random = source.random();
  std::vector<line> transaction{source.draw_write(), words};
  for (auto left = random.below(3); left > 0; --left)
    transaction.push_back(source.draw());
  std::swap(transaction[1], transaction[random.below(transaction.size())]);
  for (auto& each : transaction)
    each = with_payloads(each, both.two.replying);
  const std::vector<line> alone{with_payloads(words, both.two.replying)};
  both.send(transaction, random.below(4) == 0 ? wrapping::once_transaction : wrapping::transaction);
  both.send(alone, wrapping::once);
  both.send(alone, wrapping::none);
  if (random.below(4) == 0)
    both.send(alone, wrapping::script);
}

/// Returns the first fault. The level rises to `level` once the replicas hold values in different forms.
std::string play_small_values(std::uint64_t seed, feature_level level) {
  command_source source{seed};
  auto& random = source.random();
  checked_replicas both{seed % 2 == 0};
  both.two.level = feature::whole_transactions;
  for (int left = 12; left > 0; --left)
    for (const auto& each : grow_and_shrink(random))
      both.send({each}, wrapping::none);
  both.two.level = level;
  for (const auto& of_row : source.one_of_each()) {
    if (random.below(4) == 0) {
      both.limit(64 * mib, mib);
      for (const auto& each : grow_and_shrink(random))
        both.send({each}, wrapping::none);
    }
    const bool is_nearly_full = random.below(8) == 0;
    both.limit(is_nearly_full ? static_cast<std::int64_t>(random.below(2) * random.below(4000)) : 64 * mib, 2000,
               random.below(2) == 0);
    both.two.time += static_cast<std::int64_t>(random.below(20) == 0 ? 500'000'000 : 100'000);
    for (const auto& each : {of_row, source.draw(), source.draw()})
      send_in_every_way(both, source, each);
    if (!both.fault.empty())
      break;
  }
  return both.fault;
}

// -- large values in a full store -------------------------------------------------------------------------------------

/// Writes `count` numbered elements, in commands of an ordinary size.
void fill(checked_replicas& both, const line& words, const line& part, int count) {
  constexpr int most_at_once = 5000;
  for (int first = 0; first < count; first += most_at_once)
    both.two.write(numbered(words, part, first, std::min(most_at_once, count - first)));
}

/// Large values of one type, and commands that work on all their elements.
struct large_family {
  void (*make)(checked_replicas&);
  std::vector<line> greedy;
};

std::vector<large_family> large_families() {
  static const std::string long_member = "#" + std::string(400, 'm');
  return {{[](checked_replicas& both) {
             fill(both, {"RPUSH", "l1"}, {"a", "a", "a", "b"}, 400'000);
           },
           {{"SORT", "l1", "ALPHA", "LIMIT", "0", "1"},
            {"SORT", "l1", "BY", "nosort", "STORE", "l2"},
            {"LPOS", "l1", "a", "COUNT", "0"},
            {"LREM", "l1", "0", "a"}}},
          {[](checked_replicas& both) {
             fill(both, {"SADD", "a1"}, {long_member}, 70'000);
           },
           {{"SUNIONSTORE", "a2", "a1"},
            {"SINTERSTORE", "a2", "a1", "a1"},
            {"SDIFFSTORE", "a1", "a1", "a3"},
            {"SDIFF", "a1", "a3", "a3", "a1"},
            {"COPY", "a1", "a2"},
            {"DUMP", "a1"},
            {"SPOP", "a1", "60000"}}},
          {[](checked_replicas& both) {
             fill(both, {"ZADD", "z1"}, {"3479099956#", "a member with a longer name #"}, 250'000);
           },
           {{"ZUNIONSTORE", "z1", "2", "z1", "z2"},
            {"ZINTERSTORE", "z2", "2", "z1", "z1"},
            {"ZDIFFSTORE", "z2", "2", "z1", "z3"},
            {"ZINTERCARD", "2", "z1", "z1"},
            {"ZRANGESTORE", "z2", "z1", "0", "-1"},
            {"GEOSEARCHSTORE", "g1", "z1", "FROMLONLAT", "0", "0", "BYRADIUS", "30000", "KM"},
            {"ZREMRANGEBYRANK", "z1", "0", "100000"}}},
          {[](checked_replicas& both) {
             both.two.write({"SETRANGE", "s1", "6000000", "x"});
             both.two.write({"SET", "s2", "ab"});
             both.largest_string_bytes = 6 * mib;
             fill(both, {"HSET", "h1"}, {"#", "v"}, 320'000);
           },
           {{"LCS", "s1", "s2"}, {"BITOP", "NOT", "s3", "s1"}, {"HRANDFIELD", "h1", "9"}, {"SETBIT", "s1", "1", "1"}}},
          {[](checked_replicas& both) {
             for (int left = 150'000; left > 0; --left)
               both.two.write({"XADD", "x1", "*", "f", "v"});
             both.two.write({"XGROUP", "CREATE", "x1", "g1", "0"});
             both.two.write({"XGROUP", "CREATE", "x1", "g2", "0"});
             both.two.write({"XREADGROUP", "GROUP", "g1", "c1", "STREAMS", "x1", ">"});
           },
           {{"XREADGROUP", "GROUP", "g1", "c1", "STREAMS", "x1", "0"},
            {"XREADGROUP", "GROUP", "g2", "c1", "STREAMS", "x1", ">"},
            {"XPENDING", "x1", "g1", "-", "+", "1000000"},
            {"XAUTOCLAIM", "x1", "g1", "c2", "0", "0", "COUNT", "1000000", "JUSTID"},
            {"XGROUP", "DELCONSUMER", "x1", "g1", "c1"}}}};
}

/// Returns the first fault. Each of `more` commands is sent in one way, and then the large values are restored.
std::string play_large_values(std::uint64_t seed, feature_level level, const large_family& family, std::size_t more) {
  command_source source{seed};
  checked_replicas both{seed % 2 == 0};
  both.two.level = level;
  family.make(both);
  both.restart();
  both.restarts = false; // It would take most of the time. Restoring the values restarts both.
  const auto snapshot = dump(both.two.replying);
  const auto bytes = both.two.replying.state().all.live_bytes();
  const auto send = [&](const line& words, wrapping how) {
    if (both.two.replying.state().all.at(0).live_bytes() < bytes / 4 * 3)
      for (auto* each : {&both.two.replying, &both.two.other})
        each->load(*view_of(snapshot));
    both.limit(how == wrapping::none ? 1 : static_cast<std::int64_t>(source.random().below(2)) * mib, mib / 4);
    const auto own = with_payloads(words, both.two.replying);
    both.send(how == wrapping::transaction ? std::vector<line>{{"DEL", "up"}, own} : std::vector<line>{own}, how);
  };
  for (const auto& each : family.greedy)
    for (const auto how : {wrapping::transaction, wrapping::once, wrapping::none})
      send(each, how);
  auto others = source.one_of_each();
  others.resize(std::min(more, others.size()));
  for (const auto& each : others)
    send(each, std::array{wrapping::transaction, wrapping::once, wrapping::none}.at(source.random().below(3)));
  return both.fault;
}

/// A full store of 50 sorted sets, or of as many other collections, and transactions that trim each and read it.
struct feeds : checked_replicas {
  static constexpr int count = 50;

  feeds(feature_level level, const line& add, const line& part) {
    two.level = level;
    restarts = false;
    fill(*this, add, part, 3000);
    for (int key = 1; key < count; ++key)
      two.write({"COPY", "0", std::to_string(key)});
    restart();
    limit(0, mib / 4);
  }

  /// A `#` stands for the key.
  std::string trim(const line& write, const line& read, bool reads_last) {
    std::vector<line> lines;
    for (int key = 0; key < count; ++key) {
      lines.insert(reads_last ? lines.begin() : lines.end(), numbered({}, write, key, 1));
      lines.push_back(numbered({}, read, key, 1));
    }
    return send(lines, wrapping::transaction);
  }
};

std::uint64_t number_in(const char* variable) {
  const auto* text = std::getenv(variable);
  return text != nullptr ? std::stoull(text) : 0;
}

} // namespace

TEST_CASE("I50: every command keeps replicas equal, and takes bounded memory") {
  const auto only = number_in("TROUPE_SEED");
  const std::chrono::minutes time{number_in("TROUPE_MINUTES")};
  const auto end = std::chrono::steady_clock::now() + time;
  const auto families = large_families();
  const bool is_soak = time.count() != 0;
  const std::uint64_t first = only != 0 ? only : is_soak ? std::random_device{}() : 1;
  const auto last = only != 0 ? only : families.size();
  auto seed = first;
  for (; is_soak ? std::chrono::steady_clock::now() < end : seed <= last; ++seed) {
    INFO("again: --seed ", seed);
    const bool is_whole = is_soak || only != 0;
    if (is_whole || seed <= 2) // A store and a shard.
      REQUIRE(play_small_values(seed, highest_feature_level) == "");
    if (!is_sanitized())
      REQUIRE(play_large_values(seed, highest_feature_level, families[seed % families.size()], is_whole ? 1000 : 5)
              == "");
  }
  MESSAGE("seeds played: ", (seed - first));
}

TEST_CASE("I50: a transaction over all keys of a full store runs, or is aborted, in bounded memory") {
  if (is_sanitized()) {
    MESSAGE("skipped: this test needs the C library's allocator");
    return;
  }
  const std::string member = "#" + std::string(350, 'm');
  for (const auto level : {feature::whole_transactions, highest_feature_level}) {
    CAPTURE(level);
    const auto check = [level](feeds&& both, const line& write, const line& read) {
      CAPTURE(write.front());
      if (has_feature(level, feature::bounded_trials)) {
        const auto before = both.two.replying.state_hash();
        CHECK(both.trim(write, read, true).starts_with("-EXECABORT Transaction discarded because of: OOM"));
        CHECK(both.two.replying.state_hash() == before);
      }
      CHECK(both.trim(write, read, false).starts_with("*100\r\n"));
      CHECK(both.fault == "");
    };
    check({level, {"ZADD", "0"}, {"#", member}}, {"ZREMRANGEBYSCORE", "#", "-inf", "999"}, {"ZRANGE", "#", "0", "0"});
    check({level, {"RPUSH", "0"}, {"gone", member}}, {"LREM", "#", "0", "gone"}, {"LINDEX", "#", "0"});
  }
}

TEST_CASE("A transaction that changes a large string and reads a large hash copies neither") {
  for (const auto level : {feature::whole_transactions, highest_feature_level}) {
    checked_replicas both;
    both.two.level = level;
    both.two.write({"SETBIT", "active", "96000000", "1"});
    fill(both, {"HSET", "plans"}, {"#", "free"}, 320'000);
    both.limit(64 * mib, mib);
    commands::store_statistics counted;
    const auto entry = as_transaction({{"SETBIT", "active", "7", "1"}, {"HGET", "plans", "7"}});
    CHECK(heap_peak_of([&] { CHECK(both.two.apply(entry) == "*2\r\n:0\r\n$4\r\nfree\r\n"); }) < 64 << 10);
    both.two.replying.add_statistics(counted);
    CHECK(counted.hits == 1);
  }
}

// These show that the checks above can fail. Released logs rely on what level 5 does.
TEST_CASE("At level 5, the test finds replicas that differ, and entries without a bound") {
  CHECK(play_small_values(1, feature::whole_transactions).find("differ") != std::string::npos);
  if (is_sanitized())
    return;
  feeds both{feature::whole_transactions, {"ZADD", "0"}, {"#", "#" + std::string(350, 'm')}};
  both.trim({"ZREMRANGEBYSCORE", "#", "-inf", "999"}, {"ZRANGE", "#", "0", "0"}, true);
  for (const auto& fault : {both.fault, play_large_values(1, feature::whole_transactions, large_families()[0], 0)})
    CHECK(fault.starts_with("the entry takes"));
}

} // namespace troupe::testing::costs
