// What an entry may cost, and which replicas run its reads.
#include "app/kv/channel_table.hpp"
#include "app/kv/hash.hpp"
#include "app/store/execute.hpp"
#include "app/store/waiting_calls.hpp"
#include "app/users/user_table.hpp"
#include "tests/server/app/two_replicas.hpp"

#include <ranges>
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

namespace {

/// Runs a write at `two.other`. Returns its reply, and the work that it has done.
std::pair<std::string, std::uint64_t> with_work(two_replicas& two, const line& words) {
  two.write({"del", "to"});
  auto& all = two.other.state().all;
  std::pair<std::string, std::uint64_t> result;
  all.context().transaction_work = &result.second;
  result.first = two.write(words);
  all.context().transaction_work = nullptr;
  return result;
}

/// Replaces one replica by a snapshot of the other.
void reload_other(two_replicas& two) {
  chunk_list chunks{{dump(two.replying)}};
  two.other.load(chunks);
  CHECK(two.other.state_hash() == two.replying.state_hash());
}

std::string new_user_entry(const std::string& name) {
  return users::set_user_entry(name, line{"on", "~" + name + ":*", "+@read"});
}

/// Blocks a new client, and returns its id.
commands::waiter_id block_with(two_replicas& two, const line& words) {
  const commands::waiter_id who{{1, 7}, two.index + 1, 1};
  auto entry = encoded(kv::opcode::wait, {});
  commands::append_wait(entry, who, {}, std::vector<std::string_view>{words.begin(), words.end()});
  REQUIRE(two.apply(entry).starts_with(commands::still_waits));
  return who;
}

bool is_served(two_replicas& two, const commands::waiter_id& who) {
  auto entry = encoded(kv::opcode::end_wait, {});
  commands::append_end_of_wait(entry, who, commands::end_of_wait::served);
  return two.apply(entry).starts_with('*');
}

} // namespace

