// WATCH at feature level 3, in the store.
#include "app/store/execute.hpp"
#include "app/store/transaction.hpp"
#include "app/store/watching.hpp"
#include "tests/server/app/kv_world.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

using namespace troupe;

namespace {

using watch_list = std::vector<commands::watched_key>;

struct watched_store {
  std::string apply(std::string_view content, state_machine& to) const {
    const troupe::command entry{log_index{index}, term_number{1}, 1000 * now, content, 3};
    answer_list answers;
    REQUIRE(to.apply({&entry, 1}, answers) == 1);
    return answers.bytes;
  }
  std::string apply(std::string_view content) {
    ++index;
    return apply(content, machine);
  }

  static std::string entry_of(const std::string& line, std::uint8_t database = 0) {
    std::istringstream text{line};
    std::vector<std::string> words;
    for (std::string word; text >> word;)
      words.push_back(word);
    commands::call_header header;
    header.database = database;
    auto content = testing::encoded(kv::opcode::call, {});
    commands::append_call(content, header, std::vector<std::string_view>{words.begin(), words.end()});
    return content;
  }

  /// Executes commands that are separated by commas.
  void run(const std::string& lines, std::uint8_t database = 0) {
    std::istringstream text{lines};
    for (std::string line; std::getline(text, line, ',');) {
      const auto reply = apply(entry_of(line, database));
      REQUIRE_MESSAGE(!reply.starts_with('-'), reply);
    }
  }

  watch_list watch(std::string_view key, std::uint8_t database = 0) {
    std::string content;
    commands::append_watch(content, database, {&key, 1}, most_rows);
    const auto reply = apply(content);
    REQUIRE(reply == ':' + std::to_string(index) + "\r\n");
    return {{database, index, std::string{key}, true}};
  }

  static std::string transaction_on(const watch_list& watched) {
    auto content = testing::encoded(kv::opcode::exec, {});
    commands::append_transaction(content, false, watched, {});
    return content;
  }
  bool executes(const watch_list& watched) { return apply(transaction_on(watched)) == "*0\r\n"; }

  /// As if other keys were written in every bucket.
  void write_elsewhere() { machine.state().all.shared().changed_at.fill(++index); }
  bool executes_among_writes(const watch_list& watched) {
    write_elsewhere();
    return executes(watched);
  }
  std::size_t rows() { return machine.state().all.shared().watches.size(); }

  kv::store machine;
  std::uint64_t index = 0;
  std::int64_t now = 1'000'000;
  std::uint64_t most_rows = commands::most_watched_keys;
};

struct watch_case {
  std::string before; ///< The WATCH of `k` follows.
  std::string between;
  bool is_change;
};

/// As Redis 7.0 decides them.
std::vector<watch_case> watch_cases() {
  const std::string stream = "XADD k 1-1 f v, XADD k 2-2 f v, XGROUP CREATE k g 0, "
                             "XREADGROUP GROUP g c COUNT 1 STREAMS k >";
  return {{"", "SET o v, DEL k, EXPIRE k 1, SET k v XX, SINTERSTORE k none, ZADD k XX 1 a, LTRIM k 0 -1", false},
          {"", "SET k v, DEL k", true},
          {"", "SET k v, FLUSHALL", true},
          {"", "XGROUP CREATE k g $ MKSTREAM", true},
          {"SET o v", "FLUSHDB", false},
          {"MSET o v p v", "FLUSHALL", false},
          {"MSET o v p v", "SWAPDB 0 1", false},
          {"SET o v", "RENAME o k", true},
          {"SET o v", "COPY o k DB 1", false},
          {"SET o v", "TROUPE IMPORT BEGIN 1 FLUSH, TROUPE IMPORT APPLY 1 1 here 0 3 SET o v", false},
          {"", "TROUPE IMPORT BEGIN 1, TROUPE IMPORT APPLY 1 1 here 0 3 SET k v", true},
          {"SET k v", "SET k v", true},
          {"SET k v", "EXPIRE k 100", true},
          {"SET k v", "FLUSHDB", true},
          {"MSET k v o v", "FLUSHALL", true},
          {"SET k v", "SWAPDB 0 1, SWAPDB 0 1", true},
          {"SET k v", "MOVE k 1", true},
          {"SET k v", "RENAME k o", true},
          {"SET k v, MOVE k 1", "SWAPDB 1 0", true},
          {"SET k v", "SWAPDB 0 0, SWAPDB 1 2, RENAME k k, COPY k o, SETNX k w, PERSIST k, GETEX k, TOUCH k", false},
          {"SET k v", "SETBIT k 0 0, BITFIELD k SET u1 0 0 INCRBY u1 0 0", false},
          {"RPUSH k a b", "LPOP k 0, LREM k 0 z, LINSERT k BEFORE z y", false},
          {"RPUSH k a b", "LTRIM k 0 -1", true},
          {"SADD k a, SADD o a", "SADD k a, SREM k z, SMOVE k k a, SMOVE o k a", false},
          {"ZADD k 1 a", "ZADD k 1 a, ZINCRBY k 0 a, ZREM k z, ZREMRANGEBYSCORE k 5 6", false},
          {"HSET k f v", "HDEL k z, HSETNX k f w", false},
          {"HSET k f v", "HSET k f v", true},
          {"PFADD k a", "PFADD k a, PFMERGE o k", false},
          {"PFADD k a", "PFCOUNT k", true},
          {stream, "XREADGROUP GROUP g c STREAMS k >, XCLAIM k g d 0 1-1, XAUTOCLAIM k g e 0 0, XACK k g 1-1", false},
          {stream, "XGROUP CREATE k h $ MKSTREAM, XGROUP SETID k g 0, XGROUP CREATECONSUMER k g d", false},
          {stream, "XGROUP DELCONSUMER k g c, XGROUP DESTROY k g, XSETID k 9-9, XDEL k 7-7, XTRIM k MAXLEN 5", false},
          {stream, "XADD k 3-3 f v", true},
          {stream, "XDEL k 1-1", true},
          {stream, "XTRIM k MAXLEN 1", true}};
}

} // namespace

