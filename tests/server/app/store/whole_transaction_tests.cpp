// No limit fails one command of a transaction that writes.
#include "app/commands/cost_estimate.hpp"
#include "app/store/memory_entry.hpp"
#include "tests/server/app/two_replicas.hpp"

#include <string>
#include <vector>

namespace troupe::testing::costs {

namespace {

constexpr std::size_t one_mib = std::size_t{1} << 20;

struct newest_replicas : two_replicas {
  newest_replicas() { level = highest_feature_level; }

  /// Runs the commands behind a write, and demands an abort for `cause` without any effect.
  void check_aborted(std::vector<line> lines, const std::string& cause) {
    CAPTURE(lines.front().front());
    CAPTURE(lines.back().front());
    lines.insert(lines.begin(), {"incr", "witness"});
    const auto before = other.state_hash();
    const auto reply = apply(as_transaction(lines)).substr(0, 400);
    CAPTURE(reply);
    CHECK(reply.starts_with("-EXECABORT Transaction discarded because of: ERR"));
    CHECK(reply.find(cause) != std::string::npos);
    CHECK(dropped.substr(0, 400) == reply);
    CHECK(other.state_hash() == before);
  }

  bool needs_trial(const std::vector<line>& lines) {
    std::vector<std::vector<std::string_view>> words;
    std::vector<commands::planned_command> planned;
    for (const auto& each : lines) {
      const auto& own = words.emplace_back(each.begin(), each.end());
      planned.push_back({&commands::command_of(own), 0, own});
    }
    return !commands::surely_within_limits(other.state().all, planned);
  }
};

} // namespace

TEST_CASE("I49: a transaction whose replies are too large has no effect") {
  newest_replicas two;
  const std::string large(one_mib, 'x');
  for (int i = 0; i < 49; ++i)
    two.write({"rpush", "list", large});
  two.write({"set", "string", large});
  two.write({"hset", "hash", "f", large});
  two.write({"sadd", "set", large});
  two.write({"zadd", "zset", "1", large});
  two.write({"xadd", "stream", "1-1", "f", large});
  two.write({"xgroup", "create", "stream", "g", "0"});
  two.write({"rpush", "names", "ring"});
  two.check_aborted({{"lrange", "list", "0", "-1"}, {"del", "list"}}, "shorter range");
  two.check_aborted({{"lpop", "list", "49"}}, "lower count");
  two.check_aborted({{"lrange", "list", "0", "29"}, {"lpop", "list", "20"}}, "split the transaction");
  two.check_aborted({{"dump", "list"}, {"del", "list"}}, "at DUMP");
  two.check_aborted({with({"mget"}, {"string"}, 49)}, "fewer keys");
  two.check_aborted({with({"hmget", "hash"}, {"f"}, 49)}, "HSCAN");
  two.check_aborted({{"srandmember", "set", "-49"}}, "48 MiB");
  two.check_aborted({with({"sort", "names", "alpha"}, {"get", "st*"}, 49)}, "48 MiB");
  two.check_aborted({with(with({"xclaim", "stream", "g", "c", "0"}, {"1-1"}, 49), {"force"}, 1)}, "fewer entries");
  for (const line& each :
       {line{"set", "string", "v", "nx", "get"}, line{"hgetall", "hash"}, line{"hscan", "hash", "0"},
        line{"sunion", "set"}, line{"zrange", "zset", "0", "-1"}, line{"xread", "streams", "stream", "0"}})
    two.check_aborted(std::vector(49, each), "48 MiB");

  // The value reaches its key only within the transaction.
  two.check_aborted({{"rename", "list", "new"}, {"lrange", "new", "0", "-1"}}, "48 MiB");
  for (const line& each : {line{"set", "new", large}, line{"append", "new", large}, line{"copy", "string", "new"},
                           line{"setbit", "new", "9000000", "1"}, line{"bitop", "not", "new", "string"},
                           line{"bitfield", "new", "set", "i64", "#140000", "1"}})
    two.check_aborted({each, with({"mget"}, {"new"}, 49)}, "48 MiB");
  two.write({"move", "list", "1"});
  two.check_aborted({{"swapdb", "0", "1"}, {"lrange", "list", "0", "-1"}}, "48 MiB");
}

TEST_CASE("I49: a transaction that passes a limit of work or of a value has no effect") {
  newest_replicas two;
  const std::string large(one_mib, 'x');
  two.write(with({"rpush", "list"}, {large}, 32));
  two.write({"sadd", "set", large});
  two.write({"setrange", "string", std::to_string(kv::max_answer_bytes - 2), "x"});
  two.check_aborted(std::vector<line>(130, {"lrem", "list", "0", "missing"}), "4 GiB; split it");
  two.check_aborted({with({"zunionstore", "to", "200"}, {"set"}, 200)}, "name each key once");
  two.check_aborted({with({"zinter", "200"}, {"set"}, 200)}, "name each key once");
  two.check_aborted({with({"bitfield", large}, {"incrby", "u8", "0", "1"}, 200)}, "split the command");
  two.check_aborted({{"append", "string", "a"}, {"append", "string", "b"}}, "several keys");
  two.check_aborted({{"setrange", "new", "50331647", "ab"}}, "several keys");
  two.check_aborted({{"setbit", "new", "402653184", "1"}}, "several keys");
  two.check_aborted({{"bitfield", "new", "set", "u8", "#50331648", "1"}}, "several keys");
  two.check_aborted({{"sort", "list", "by", "nosort", "get", "#", "get", "#", "store", "to"}}, "get less");
  two.check_aborted({{"keys", std::string(1025, '?')}}, "a pattern may have");
  two.check_aborted({{"sscan", "set", "0", "match", std::string(1025, '?')}}, "a pattern may have");
  two.check_aborted({{"publish", large, "message"}}, "65536 bytes");
}

TEST_CASE("A tried transaction runs once, with Redis's own errors, and also in a full store") {
  newest_replicas two;
  two.write(with({"rpush", "list", "first"}, {"gone", std::string(one_mib / 64, 'x')}, 49 * 64));
  CHECK(two.apply(as_transaction({{"incr", "n"}, {"get", "list"}, {"setrange", "s", "600000000", "x"}, {"incr", "n"}}))
        == "*4\r\n:1\r\n-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"
           "-ERR string exceeds maximum allowed size (proto-max-bulk-len)\r\n:2\r\n");
  CHECK(two.apply(as_transaction({{"lrange", "list", "0", "-1"}, {"get", "n"}}))
        == "*2\r\n-" + std::string{commands::read_too_large} + "\r\n$1\r\n2\r\n");
  two.apply(commands::memory_entry(0, {.most_growth = 0, .margin = 1024, .limit = 1 << 20}));
  REQUIRE(two.write({"set", "k", "v"}).starts_with("-OOM"));
  CHECK(two.apply(as_transaction({{"lrange", "list", "0", "-1"}, {"del", "list"}})).starts_with("-EXECABORT"));
  CHECK(two.apply(as_transaction({{"lindex", "list", "0"}, {"lrem", "list", "0", "gone"}}))
        == "*2\r\n$5\r\nfirst\r\n:3136\r\n");
}

TEST_CASE("A limit splits a transaction of level 4 as release 0.5 did") {
  two_replicas two;
  two.level = 4;
  two.write(with({"rpush", "list"}, {std::string(one_mib, 'x')}, 49));
  CHECK(two.apply(as_transaction({{"lpop", "list", "49"}, {"del", "list"}}))
        == "*2\r\n-ERR the reply would exceed the limit of 48 MiB; some of it may have been carried out\r\n:1\r\n");
}

TEST_CASE("At level 5, a stream's read without COUNT is cut only if the state depends on that") {
  two_replicas two;
  two.level = 5;
  for (int i = 0; i < 49; ++i)
    two.write({"xadd", "s", "*", "f", std::string(one_mib, 'x')});
  two.write({"xgroup", "create", "s", "g", "0"});
  CHECK(two.write({"xread", "streams", "s", "0"}).starts_with("-ERR the reply would exceed"));
  const std::string cut = "*1\r\n*2\r\n$1\r\ns\r\n*47\r\n";
  std::string once;
  commands::append_once(once, {"default", "sixteen byte id.", 9000, 1});
  CHECK(two.apply(once + as_write({"xread", "streams", "s", "0"})).starts_with(cut));
  CHECK(two.write({"xreadgroup", "group", "g", "c", "streams", "s", ">"}).starts_with(cut));
}

TEST_CASE("A command that needs too much scratch memory changes nothing, from level 6 on") {
  newest_replicas two;
  two.write(with({"rpush", "list"}, {"1"}, 200'000));
  const line sort{"sort", "list", "limit", "0", "1", "store", "first"};
  two.apply(commands::memory_entry(0, {.most_growth = 1000, .margin = 1000}));
  CHECK(two.write(sort).find("at least 14400000 bytes of scratch memory, and may have 8392608;") != std::string::npos);
  CHECK(two.apply(as_transaction({{"del", "list2"}, sort})).starts_with("-EXECABORT"));
  CHECK(two.write({"exists", "first"}) == ":0\r\n");
  two.apply(commands::memory_entry(0, {.most_growth = 4 << 20, .margin = 1000}));
  CHECK(two.write(sort) == ":1\r\n");
}

TEST_CASE("A transaction of plain deletions runs in a full store, however much a trial would copy") {
  newest_replicas two;
  two.write(with({"rpush", "list"}, {"gone", std::string(200, 'x')}, 50'000));
  for (int first = 0; first < 50'000; first += 5000) {
    line add{"sadd", "set"};
    for (int each = first; each < first + 5000; ++each)
      add.push_back(std::to_string(each) + std::string(200, 'x'));
    two.write(add);
  }
  two.apply(commands::memory_entry(0, {.most_growth = 0, .margin = 1000}));
  CHECK(two.apply(as_transaction({{"lrem", "list", "0", "gone"}, {"spop", "set", "20000"}}))
            .starts_with("*2\r\n:50000\r\n*20000\r\n"));
}

TEST_CASE("A node's own memory does not enter the verdict, and its error says that the writes have run") {
  kv::store tight{{{}, false, nullptr, kv::store_listeners::whole, [](shortage) { return std::uint64_t{0}; }}};
  const auto content = as_transaction({{"setrange", "k", "3000000", "x"}, {"get", "k"}, {"keys", "k"}, {"del", "k"}});
  const command entry{log_index{1}, term_number{1}, 1000, content, highest_feature_level, true};
  answer_list answers;
  REQUIRE(tight.apply({&entry, 1}, answers) == 1);
  CHECK(answers.bytes
        == "*4\r\n:3000001\r\n-OOM the node has too little memory left for this reply; the transaction's writes have "
           "run, so do not repeat it\r\n*1\r\n$1\r\nk\r\n:1\r\n");
}

TEST_CASE("Ordinary transactions need no trial, also beside large values") {
  newest_replicas two;
  two.write({"setrange", "bits", "30000000", "x"});
  two.write(with({"rpush", "queue"}, {std::string(one_mib, 'x')}, 49));
  two.write({"hset", "hash", "f", "v"});
  CHECK_FALSE(two.needs_trial({{"hgetall", "hash"}, {"del", "hash"}, {"publish", "news", "gone"}}));
  CHECK_FALSE(two.needs_trial({{"lrem", "queue", "1", "a"}, {"lpush", "queue", "a"}, {"llen", "queue"}}));
  CHECK_FALSE(two.needs_trial({{"append", "bits", "x"}, {"get", "bits"}, {"expire", "bits", "9"}}));
  CHECK_FALSE(two.needs_trial({{"bitfield", "bits", "incrby", "u8", "#29000000", "1"}, {"bitcount", "bits"}}));
  CHECK_FALSE(two.needs_trial(std::vector<line>(5000, {"setbit", "bits", "200000000", "1"})));
  std::vector<line> pipeline;
  for (int i = 0; i < 5000; ++i) {
    pipeline.push_back({"set", std::to_string(i), std::string(1000, 'v')});
    pipeline.push_back({"get", std::to_string(i)});
  }
  CHECK_FALSE(two.needs_trial(pipeline));
  CHECK(two.needs_trial({{"lpop", "queue"}}));
}

} // namespace troupe::testing::costs
