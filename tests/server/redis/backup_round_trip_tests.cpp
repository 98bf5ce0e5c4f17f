// Whatever a store holds goes through a backup and a restore, however little a node accepts in one command.
#include "app/kv/stream.hpp"
#include "tests/server/redis/rdb_files.hpp"

#include <random>

namespace troupe::testing::round_trip {

using backup::words;

class random_store {
public:
  explicit random_store(std::uint64_t seed) : random_{seed} {
    for (int i = 0; i < 12; ++i) {
      machine.select(std::to_string(below(3) * 7));
      const auto key = std::to_string(i) + text(30);
      i % 6 == 5 ? add_stream(key) : add_plain(key, i % 6);
      if (below(3) == 0)
        run({"PEXPIREAT", key, std::to_string(4102444800000 + below(1000))});
    }
  }

  state_machine machine{false};

private:
  std::uint64_t below(std::uint64_t bound) { return random_() % bound; }
  std::string text(std::uint64_t most) { return std::string(below(most), static_cast<char>('a' + below(26))); }
  void run(const words& command) { static_cast<void>(machine.ask(command)); }

  std::string element() {
    if (below(3) == 0)
      return std::to_string(static_cast<std::int64_t>(random_()) >> below(64));
    return std::to_string(below(1000)) + text(below(40) == 0 ? 20'000 : 40);
  }

  void add_plain(const std::string& key, int type) {
    for (auto left = 1 + below(below(2) == 0 ? 5 : 700); left > 0; --left) {
      const std::vector<words> adding{
          {"APPEND", key, element()},
          {"RPUSH", key, element()},
          {"SADD", key, element()},
          {"HSET", key, element(), element()},
          {"ZADD", key, std::to_string(below(99)) + "e" + std::to_string(below(300)), element()}};
      run(adding[static_cast<std::size_t>(type)]);
    }
  }

  void add_stream(const std::string& key) {
    const std::string most = "9223372036854775807"; // The next step overflows such a counter.
    run({"XGROUP", "CREATE", key, "g0", "0", "MKSTREAM"});
    for (std::uint64_t step = 1, steps = below(600); step < steps; ++step) {
      run({"XADD", key, std::to_string(step) + "-0", "f" + std::to_string(below(8) / 7), element()});
      const auto id = std::to_string(1 + below(step)) + "-0";
      const auto group = "g" + std::to_string(below(3));
      const auto consumer = std::string(below(3) * 300, 'c');
      const std::vector<words> others{{"XDEL", key, id},
                                      {"XTRIM", key, "MAXLEN", std::to_string(100 + below(400))},
                                      {"XGROUP", "CREATE", key, group, id, "ENTRIESREAD", below(4) == 0 ? most : "1"},
                                      {"XGROUP", "CREATECONSUMER", key, group, "idle"},
                                      {"XREADGROUP", "GROUP", group, consumer, "COUNT", "40", "STREAMS", key, ">"},
                                      {"XREADGROUP", "GROUP", group, consumer, "COUNT", "2", "STREAMS", key, "0"},
                                      {"XACK", key, group, id},
                                      {"XCLAIM", key, group, consumer, "0", id, "FORCE", "RETRYCOUNT", most}};
      if (below(5) == 0)
        run(others[below(others.size())]);
    }
    if (below(3) == 0) {
      run({"XSETID", key, "1000-0", "ENTRIESADDED", most});
      run({"XADD", key, "1001-0", "f", "v"});
    }
  }

  std::mt19937_64 random_;
};

void require_same(state_machine& wanted, state_machine& got) {
  for (unsigned number = 0; number < kv::databases::count; ++number) {
    const auto& space = got.all().at(number);
    REQUIRE_EQ(space.size(), wanted.all().at(number).size());
    wanted.select(std::to_string(number));
    got.select(std::to_string(number));
    for (const auto& each : elements_of(wanted.ask({"KEYS", "*"}))) {
      const auto key = text_of(each);
      CAPTURE(key);
      const auto& original = *wanted.all().at(number).find(key);
      REQUIRE(space.find(key) != nullptr);
      REQUIRE_EQ(space.find(key)->deadline(), original.deadline());
      // A stream's hash also covers the numbers that its groups and consumers happen to have.
      const bool is_same = original.what() == kv::kind::stream
          ? stream_in(got, key) == stream_in(wanted, key)
          : space.find(key)->state_hash(0) == original.state_hash(0);
      REQUIRE(is_same);
    }
  }
}

TEST_CASE("a random store is the same after backup and restore, whatever limit its values exceed") {
  std::set<std::string> used;
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    random_store original{seed};
    const auto file = backup_of(original.machine.all());
    for (const std::size_t limit : {200, 5000, 1 << 20}) {
      CAPTURE(limit);
      state_machine restored{false};
      const auto sent = restore_file(file, restored, {limit, seed % 2 == 0});
      CHECK_LE(sent.most_bytes, limit);
      require_same(original.machine, restored);
      used.insert(sent.names.begin(), sent.names.end());
    }
  }
  for (const auto* each : {"SET", "RESTORE", "RPUSH", "SADD", "HSET", "ZADD", "MERGE", "MERGE-FROM", "PEXPIREAT"})
    CHECK_MESSAGE(used.contains(each), each);
}

TEST_CASE("a large stream is written in short steps, and restored in small parts with the same blocks") {
  state_machine original{false};
  for (int i = 1; i <= 12'000; ++i)
    static_cast<void>(original.ask({"XADD", "s", std::to_string(i) + "-0", "body", std::string(100, 'x')}));
  static_cast<void>(original.ask({"XGROUP", "CREATE", "s", "g", "0"}));
  static_cast<void>(original.ask({"XREADGROUP", "GROUP", "g", "one", "COUNT", "1024", "STREAMS", "s", ">"}));
  static_cast<void>(original.ask({"XREADGROUP", "GROUP", "g", "two", "STREAMS", "s", ">"}));
  std::size_t longest_step = 0;
  commands::dump::stream_writer writer{original.all().at(0).find("s")->as<kv::stream_value>()};
  for (std::string step; writer.append_next(step); step.clear())
    longest_step = std::max(longest_step, step.size());
  CHECK_LT(longest_step, 32'000);

  const auto file = backup_of(original.all());
  for (const bool has_merge : {false, true}) {
    CAPTURE(has_merge);
    state_machine restored{false};
    const auto sent = restore_file(file, restored, {.has_merge = has_merge});
    CHECK_EQ(sent.names.contains("MERGE"), has_merge); // A stream that RESTORE can make does not raise the level.
    CHECK_EQ(sent.most_bytes <= backup::part_bytes, has_merge);
    CHECK((restored.ask({"DUMP", "s"}) == original.ask({"DUMP", "s"})));
  }
}

TEST_CASE("TROUPE MERGE adds to a key, and changes nothing when it refuses") {
  state_machine ours{false};
  const auto dumped = [&](const words& making) {
    static_cast<void>(ours.ask(making));
    auto payload = text_of(ours.ask({"DUMP", "part"}));
    static_cast<void>(ours.ask({"DEL", "part"}));
    return payload;
  };
  const auto list = dumped({"RPUSH", "part", "b", "c"});
  const auto early = dumped({"XADD", "part", "1-1", "f", "early"});
  const auto late = dumped({"XADD", "part", "2-2", "f", "late"});
  static_cast<void>(ours.ask({"RPUSH", "list", "a"}));
  static_cast<void>(ours.ask({"PEXPIREAT", "list", "4102444800000"}));
  CHECK_EQ(ours.ask({"TROUPE", "MERGE", "list", list}), "+OK\r\n");
  CHECK_EQ(ours.ask({"LRANGE", "list", "0", "-1"}), "*3\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n");
  CHECK_EQ(ours.ask({"PEXPIRETIME", "list"}), ":4102444800000\r\n");

  for (const auto& each : {late, early, late, early}) // A part may arrive late, and twice.
    CHECK_EQ(ours.ask({"TROUPE", "MERGE", "stream", each}), "+OK\r\n");
  CHECK_EQ(ours.ask({"XLEN", "stream"}), ":2\r\n");
  CHECK_EQ(ours.ask({"XADD", "stream", "2-*", "f", "next"}), "$3\r\n2-3\r\n");
  CHECK_EQ(ours.ask({"XTRIM", "stream", "MINID", "2"}), ":1\r\n");

  static_cast<void>(ours.ask({"RPUSH", "pieces", list.substr(0, 5), list.substr(5)}));
  const auto before = ours.all().state_hash();
  CHECK(ours.ask({"TROUPE", "MERGE", "list", early}).starts_with("-WRONGTYPE"));
  CHECK(ours.ask({"TROUPE", "MERGE", "list", dumped({"SET", "part", "text"})}).starts_with("-WRONGTYPE"));
  CHECK(ours.ask({"TROUPE", "MERGE", "list", list + "x"}).starts_with("-ERR DUMP payload"));
  CHECK(ours.ask({"TROUPE", "MERGE-FROM", "stream", "pieces"}).starts_with("-WRONGTYPE"));
  CHECK(ours.ask({"TROUPE", "MERGE-FROM", "pieces", "pieces"}).starts_with("-ERR source and destination"));
  CHECK_EQ(ours.ask({"TROUPE", "MERGE-FROM", "list", "missing"}), "-ERR no such key\r\n");
  CHECK_EQ(ours.ask({"TROUPE", "MERGE", "stream", commands::dump::payload_of({0, {}, kv::kind::set})}), "+OK\r\n");
  CHECK_EQ(ours.all().state_hash(), before);
  CHECK_EQ(ours.ask({"TROUPE", "MERGE-FROM", "list", "pieces"}), "+OK\r\n");
  CHECK_EQ(ours.ask({"LLEN", "list"}), ":5\r\n");
  CHECK_EQ(ours.ask({"EXISTS", "pieces"}), ":0\r\n");
}

TEST_CASE("TROUPE MERGE takes a damaged stream without harm") {
  std::mt19937_64 random{9};
  state_machine ours{false};
  for (int i = 1; i <= 150; ++i)
    static_cast<void>(ours.ask({"XADD", "sound", std::to_string(i) + "-1", "f", "v"}));
  static_cast<void>(ours.ask({"XGROUP", "CREATE", "sound", "g", "0"}));
  static_cast<void>(ours.ask({"XREADGROUP", "GROUP", "g", "c", "COUNT", "40", "STREAMS", "sound", ">"}));
  const auto sound = text_of(ours.ask({"DUMP", "sound"}));
  int merged = 0;
  for (int round = 0; round < 400; ++round) {
    CAPTURE(round);
    auto payload = sound.substr(0, sound.size() - 8);
    payload[1 + random() % (payload.size() - 3)] = static_cast<char>(random());
    commands::dump::append_number(payload, commands::dump::checksum(payload), 8);
    if (ours.ask({"TROUPE", "MERGE", "s", payload}) != "+OK\r\n")
      continue;
    ++merged;
    REQUIRE_EQ(ours.ask({"TROUPE", "MERGE", "copy", text_of(ours.ask({"DUMP", "s"}))}), "+OK\r\n");
    REQUIRE((stream_in(ours, "copy") == stream_in(ours, "s")));
    static_cast<void>(ours.ask({"DEL", "copy"}));
    static_cast<void>(ours.ask({"XTRIM", "s", "MAXLEN", round % 2 == 0 ? "~" : "=", std::to_string(random() % 200)}));
  }
  CHECK_GT(merged, 50);
}

} // namespace troupe::testing::round_trip