TEST_CASE("WATCH: a transaction fails exactly where that of Redis does, whatever else is written") {
  for (const auto& each : watch_cases())
    for (const bool is_busy : {false, true}) {
      CAPTURE(each.before);
      CAPTURE(each.between);
      watched_store at;
      at.run(each.before);
      const auto watched = at.watch("k");
      at.run(each.between);
      CHECK((is_busy ? at.executes_among_writes(watched) : at.executes(watched)) == !each.is_change);
      CHECK(at.rows() == 0);
    }
}

TEST_CASE("WATCH: a key belongs to its database") {
  watched_store at;
  at.run("SET k v", 1);
  const auto in_first = at.watch("k", 0);
  const auto in_second = at.watch("k", 1);
  at.run("MSET k w o w p w, FLUSHDB", 1);
  CHECK(at.executes_among_writes(in_first));
  CHECK_FALSE(at.executes(in_second));
}

TEST_CASE("WATCH: expiry is a change, unless the key had expired before") {
  watched_store at;
  for (int i = 0; i < 200; ++i) // Entries remove these first.
    at.run("SET early" + std::to_string(i) + " v PX 5");
  at.run("SET gone v PX 10, SET going v PX 100, SET staying v PX 1000");
  at.run("SET swapped v PX 10", 1);
  at.now += 50;
  const auto gone = at.watch("gone");
  const auto going = at.watch("going");
  const auto staying = at.watch("staying");
  const auto missing = at.watch("swapped", 2);
  at.run("SWAPDB 1 2");
  at.now += 100;
  CHECK_FALSE(at.executes(going));
  at.apply(testing::encoded(kv::opcode::tick, {}));
  for (const auto& each : {gone, staying, missing})
    CHECK(at.executes_among_writes(each));
}

TEST_CASE("WATCH: the watchers of a key do not disturb each other") {
  watched_store at;
  const auto overtaken = at.watch("k");
  const auto forgotten = at.watch("k");
  at.run("SET k v");
  const auto first = at.watch("k");
  const auto second = at.watch("k");
  const auto third = at.watch("k");
  CHECK_FALSE(at.executes(overtaken));
  at.apply(commands::unwatch_entry(forgotten));
  at.apply(commands::unwatch_entry(second));
  CHECK(at.executes({{0, at.index, "k"}})); // A WATCH without a registration releases none.
  CHECK(at.executes_among_writes(third));
  CHECK(at.executes_among_writes(first));
  CHECK(at.rows() == 0);
}

TEST_CASE("WATCH: a full table drops the key that was watched longest ago, and misses no change of it") {
  watched_store at;
  at.most_rows = 3;
  const auto watch = [&](std::string_view key) {
    ++at.now;
    return at.watch(key);
  };
  const auto renewed = watch("a");
  const auto changed = watch("b");
  const auto quiet = watch("c");
  watch("a");
  const auto late = watch("d");
  const auto last = watch("e");
  CHECK(at.rows() == 3);
  at.run("SET b v");
  CHECK_FALSE(at.executes(changed));
  CHECK(at.executes(quiet));
  for (const auto& each : {renewed, late, last})
    CHECK(at.executes_among_writes(each));
}

