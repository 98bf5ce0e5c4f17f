// Files that redis-server and its tools write, and files that it loads. An import takes them, or names the cause.
#include "tests/server/redis/rdb_files.hpp"

#include <cstdlib>
#include <filesystem>
#include <random>
#include <thread>

namespace troupe::testing::imports {

using backup::words;
using namespace std::string_literals;
namespace dump = commands::dump;

void run_lines(oracle& redis, const std::vector<std::string>& lines) {
  for (const auto& each : lines) {
    const auto reply = redis.ask(words_of(each));
    REQUIRE_MESSAGE(!reply.starts_with('-'), each, ": ", reply);
  }
}

/// Returns a file with these bytes between its head and its end.
std::string file_with(const std::string& body, const std::string& head = "REDIS0010") {
  auto file = head + body + '\xff';
  dump::append_number(file, dump::checksum(file), 8);
  return file;
}

void check_refusal(const std::string& file, const std::string& cause) {
  const auto why = refusal_of(file);
  CHECK_MESSAGE(why.find(cause) != why.npos, "wanted: ", cause, "; got: ", why);
}

/// Imports what `redis` saves, whole and in small parts, and compares the stream `s`.
void check_stream(oracle& redis) {
  const auto file = saved_by(redis);
  for (const std::size_t limit : {200, 32 << 20}) {
    CAPTURE(limit);
    state_machine ours{false};
    restore_file(file, ours, {limit});
    CHECK_EQ(stream_in(ours, "s"), stream_in(redis, "s"));
    state_machine again{false};
    restore_file(backup_of(ours.all()), again);
    CHECK_EQ(stream_in(again, "s"), stream_in(ours, "s"));
  }
}

TEST_CASE("an import takes the irregular streams that commands leave in redis-server") {
  oracle redis;
  run_lines(redis, {"XADD s 1-1 a b", "XADD s 9-9 a c", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >"});
  SUBCASE("a block without entries") {
    run_lines(redis, {"XDEL s 9-9", "XTRIM s MINID 5"});
  }
  SUBCASE("entries before the id of their block") {
    run_lines(redis, {"XDEL s 9-9", "XTRIM s MINID 5", "XSETID s 0-1", "XADD s 0-2 a d", "XADD s 1-1 a e"});
  }
  SUBCASE("pending entries behind the last id") {
    run_lines(redis, {"XDEL s 9-9 1-1", "XSETID s 0-1"});
  }
  SUBCASE("counters that have overflowed") {
    run_lines(redis,
              {"XSETID s 9-9 ENTRIESADDED 9223372036854775807", "XADD s 10-1 a d",
               "XGROUP SETID s g 9-9 ENTRIESREAD 9223372036854775807", "XREADGROUP GROUP g c STREAMS s >",
               "XCLAIM s g c 0 1-1 RETRYCOUNT 9223372036854775807", "XCLAIM s g c 0 1-1"});
  }
  SUBCASE("one block for all entries") {
    run_lines(redis,
              {"CONFIG SET stream-node-max-entries 0 stream-node-max-bytes 0",
               "EVAL \"for i = 10, 900 do redis.call('XADD', 's', i .. '-1', 'a', i) end\" 0"});
  }
  check_stream(redis);
}

TEST_CASE("an import sorts the entries of a stream that redis-server holds out of order") {
  oracle redis;
  run_lines(redis,
            {"CONFIG SET stream-node-max-entries 3", "XADD s 5-5 a b", "XADD s 9-9 a b", "XDEL s 9-9",
             "XTRIM s MINID 7", "XSETID s 0-1", "XADD s 1-1 a b", "XADD s 2-2 a b"});
  state_machine ours{false};
  restore_file(saved_by(redis), ours);
  auto wanted = elements_of(redis.ask({"XRANGE", "s", "-", "+"}));
  REQUIRE_EQ(wanted.size(), 2);
  REQUIRE(wanted[0] > wanted[1]);
  std::swap(wanted[0], wanted[1]);
  CHECK(elements_of(ours.ask({"XRANGE", "s", "-", "+"})) == wanted);
}

TEST_CASE("an import takes streams with random histories of deleting, trimming and lowering the last id") {
  oracle redis;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random{seed};
    const auto id = [&] { return std::to_string(1 + random() % 12) + "-0"; };
    run_lines(redis, {"FLUSHALL", "XGROUP CREATE s g 0 MKSTREAM"});
    for (int step = 0; step < 60; ++step) {
      const std::vector<words> choices{
          {"XADD", "s", id(), "f", id()},  {"XADD", "s", id(), "other", id()},
          {"XDEL", "s", id(), id(), id()}, {"XTRIM", "s", "MINID", id()},
          {"XSETID", "s", id()},           {"XREADGROUP", "GROUP", "g", id(), "COUNT", "2", "STREAMS", "s", ">"}};
      static_cast<void>(redis.ask(choices[random() % choices.size()]));
    }
    state_machine ours{false};
    restore_file(saved_by(redis), ours);
    for (const words& each : {words{"XRANGE", "s", "-", "+"}, words{"XPENDING", "s", "g"}})
      REQUIRE_EQ(ours.ask(each), redis.ask(each));
  }
}

TEST_CASE("an import takes values that compress to almost nothing, in small parts") {
  oracle redis;
  run_lines(redis,
            {"EVAL \"local t = {} for i = 1, 5000 do t[i] = 1 end "
             "for i = 1, 500 do redis.call('RPUSH', 'tokens', unpack(t)) end\" 0",
             "EVAL \"local f = string.rep('f', 3000) "
             "for i = 1, 2000 do redis.call('XADD', 's', i .. '-1', f, '') end\" 0"});
  const auto file = saved_by(redis);
  REQUIRE_LT(file.size(), 256 << 10);
  state_machine ours{false};
  CHECK_LE(restore_file(file, ours, {.has_merge = true}).most_bytes, backup::part_bytes);
  CHECK_EQ(ours.ask({"LLEN", "tokens"}), ":2500000\r\n");
  CHECK((stream_in(ours, "s") == stream_in(redis, "s")));
}

TEST_CASE("an import takes the files of every setting and tool of redis-server") {
  oracle redis;
  run_lines(redis,
            {"SET text hello PXAT 4102444800000", "RPUSH list a 1 looooooooooong", "SADD set 1 2 -70000000000",
             "HSET hash \"\" \"\" 007 1", "ZADD sorted -inf a 4.9e-324 b 1e308 c inf d", "SET \"\" empty",
             "CONFIG SET repl-diskless-sync-delay 0"});
  const auto redis_cli = "redis-cli 2>/dev/null -s " + path_at(redis, "s");
  const auto output_of = [&](const std::string& flags) {
    REQUIRE_EQ(std::system((redis_cli + flags + path_at(redis, "copy")).c_str()), 0);
    return bytes_of_file(path_at(redis, "copy"));
  };
  std::vector files{saved_by(redis), output_of(" --rdb "), output_of(" --rdb - >"), saved_by(redis) + "\n"};
  for (const auto* setting : {"CONFIG SET maxmemory-policy allkeys-lru", "CONFIG SET maxmemory-policy allkeys-lfu",
                              "CONFIG SET hash-max-listpack-entries 0 zset-max-listpack-entries 0",
                              "CONFIG SET list-compress-depth 1 list-max-listpack-size 1 set-max-intset-entries 0",
                              "DEBUG QUICKLIST-PACKED-THRESHOLD 5",
                              "FUNCTION LOAD \"#!lua name=l\\nredis.register_function('f', function() end)\""}) {
    run_lines(redis, {setting, "DEBUG RELOAD", "LSET list 2 looooooooooong"});
    files.push_back(saved_by(redis));
  }
  for (std::size_t i = 0; i < files.size(); ++i) {
    CAPTURE(i);
    state_machine ours{false};
    restore_file(files[i], ours);
    for (const auto* question : {"DBSIZE", "GET text", "PEXPIRETIME text", "GET \"\"", "LRANGE list 0 -1", "SORT set",
                                 "HMGET hash \"\" 007", "ZRANGE sorted 0 -1 WITHSCORES"})
      CHECK_EQ(ours.ask(words_of(question)), redis.ask(words_of(question)));
  }
}

TEST_CASE("an import skips the keys that redis-server skips") {
  const auto expiring = [](std::int64_t deadline, const std::string& key) {
    std::string bytes{"\xfc"};
    dump::append_number(bytes, static_cast<std::uint64_t>(deadline), 8);
    return bytes + "\0\1"s + key + "\1v";
  };
  const auto file = file_with("\1\1l\0\2\1s\0\4\1h\0\5\1z\0\x12\1q\0"s + expiring(0, "a") + expiring(-5, "b")
                              + expiring(-1, "c") + "\0\1d\1v"s);
  oracle redis;
  std::ofstream{path_at(redis), std::ios::binary} << file;
  run_lines(redis, {"DEBUG RELOAD NOSAVE"});
  state_machine ours{false};
  restore_file(file, ours);
  const auto kept = in_order(ours.ask({"KEYS", "*"}));
  CHECK_EQ(kept, in_order(redis.ask({"KEYS", "*"})));
  CHECK_EQ(elements_of(kept).size(), 2);
}

TEST_CASE("an import refuses every file of an append-only directory, and says how to get a whole one") {
  oracle redis;
  run_lines(redis, {"SET early 1", "CONFIG SET appendfsync always appendonly yes"});
  while (redis.ask({"INFO", "persistence"}).find("aof_rewrite_in_progress:0") == std::string::npos)
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  run_lines(redis, {"SET late 1"});
  int files = 0;
  for (const auto& each : std::filesystem::directory_iterator{path_at(redis, "appendonlydir")})
    if (each.path().extension() != ".aof" || each.file_size() > 0) {
      ++files;
      check_refusal(bytes_of_file(each.path()), "append-only");
      check_refusal(bytes_of_file(each.path()), "redis-cli --rdb");
    }
  CHECK_GE(files, 3);
  CHECK_EQ(refusal_of(saved_by(redis)), "");
  // Before Redis 7, one file held both parts.
  check_refusal(file_with("\xfa\x0c"s + "aof-preamble\xc0\1", "REDIS0009") + "*1\r\n$4\r\nPING\r\n", "append-only");
}

TEST_CASE("an import takes the streams of Redis 8.6 and 8.8") {
  state_machine original{false};
  static_cast<void>(original.ask({"XADD", "s", "1-1", "job", "invoice"}));
  static_cast<void>(original.ask({"XGROUP", "CREATE", "s", "g", "0"}));
  const auto payload = text_of(original.ask({"DUMP", "s"}));
  const auto stream = "\1s" + payload.substr(1, payload.size() - 11);
  // Two settings; one producer with one id, and the entry of that; two counters.
  const auto producers = "\x40\x64\x40\x64\1\1p\1\1i\1\1\1\0"s;
  const auto next_key = "\0\1k\1v"s;
  const auto of_8_6 = file_with('\x1a' + stream + producers + next_key, "REDIS0013");
  const auto of_8_8 = file_with('\x1b' + stream + '\0' + producers + next_key, "REDIS0014");
  for (const auto& file : {of_8_6, of_8_8}) {
    state_machine ours{false};
    restore_file(file, ours);
    CHECK_EQ(stream_in(ours, "s"), stream_in(original, "s"));
    CHECK_EQ(ours.ask({"GET", "k"}), "$1\r\nv\r\n");
  }
  check_refusal(file_with('\x1b' + stream + '\1' + std::string(16, '\1') + producers, "REDIS0014"), "XNACK");
}

TEST_CASE("a refused import names the true cause") {
  check_refusal(file_with("\7\1k"), "key \"k\" of database 0 is of a module's type");
  check_refusal(file_with("\x1a\1k", "VALKEY080"), "RDB type 26");
  check_refusal(file_with("\x1c\1k", "REDIS0014"), "is an array");
  check_refusal(file_with("\x50\1k", "REDIS0099"), "RDB type 80");
  check_refusal(file_with("\xf3", "REDIS0013"), "metadata of a module");
  check_refusal(file_with("\xfe\x10\0\1k\1v"s), "database 16");
  auto flipped = file_with("\0\1k\1v"s);
  for (const auto size : {10, 12, 14, 15, 20})
    check_refusal(flipped.substr(0, static_cast<std::size_t>(size)), "cut short");
  flipped[9] = '\7'; // It looks like a module's type now.
  check_refusal(flipped, "checksum");

  std::string packed{"\0x", 2};
  for (int i = 0; i < 200'000; ++i)
    packed.append("\xe0\xff\0", 3); // The last byte again, 264 times.
  auto huge = "\0\1k\xc3"s;
  dump::append_length(huge, packed.size());
  dump::append_length(huge, 1 + 264 * 200'000);
  check_refusal(file_with(huge + packed), "has a value of 52800001 bytes, and Troupe holds at most 48 MiB");
}

} // namespace troupe::testing::imports
