// What an entry may cost, and which replicas run its reads.
#include "app/store/execute.hpp"
#include "tests/app/two_replicas.hpp"

#include <string>
#include <vector>

namespace troupe::testing::costs {

constexpr std::string_view too_costly = "-ERR this command would cost far more than its arguments";

TEST_CASE("A read in the log runs only at the replica that replies") {
  two_replicas two;
  two.level = 1;
  two.apply(encoded(kv::opcode::set, {"k", "value"}));
  CHECK(two.apply(encoded(kv::opcode::get, {"k"})) == "$5\r\nvalue\r\n");
  CHECK(two.dropped == "$-1\r\n");
  CHECK(two.apply(as_read({"keys", "*"})) == "*1\r\n$1\r\nk\r\n");
  CHECK(two.dropped == "$-1\r\n");
  CHECK(dump(two.replying) == dump(two.other));
  const auto unknown = as_read({"a-later-read"});
  const command entry{log_index{two.index + 1}, term_number{1}, 1000, unknown, 1, false};
  answer_list unused;
  CHECK_THROWS_AS(static_cast<void>(two.other.apply({&entry, 1}, unused)), commands::unknown_entry);
}

TEST_CASE("Reads that change the state run at every replica") {
  two_replicas two;
  two.write({"pfadd", "h", "a", "b"});
  const auto before = two.other.state_hash();
  CHECK(two.apply(as_read({"pfcount", "h"})) == ":2\r\n");
  CHECK(two.other.state_hash() != before);
  two.apply(as_read({"touch", "h"}));
  CHECK(two.dropped == ":1\r\n");
}

TEST_CASE("From level 2 on, the reads of a transaction run at one replica, and take no room from its writes") {
  two_replicas two;
  const std::string large(std::size_t{25} << 20, 'x');
  two.write({"set", "large", large});
  const auto entry = as_transaction({{"get", "large"}, {"getdel", "large"}, {"strlen", "large"}});
  const auto value = "$" + std::to_string(large.size()) + "\r\n" + large + "\r\n";
  SUBCASE("level 1") {
    two.level = 1;
    const auto reply = two.apply(entry);
    CHECK(bool{reply.starts_with("*3\r\n" + value + "-ERR the reply would exceed")});
    CHECK(bool{reply == two.dropped});
    CHECK(two.other.size() == 1);
  }
  SUBCASE("level 2") {
    const auto reply = two.apply(entry);
    CHECK(bool{reply == "*3\r\n-" + std::string{commands::read_too_large} + "\r\n" + value + ":0\r\n"});
    CHECK(two.dropped.substr(0, 9) == "*3\r\n$-1\r\n");
    CHECK(two.other.size() == 0);
  }
}

TEST_CASE("A transaction's writes may scan or copy 4 GiB in all") {
  two_replicas two;
  const std::string large(std::size_t{1} << 20, 'x');
  two.write(with({"rpush", "list"}, {large}, 32));
  two.write({"zadd", "zset", "1", "a"});
  two.write({"geoadd", "places", "1", "1", "a"});
  std::vector<line> lines(128, {"lrem", "list", "0", "missing"});
  lines.insert(lines.end(),
               {{"lrem", "list", "0", "missing"},
                {"linsert", "list", "before", "missing", "x"},
                {"copy", "zset", "to"},
                {"zrangestore", "to", "zset", "0", "-1"},
                {"zunionstore", "to", "1", "zset"},
                {"geosearchstore", "to", "places", "frommember", "a", "byradius", "1", "km"},
                {"incr", "counter"},
                {"lpos", "list", "missing"}});
  std::string expected = "*136\r\n";
  for (int i = 0; i < 128; ++i)
    expected += ":0\r\n";
  for (int i = 0; i < 6; ++i)
    expected += "-ERR this transaction has scanned or copied more than 4 GiB; this command did nothing; split the "
                "transaction\r\n";
  CHECK(two.apply(as_transaction(lines)) == expected + ":1\r\n$-1\r\n");
  CHECK(two.write({"copy", "zset", "to"}) == ":1\r\n");
  two.level = 1;
  CHECK(two.apply(as_transaction(lines)).find("-ERR") == std::string::npos);
}

TEST_CASE("A command that costs the product of its inputs is refused by all replicas, and changes nothing") {
  two_replicas two;
  const std::string large(std::size_t{1} << 20, '0');
  two.write({"set", "string", large});
  two.write({"set", "weight:a", large});
  two.write({"sadd", "set", large});
  two.write({"zadd", "zset", "1", large});
  two.write({"sadd", "small", "a"});
  two.write(with({"rpush", "list"}, {"a"}, 1000));
  two.write({"xgroup", "create", "s", "g", "0", "mkstream"});
  const line costly[] = {
      with({"sunionstore", "to"}, {"set"}, 1000),
      with({"sinterstore", "to"}, {"set"}, 1000),
      with({"sdiffstore", "to", "set"}, {"small"}, 1000),
      with({"zunionstore", "to", "1000"}, {"zset"}, 1000),
      with({"zinterstore", "to", "1000"}, {"zset"}, 1000),
      with({"zdiffstore", "to", "1001", "zset"}, {"small"}, 1000),
      with({"bitop", "or", "to"}, {"string"}, 1000),
      with({"bitfield", large}, {"incrby", "u8", "0", "1"}, 1000),
      {"sort", "list", "by", "weight:*", "store", "to"},
      {"sort", "list", "by", large + "*", "store", "to"},
      {"sort", "list", "get", large + "*", "alpha", "store", "to"},
      with(with({"xreadgroup", "group", "g", large, "streams"}, {"s"}, 1000), {"0"}, 1000),
  };
  const auto before = two.other.state_hash();
  for (const auto& each : costly) {
    CAPTURE(each.front());
    CHECK(two.write(each).substr(0, too_costly.size()) == too_costly);
    CHECK(two.dropped.substr(0, too_costly.size()) == too_costly);
    CHECK(two.other.state_hash() == before);
  }
  CHECK(query(two.other, as_read(with({"sinter"}, {"set"}, 1000))).substr(0, too_costly.size()) == too_costly);

  const auto somewhat_costly = with({"sunionstore", "to"}, {"set"}, 120);
  CHECK(two.write(somewhat_costly).starts_with(too_costly));
  two.level = 1;
  CHECK(two.write(somewhat_costly) == ":1\r\n");
}

TEST_CASE("A command may cost as much as the data that it names") {
  two_replicas two;
  line all{"bitop", "or", "to"};
  for (int i = 0; i < 5; ++i) {
    all.push_back("k" + std::to_string(i));
    two.write({"setrange", all.back(), "16777215", "x"});
  }
  all.push_back("k0");
  CHECK(two.write(all) == ":16777216\r\n");
}

TEST_CASE("From level 3 on, commands change strings of up to 48 MiB in place") {
  two_replicas two;
  const auto last_bit = std::to_string(8 * kv::max_answer_bytes - 1);
  const auto beyond = std::to_string(8 * kv::max_answer_bytes);
  CHECK(two.write({"setbit", "k", last_bit, "1"})
        == "-ERR Troupe changes only the first 16 MiB of a string in place; spread the data over several keys\r\n");
  two.level = 3;
  CHECK(two.write({"setrange", "k", std::to_string(kv::max_answer_bytes - 2), "x"}) == ":50331647\r\n");
  CHECK(two.write({"append", "k", "b"}) == ":50331648\r\n");
  CHECK(two.write({"setbit", "k", last_bit, "1"}) == ":0\r\n");
  CHECK(two.write({"bitfield", "k", "incrby", "u8", "#50331647", "1"}) == "*1\r\n:100\r\n");
  CHECK(two.apply(as_read({"getrange", "k", "-2", "-1"})) == "$2\r\nxd\r\n");
  for (const line& each : {line{"setbit", "k", beyond, "1"}, line{"bitfield", "k", "set", "u2", last_bit, "1"},
                           line{"setrange", "k", "50331648", "x"}})
    CHECK(two.write(each).starts_with("-ERR Troupe changes only the first 48 MiB"));
  CHECK(two.write({"append", "k", "x"}).starts_with("-ERR string exceeds maximum allowed size"));
}

TEST_CASE("A string that grows past 16 MiB counts towards the work of its transaction") {
  kv::databases all;
  all.begin_entry(1, 1000);
  all.context().level = 3;
  std::uint64_t work = std::uint64_t{4} << 30;
  all.context().transaction_work = &work;
  const auto set_bit = [&](std::string_view key) {
    std::string reply;
    commands::execute(all, {}, std::vector<std::string_view>{"setbit", key, "134217728", "1"}, true, reply);
    return reply;
  };
  CHECK(set_bit("first") == ":0\r\n");
  CHECK(set_bit("second").starts_with("-ERR this transaction has scanned or copied more than 4 GiB"));
  CHECK(set_bit("first") == ":1\r\n");
}

TEST_CASE("From level 3 on, an import's step may scan 16 values of any size") {
  kv::databases all;
  all.begin_entry(1, 1000);
  all.context().level = 3;
  const auto run = [&](const line& words) {
    std::string reply;
    commands::execute(all, {}, std::vector<std::string_view>{words.begin(), words.end()}, true, reply);
    return reply;
  };
  REQUIRE(run({"troupe", "import", "begin", "5"}) == "+OK\r\n");
  auto step = [&, number = 0](const line& command, int times) mutable {
    return run(with({"troupe", "import", "apply", "5", std::to_string(++number), ""}, command, times));
  };
  const line push{"0", "3", "rpush", "k", std::string(std::size_t{1} << 20, 'v')};
  for (int i = 0; i < 35; ++i)
    REQUIRE(step(push, 8) == "+OK\r\n");
  const line scan{"0", "4", "lrem", "k", "0", "x"};
  CHECK(step(scan, 16) == "+OK\r\n");
  CHECK(step(scan, 34).starts_with("-IMPORTFAILED LREM k: ERR this transaction has scanned"));
}

// Each of these would take minutes if it repeated its work.
TEST_CASE("Repeated and missing keys add no work where they change nothing") {
  two_replicas two;
  two.level = 1;
  two.write({"setrange", "string", "16777215", "x"});
  CHECK(two.write(with({"bitop", "and", "to", "string"}, {"missing"}, 100'000)) == ":16777216\r\n");
  CHECK(two.apply(as_read({"bitcount", "to"})) == ":0\r\n");
  two.write({"pfadd", "h", "a", "b"});
  two.write({"pfdebug", "todense", "h"});
  CHECK(two.write(with({"pfmerge", "sum"}, {"h"}, 500'000)) == "+OK\r\n");
  CHECK(two.apply(as_read(with({"pfcount", "sum"}, {"h"}, 500'000))) == ":2\r\n");
  CHECK(two.write(with({"pfadd", "sum"}, {"a", "c", "b"}, 100)) == ":1\r\n");
  CHECK(two.apply(as_read({"pfcount", "sum"})) == ":3\r\n");
  two.write({"xadd", "s", "1-1", "f", "v"});
  two.write({"xgroup", "create", "s", "g", "0"});
  const auto claim = with({"xclaim", "s", "g", std::string(std::size_t{4} << 20, 'c'), "0"}, {"1-1"}, 50'000);
  CHECK(two.write(with(claim, {"force", "justid"}, 1)).starts_with("*50000\r\n"));
}

TEST_CASE("A pattern with wildcards has a limit, and one with only stars has none") {
  two_replicas two;
  two.write({"set", std::string(2000, 'k'), "v"});
  two.write({"hset", "h", "f", "v"});
  two.write({"sadd", "s", "m"});
  two.write({"zadd", "z", "1", "m"});
  const auto ask = [&](line words, const std::string& pattern) {
    words.push_back(pattern);
    return query(two.other, as_read(words));
  };
  CHECK(ask({"keys"}, std::string(1023, '?') + "*").starts_with("*1\r\n"));
  CHECK(ask({"keys"}, std::string(1999, 'k') + "*").starts_with("*1\r\n"));
  for (const auto& each : {line{"keys"}, line{"scan", "0", "match"}, line{"hscan", "h", "0", "match"},
                           line{"sscan", "s", "0", "match"}, line{"zscan", "z", "0", "match"}})
    CHECK(ask(each, std::string(1025, '?')).starts_with("-ERR a pattern may have 1024 of ? and ["));
  CHECK(ask({"keys"}, "?" + std::string(1998, 'k') + "*").starts_with("*1\r\n"));
  CHECK(ask({"keys"}, "*?" + std::string(1023, 'k') + "*").starts_with("*1\r\n"));
  CHECK(ask({"keys"}, "*?" + std::string(1024, 'k') + "*").starts_with("-ERR a pattern may"));
}

} // namespace troupe::testing::costs