TEST_CASE("WATCH: a row lapses after an hour, also if the time was set back") {
  watched_store at;
  const auto empty_hash = at.machine.state_hash();
  const auto watched = at.watch("k");
  CHECK((at.machine.state_hash() != empty_hash));
  at.machine.set_time_back({log_index{++at.index}, term_number{1}, 1000 * at.now, {}, 3}, 500'000'000);
  at.now += 3'600'000;
  at.run("DEL o");
  CHECK(at.rows() == 1);
  ++at.now;
  at.run("DEL o");
  CHECK((at.machine.state_hash() == empty_hash));
  at.run("SET k v");
  CHECK_FALSE(at.executes(watched));
}

TEST_CASE("WATCH: it is exact while memory is full") {
  watched_store at;
  at.apply(testing::encoded(kv::opcode::memory, {"\1"}));
  CHECK(at.executes_among_writes(at.watch("k")));
}

TEST_CASE("WATCH: snapshots and forks have the table") {
  watched_store at;
  at.run("MSET k v o v");
  const auto kept = at.watch("k");
  const auto changed = at.watch("o");
  at.write_elsewhere();
  const auto snapshot = testing::dump(at.machine);
  kv::store loaded;
  testing::chunk_list chunks{{snapshot}};
  loaded.load(chunks);
  CHECK(testing::dump(loaded) == snapshot);
  const auto speculative = at.machine.fork();
  const auto first = at.index;
  for (auto* each : std::vector<state_machine*>{speculative.get(), &loaded, &at.machine}) {
    CHECK(testing::dump(at.machine) == snapshot);
    at.index = first + 1;
    at.apply(watched_store::entry_of("SET o w"), *each);
    ++at.index;
    CHECK(at.apply(watched_store::transaction_on(changed), *each) == "*-1\r\n");
    ++at.index;
    CHECK(at.apply(watched_store::transaction_on(kept), *each) == "*0\r\n");
  }
  CHECK((speculative->state_hash() == at.machine.state_hash()));
  CHECK((loaded.state_hash() == at.machine.state_hash()));
}

TEST_CASE("A shared state has the same memory, watches and snapshot, and neither store sees the other's writes") {
  watched_store at;
  at.run("MSET k v o v");
  at.run("RPUSH list a b");
  const auto watch = at.watch("o");
  const auto snapshot = testing::dump(at.machine);
  kv::store twin;
  at.machine.share_state(twin)->take_place();
  const auto place_in = [](kv::store& of) -> const void* { return of.state().all.at(0).keys().find("k")->data(); };
  CHECK(place_in(twin) == place_in(at.machine));
  at.run("RPUSH list c");
  at.run("APPEND k w");
  const auto later = testing::dump(at.machine);
  CHECK(testing::dump(twin) == snapshot);
  ++at.index;
  CHECK(at.apply(watched_store::transaction_on(watch), twin) == "*0\r\n");
  ++at.index;
  CHECK(at.apply(watched_store::entry_of("RPUSH list d"), twin) == ":3\r\n");
  const auto speculative = twin.fork();
  ++at.index;
  CHECK(at.apply(watched_store::entry_of("RPUSH list e"), *speculative) == ":4\r\n");
  CHECK(at.apply(watched_store::entry_of("LLEN list"), twin) == ":3\r\n");
  CHECK(testing::dump(at.machine) == later);
}

TEST_CASE("WATCH: a malformed entry, or a query, registers nothing") {
  watched_store at;
  const std::string hash(8, 'h');
  const auto head = std::string{'b', '\0'} + std::string(8, '\1');
  const std::vector<std::vector<std::string>> malformed{
      {head}, {head, "short"}, {head, hash, ""}, {"b", hash}, {"b\x10" + head.substr(2), hash}, {"e", hash}};
  for (const auto& each : malformed)
    CHECK(at.apply(testing::encoded(kv::opcode::watch, each)).starts_with("-ERR"));
  const auto whole = testing::encoded(kv::opcode::watch, {head, hash});
  CHECK(testing::query(at.machine, whole).starts_with("-ERR"));
  CHECK(at.rows() == 0);
  at.apply(whole);
  CHECK(at.rows() == 1);
}
