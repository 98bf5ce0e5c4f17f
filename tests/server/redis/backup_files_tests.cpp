// Backups, from here to redis-server and back.
#include "app/store/open_backups.hpp"
#include "tests/server/redis/oracle.hpp"
#include "tests/server/redis/rdb_files.hpp"
#include "tests/server/redis/replies.hpp"
#include "tests/server/redis/state_machine.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <fstream>
#include <random>
#include <string>
#include <vector>

using namespace troupe::testing;

namespace {

/// Has `asks` carry out what makes a key of every type, small and large ones, in two databases.
template <class F>
void fill(std::uint64_t seed, F asks) {
  std::mt19937_64 random{seed};
  const auto text = [&](std::uint64_t most) {
    return std::string(random() % most, static_cast<char>('a' + random() % 26));
  };
  for (const auto* database : {"0", "9"}) {
    asks({"SELECT", database});
    asks({"SET", "text", text(100'000)});
    asks({"SET", "number", "12345"});
    asks({"SET", std::string{"odd \0 key\r\n", 11}, ""});
    asks({"SET", "leaves", "soon", "PXAT", "4102444800000"}); // In 2100.
    for (const auto& [suffix, count] : {std::pair{"small", 5u}, std::pair{"large", 5000u}}) {
      std::vector<std::string> list{"RPUSH", std::string{"list-"} + suffix};
      std::vector<std::string> set{"SADD", std::string{"set-"} + suffix};
      std::vector<std::string> integers{"SADD", std::string{"integers-"} + suffix};
      std::vector<std::string> hash{"HSET", std::string{"hash-"} + suffix};
      std::vector<std::string> sorted{"ZADD", std::string{"sorted-"} + suffix};
      for (unsigned i = 0; i < count; ++i) {
        const auto number = std::to_string(i);
        list.push_back(text(120));
        set.push_back("member-" + number + text(80));
        integers.push_back(number);
        hash.insert(hash.end(), {"field-" + number, text(90)});
        sorted.insert(sorted.end(), {std::to_string(static_cast<double>(random() % 1000) / 8), "member-" + number});
      }
      for (const auto& each : {list, set, integers, hash, sorted})
        asks(each);
    }
    const auto long_text = [&](char letter) { return std::string(300'000, letter); }; // Three are more than a piece.
    asks({"RPUSH", "list-wide", long_text('a'), "b", long_text('c'), long_text('d')});
    asks({"SADD", "set-wide", long_text('a'), "b", long_text('c'), long_text('d')});
    asks({"HSET", "hash-wide", "a", long_text('a'), long_text('b'), "b", "c", long_text('c')});
    asks({"ZADD", "sorted-wide", "1", long_text('a'), "2", "b", "3", long_text('c'), "4", long_text('d')});
    for (int i = 1; i <= 300; ++i)
      asks({"XADD", "stream", std::to_string(i) + "-1", "field", text(50)});
    asks({"XGROUP", "CREATE", "stream", "group", "0"});
    asks({"XREADGROUP", "GROUP", "group", "one", "COUNT", "7", "STREAMS", "stream", ">"});
    asks({"PEXPIREAT", "hash-large", "4102444800001"});
  }
}

/// All keys of both databases, as their owner tells them.
template <class F>
std::string contents_of(F asks) {
  const std::vector<std::vector<std::string>> questions{
      {"GET", "text"},
      {"GET", "number"},
      {"GET", "leaves"},
      {"XRANGE", "stream", "-", "+"},
      {"XPENDING", "stream", "group", "-", "+", "100"},
      {"XINFO", "GROUPS", "stream"},
      {"LRANGE", "list-small", "0", "-1"},
      {"LRANGE", "list-large", "0", "-1"},
      {"SMEMBERS", "set-small"},
      {"SMEMBERS", "set-large"},
      {"SMEMBERS", "integers-small"},
      {"SMEMBERS", "integers-large"},
      {"HGETALL", "hash-small"},
      {"HGETALL", "hash-large"},
      {"ZRANGE", "sorted-small", "0", "-1", "WITHSCORES"},
      {"LRANGE", "list-wide", "0", "-1"},
      {"SMEMBERS", "set-wide"},
      {"HGETALL", "hash-wide"},
      {"ZRANGE", "sorted-wide", "0", "-1", "WITHSCORES"},
      {"ZRANGE", "sorted-large", "0", "-1", "WITHSCORES"},
  };
  std::string all;
  for (const auto* database : {"0", "9"}) {
    asks({"SELECT", database});
    all += asks({"DBSIZE"});
    for (const auto& each : questions) {
      auto reply = asks(each);
      if (each.front() == "SMEMBERS" || each.front() == "HGETALL")
        reply = in_order(reply);
      else if (each.front() == "XPENDING") // How long ago each was given is another number each time.
        reply = std::to_string(elements_of(reply).size());
      all += each.front() + ' ' + each.back() + ' ' + asks({"PEXPIRETIME", each[1]}) + reply;
    }
  }
  return all;
}

/// The first lines that differ, for people.
std::string first_difference(const std::string& one, const std::string& other) {
  const auto at =
      static_cast<std::size_t>(std::mismatch(one.begin(), one.end(), other.begin(), other.end()).first - one.begin());
  const auto begin = at - std::min<std::size_t>(at, 100);
  return one == other ? "" : shown(one.substr(begin, 200)) + "\n" + shown(other.substr(begin, 200));
}

/// SELECT is the connection's, which the state machine does not know.
auto asking(troupe::testing::state_machine& one) {
  return [&one](const std::vector<std::string>& words) {
    if (words.front() != "SELECT")
      return one.ask(words);
    one.select(words[1]);
    return std::string{"+OK\r\n"};
  };
}

} // namespace

TEST_CASE("a backup is loaded by redis-server, and what redis-server saves is restored, with the same values") {
  troupe::testing::state_machine ours{false, true};
  fill(1, asking(ours));
  const auto file = backup_of(ours.all());

  oracle redis;
  const auto ask_redis = [&](const std::vector<std::string>& words) { return redis.ask(words); };
  std::ofstream{path_at(redis), std::ios::binary} << file;
  REQUIRE_EQ(redis.ask({"DEBUG", "RELOAD", "NOSAVE"}), "+OK\r\n");
  const auto wanted = contents_of(asking(ours));
  CHECK_EQ(first_difference(contents_of(ask_redis), wanted), "");

  for (const auto& each : {file, saved_by(redis)}) {
    troupe::testing::state_machine anew{false, true};
    restore_file(each, anew);
    CHECK_EQ(first_difference(contents_of(asking(anew)), wanted), "");
  }
}

TEST_CASE("a backup shows one moment, whatever changes while it is written") {
  troupe::testing::state_machine ours{false, true};
  fill(2, asking(ours));
  const auto wanted = backup_of(ours.all());
  troupe::commands::rdb_writer writer{ours.all()};
  std::string file;
  std::uint64_t changes = 0;
  for (auto piece = writer.next(); !piece.empty(); piece = writer.next()) {
    file += piece;
    ours.select(++changes % 2 == 0 ? "0" : "9");
    for (const auto* each : {"text", "hash-large", "list-large", "sorted-large", "stream"})
      static_cast<void>(ours.ask({"DEL", each}));
    static_cast<void>(ours.ask({"SET", "new", std::to_string(changes)}));
  }
  CHECK(changes > 1);
  // The entry that it is of stands at the beginning, and the checksum follows from it.
  CHECK_EQ(file, wanted);
}

TEST_CASE("a backup is dropped when nobody reads it for a minute, whatever the clock of the node says that asks") {
  using troupe::commands::backup_step;
  constexpr std::int64_t minute = 60'000;
  troupe::testing::state_machine ours{false, true};
  fill(5, asking(ours));
  troupe::commands::open_backups open;
  const auto ask = [&](backup_step step, std::uint64_t name, std::uint64_t number, std::int64_t now) {
    const auto query = troupe::commands::backup_query(step, name, number, now);
    std::string reply;
    CHECK(open.answer(std::string_view{query}.substr(1), ours.all(), *troupe::users::user_table::initial(), reply));
    return reply.substr(0, reply.find(' '));
  };
  const auto state_clock = 100 * minute;
  CHECK_EQ(ask(backup_step::begin, 1, 0, 10 * minute).front(), '*');  // That node is late,
  CHECK_EQ(ask(backup_step::begin, 2, 0, 900 * minute).front(), '*'); // and that one early.
  for (int i = 1; i <= 5; ++i) {
    open.drop_idle(state_clock + i * minute);
    CHECK_EQ(ask(backup_step::read, 1, 1, 10 * minute).front(), '$');
    CHECK_EQ(ask(backup_step::read, 2, 1, 900 * minute).front(), '$');
  }
  open.drop_idle(state_clock + 6 * minute);
  open.drop_idle(state_clock + 7 * minute + 1);
  CHECK(open.is_empty());

  // While no entry comes, the state's clock stands still.
  for (std::uint64_t name = 1; name <= open.most; ++name)
    CHECK_EQ(ask(backup_step::begin, name, 0, name * minute).front(), '*');
  CHECK_EQ(ask(backup_step::begin, 9, 0, 2 * minute), "-ERR");
  CHECK_EQ(ask(backup_step::begin, 9, 0, 2 * minute + 1).front(), '*');
  CHECK_EQ(ask(backup_step::read, 1, 1, 2 * minute), "-NOBACKUP");
}

TEST_CASE("what is no whole backup is refused with words") {
  troupe::testing::state_machine ours{false, true};
  fill(3, asking(ours));
  const auto whole = backup_of(ours.all());
  const auto why = refusal_of;
  CHECK_EQ(why(whole), "");
  const auto unsummed = whole.substr(0, whole.size() - 8) + std::string(8, '\0');
  CHECK_EQ(why("VALKEY080" + unsummed.substr(9)), ""); // As Valkey 9 begins its files.
  CHECK_NE(why("VALKEY08x" + unsummed.substr(9)), "");
  CHECK_NE(why("hello"), "");
  CHECK_NE(why(whole.substr(0, whole.size() / 2)), "");
  CHECK_NE(why("\x1f\x8b" + whole).find("gunzip"), std::string::npos);
  auto damaged = whole;
  damaged[whole.size() / 2] = static_cast<char>(damaged[whole.size() / 2] ^ 1);
  CHECK_NE(why(damaged).find("checksum"), std::string::npos);

  // Without a checksum each part is looked at by itself: any bytes end in words, or in keys.
  std::mt19937_64 random{4};
  const auto small = whole.substr(0, 4000);
  for (int i = 0; i < 2000; ++i) {
    auto bytes = small;
    for (auto left = 1 + random() % 4; left > 0; --left)
      bytes[9 + random() % (bytes.size() - 9)] = static_cast<char>(random());
    static_cast<void>(why(bytes + std::string(8, '\0')));
  }
}