TEST_CASE("From level 7 on, a key that is named again and again is walked once, or the command is refused first") {
  two_replicas two;
  constexpr std::uint64_t one_walk = std::uint64_t{1} << 20;
  const std::string large(one_walk, '0');
  two.write({"sadd", "set", large});
  two.write({"sadd", "small", "a"});
  two.write({"zadd", "zset", "1", large});
  two.write(with({"rpush", "list"}, {"a"}, 1000));
  std::string patterns;
  kv::append_subscriptions_head(patterns, {1, 1, 1}, true);
  for (int i = 0; i < 3000; ++i)
    kv::append_argument(patterns, "+p*?" + std::to_string(i) + "x*");
  two.apply(patterns);
  const std::pair<line, std::string_view> costly[] = {
      {with({"sunionstore", "to"}, {"set"}, 1000), ":1"},
      {with({"sinterstore", "to"}, {"set"}, 1000), ":1"},
      {with({"sdiffstore", "to", "set"}, {"small"}, 1000), ":1"},
      {with({"zdiffstore", "to", "1001", "zset"}, {"small"}, 1000), ":1"},
      {with({"zunionstore", "to", "1000"}, {"zset"}, 1000), too_costly},
      {with({"zinterstore", "to", "1000"}, {"zset"}, 1000), too_costly},
      {{"sort", "list", "get", large + "*", "alpha", "store", "to"}, too_costly},
      {{"publish", large.substr(0, 60'000), "message"}, too_costly},
  };
  for (const auto& [words, expected] : costly) {
    CAPTURE(words.front());
    two.level = 6;
    const auto before = with_work(two, words);
    CHECK(before.first.starts_with(too_costly));
    CHECK(before.second > 64 * one_walk);
    two.level = 7;
    const auto after = with_work(two, words);
    CHECK(after.first.starts_with(expected));
    CHECK(after.second < 3 * one_walk);
  }
}

TEST_CASE("Level 7 changes no result of a command that repeats its keys") {
  two_replicas two;
  two.write({"sadd", "a", "1", "2", "3", "4"});
  two.write({"sadd", "b", "3", "4", "5"});
  two.write({"zadd", "z", "0.1", "3", "inf", "4", "0.7", "9"});
  const line keys[] = {{"a", "a", "a"},      {"a", "b", "a", "b"}, {"a", "b", "b", "b"}, {"none", "a", "none", "a"},
                       {"z", "a", "z", "b"}, {"b", "z", "z", "z"}, {"z", "z", "z"},      {"a", "none", "none"}};
  for (const auto& named : keys) {
    const auto count = std::to_string(named.size());
    auto weights = with({"weights", "0.3", "0", "-1.1"}, {"7"}, static_cast<int>(named.size()) - 3);
    weights.emplace_back("withscores");
    for (const auto& words :
         {with({"sunion"}, named, 1), with({"sinter"}, named, 1), with({"sdiff"}, named, 1),
          with({"sintercard", count}, named, 1), with({"zintercard", count}, named, 1),
          with(with({"zdiff", count}, named, 1), {"withscores"}, 1),
          with(with({"zunion", count}, named, 1), weights, 1), with(with({"zinter", count}, named, 1), weights, 1)}) {
      CAPTURE(words.front());
      two.level = 6;
      const auto before = two.apply(as_read(words));
      two.level = 7;
      CHECK(two.apply(as_read(words)) == before);
    }
  }
}

TEST_CASE("From level 7 on, a stream's entry runs only one idle consumer of each group") {
  for (const feature_level level : {6, 7}) {
    two_replicas two;
    two.level = 6;
    for (const auto* group : {"g", "h"})
      two.write({"xgroup", "create", "s", group, "$", "mkstream"});
    std::vector<commands::waiter_id> pool;
    pool.reserve(50);
    for (int i = 0; i < 50; ++i)
      pool.push_back(block_with(
          two, {"xreadgroup", "group", "g", "c" + std::to_string(i), "count", "1", "block", "0", "streams", "s", ">"}));
    const auto too_early = block_with(two, {"xread", "block", "0", "streams", "s", "9-9"});
    const auto of_other_group = block_with(two, {"xreadgroup", "group", "h", "c", "block", "0", "streams", "s", ">"});
    const auto reader = block_with(two, {"xread", "block", "0", "streams", "s", "$"});
    reload_other(two);
    two.level = level;
    two.time += 1'000'000;
    two.apply(as_transaction({{"xadd", "s", "1-1", "n", "1"}, {"xadd", "s", "1-2", "n", "2"}}));

    const auto consumers = two.apply(as_read({"xinfo", "consumers", "s", "g"}));
    const std::string_view just_seen = "idle\r\n:0\r\n";
    CHECK(std::ranges::distance(std::views::split(consumers, just_seen)) - 1 == (level == 6 ? 50 : 3));
    for (const auto& each : {pool[0], pool[1], of_other_group, reader})
      CHECK(is_served(two, each));
    for (const auto& each : {pool[2], too_early})
      CHECK_FALSE(is_served(two, each));
    two.write({"xadd", "s", "1-3", "n", "3"});
    CHECK(is_served(two, pool[2]));
    two.write({"xgroup", "destroy", "s", "g"});
    CHECK(two.other.state().waiting.group_blocking_keys() == 0);
  }
}

TEST_CASE("From level 7 on, a change of one user copies and sends few others") {
  two_replicas two;
  two.level = 7;
  for (int i = 0; i < 2000; ++i)
    two.apply(new_user_entry("t" + std::to_string(i)));
  reload_other(two);
  const auto before = two.other.state().users;
  const auto answer = two.apply(new_user_entry("new"));
  CHECK(answer == two.dropped);
  const auto after = two.other.state().users;
  CHECK(before->names_not_shared_with(*after).size() < 30);
  for (const auto& each : {answer, query(two.other, users::users_query(before->version()))}) {
    CHECK(each.size() < before->encoded_bytes() / 50);
    const auto read = users::read_answer(each, *before);
    REQUIRE(read.table != nullptr);
    CHECK(read.table->stored() == after->stored());
    CHECK(read.table->state_hash() == after->state_hash());
  }
}

TEST_CASE("Users keep their old hash, snapshot and answer until level 7 changes one, on all replicas alike") {
  two_replicas two;
  two.level = 6;
  two.apply(new_user_entry("b"));
  const auto answer = two.apply(new_user_entry("a"));
  const auto version = [](char last) { return std::string(7, '\0') + last; };
  const auto arguments = [](const line& words) {
    std::string bytes;
    for (const auto& each : words)
      kv::append_argument(bytes, each);
    return bytes;
  };
  const auto old = two.other.state().users;
  const auto table = arguments({version(2), "a", version(2), old->row_of("a")->rules, "b", version(1),
                                old->row_of("b")->rules, "default", version(0), old->row_of("default")->rules});
  CHECK(answer == "?users" + arguments({"+OK\r\n", table}));
  CHECK(old->stored() == table);
  CHECK(old->state_hash() == kv::key_hash(table));

  two.level = 7;
  for (const auto& entry : {users::delete_users_entry(std::vector<std::string_view>{"none"}), new_user_entry("c"),
                            users::delete_users_entry(std::vector<std::string_view>{"a"}), users::end_logins_entry("b"),
                            users::users_query(3)}) {
    reload_other(two);
    const auto reply = two.apply(entry);
    CHECK(reply == two.dropped);
    CHECK(dump(two.replying) == dump(two.other));
  }
  // A node that has missed changes learns of the deletion, also from a replica that has loaded a snapshot.
  for (auto* replica : {&two.replying, &two.other})
    CHECK(users::read_answer(query(*replica, users::users_query(2)), *old).table->stored()
          == replica->state().users->stored());
  CHECK_FALSE(users::user_table::decode(two.other.state().users->encoded())->uses_patches()); // As in a backup.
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
