// Where Redis 7.0 and 7.2 differ, the feature level decides. `script/test redis-7.2` compares far more.
#include "app/admin/info.hpp"
#include "tests/server/lua/scripted_gateway.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <sstream>
#include <string>
#include <utility>

namespace troupe::resp::redis_7_2_test {

namespace {

/// Runs its test at feature levels 3 and 4. Replies come as one line, without the lengths of strings.
struct at_both_levels : scripted_gateway {
  at_both_levels() : scripted_gateway{3} {
    SUBCASE("level 3") {}
    SUBCASE("level 4") {
      promised->set(core.node().level = 4);
    }
  }

  std::string either(const std::string& in_7_0, const std::string& in_7_2) {
    return core.node().level < 4 ? in_7_0 : in_7_2;
  }

  void deliver_updates() {
    for (const auto& each : std::exchange(news, {}))
      step(each);
    turn_ends();
  }

  std::string ask(std::uint64_t id, const std::string& commands) {
    auto all = run(id, commands);
    while (!news.empty() || is_reminded) {
      deliver_updates();
      all += run(id, "");
    }
    std::istringstream lines{all};
    std::string text;
    for (std::string line; std::getline(lines, line);)
      if (!line.starts_with('$'))
        text.append(text.empty() ? "" : " ").append(line, 0, line.size() - 1);
    return text;
  }
  std::string ask(const std::string& commands) { return ask(client, commands); }

  /// Returns what the client receives for another client's commands.
  std::string on(const std::string& commands) {
    ask(other, commands);
    return ask("");
  }

  std::uint64_t client = client_comes();
  std::uint64_t other = client_comes();
};

} // namespace

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: a script's numbers have few digits") {
  const auto echo = [&](const std::string& number) {
    return ask("EVAL \"return redis.call('echo'," + number + ")\" 0");
  };
  CHECK(echo("19.99") == either("19.989999999999998", "19.99"));
  CHECK(echo("math.ceil(-0.3)") == either("-0", "0"));
  CHECK(echo("10^17") == either("1e+17", "100000000000000000"));
  CHECK(echo("2^63") == either("9.2233720368547758e+18", "9223372036854776000"));
  CHECK(echo("1e23") == either("9.9999999999999992e+22", "99999999999999990000000"));
  CHECK(echo("1e-5") == either("1.0000000000000001e-05", "0.00001"));
  CHECK(echo("-1.5e-6") == either("-1.5e-06", "-1.5e-6"));
  CHECK(echo("12345.1234567") == either("12345.123456699999", "1.23451234567e+4"));
  CHECK(echo("5e-324") == either("4.9406564584124654e-324", "5e-324"));
  CHECK(echo("1.7976931348623157e308") == "1.7976931348623157e+308");
  CHECK(ask("EVAL \"return {{double=0.1},{double=-math.abs(0/0)},{double=math.ceil(-0.3)}}\" 0")
        == either("*3 0.10000000000000001 -nan -0", "*3 0.1 nan -0"));
}

TEST_CASE_FIXTURE(at_both_levels,
                  "Redis 7.2: scores have few digits, also before a store's first entry at that level") {
  const auto level = std::exchange(core.node().level, 3);
  ask("ZADD z 0.1 a");
  core.node().level = level;
  const auto score = either("0.10000000000000001", "0.1");
  CHECK(ask("ZSCORE z a") == score);
  CHECK(ask("ZSCAN z 0") == "*2 0 *2 a " + score);
  CHECK(ask("BZPOPMIN y 0").empty());
  CHECK(on("RENAME z y") == "*3 y a " + score);
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: a blocked command runs again as a whole") {
  const auto ended_by = [&](const std::string& command) {
    ask("DEL s\r\nXGROUP CREATE s g $ MKSTREAM\r\nXREADGROUP GROUP g c BLOCK 0 STREAMS s >");
    return on(command);
  };
  const std::string key_is_gone = "-UNBLOCKED the stream key no longer exists";
  const std::string group_is_gone = "-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option";
  CHECK(ended_by("DEL s") == either(key_is_gone, group_is_gone));
  CHECK(ended_by("SET s v")
        == either(key_is_gone, "-WRONGTYPE Operation against a key holding the wrong kind of value"));
  CHECK(ended_by("XGROUP DESTROY s g")
        == either("-NOGROUP the consumer group this client was blocked on no longer exists", group_is_gone));
  ask("BLPOP a b 0");
  CHECK(on("MULTI\r\nRPUSH b 1\r\nRPUSH a 2\r\nEXEC") == either("*2 b 1", "*2 a 2"));
  CHECK(ended_by("XADD s MAXLEN 0 1-1 f v") == either("*1 *2 s *0", ""));
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: a blocked client takes nothing once its user has lost the key") {
  ask("ACL SETUSER u on nopass +@all ~*\r\nAUTH u x\r\nBLPOP q 0");
  CHECK(on("ACL SETUSER u -get").empty());
  CHECK(on("ACL SETUSER u resetkeys") == either("", "-NOPERM No permissions to access a key"));
  CHECK(on("RPUSH q v") == either("*2 q v", ""));
  CHECK(ask(other, "LLEN q") == either(":0", ":1"));
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: a consumer that gets nothing is created") {
  ask("XGROUP CREATE s g $ MKSTREAM");
  for (const std::string each : {"XREADGROUP GROUP g c STREAMS s >", "XCLAIM s g c 0 1-1", "XAUTOCLAIM s g c 0 0"}) {
    ask("XGROUP DELCONSUMER s g c\r\n" + each);
    CHECK(ask("XINFO CONSUMERS s g").ends_with(either("*0", "inactive :-1")));
  }
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: a consumer that gets nothing invalidates nothing") {
  ask("XGROUP CREATE s g $ MKSTREAM\r\nHELLO 3\r\nCLIENT TRACKING ON\r\nXLEN s");
  for (const auto* each : {"XREADGROUP GROUP g c STREAMS s >", "XCLAIM s g c 0 1-1", "XAUTOCLAIM s g c 0 0"})
    CHECK(on(each) == "");
  CHECK(on("XADD s * f v") == ">2 invalidate *1 s");
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: COMMAND GETKEYS takes a command without arguments") {
  CHECK(ask("COMMAND GETKEYS ping")
        == either("-ERR wrong number of arguments for 'command|getkeys' command",
                  "-ERR The command has no key arguments"));
  CHECK(ask("COMMAND INFO command|getkeys").starts_with("*1 *10 command|getkeys " + either(":-4", ":-3")));
  CHECK(ask("ACL DRYRUN default COMMAND GETKEYS ping").starts_with(either("-ERR wrong number of arguments", "+OK")));
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: CLUSTER SLOTS and SHARDS have the flag loading") {
  for (const std::string name : {"cluster|slots", "cluster|shards"})
    CHECK(
        ask("COMMAND INFO " + name).starts_with("*1 *10 " + name + either(" :2 *1 +stale", " :2 *2 +loading +stale")));
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: trimmed entries are no part of a group's lag") {
  ask("XADD s 1-1 f v\r\nXGROUP CREATE s g $ ENTRIESREAD 1\r\nXADD s 2-1 f v\r\nXADD s MAXLEN 1 3-1 f v");
  CHECK(ask("XINFO GROUPS s").ends_with(either("lag :2", "lag :1")));
  ask("XREADGROUP GROUP g c STREAMS s >");
  CHECK(ask("XINFO GROUPS s").ends_with(either("entries-read :2 lag :1", "entries-read :3 lag :0")));
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: more arguments are out of range") {
  ask("RPUSH l a b\r\nXADD s 5-18446744073709551615 f v\r\nXDEL s 5-18446744073709551615");
  CHECK(ask("LPOS l a RANK -9223372036854775808").starts_with(either(":0", "-ERR value is out of range")));
  CHECK(ask("BLPOP l inf") == either("-ERR timeout is negative", "-ERR timeout is out of range"));
  CHECK(ask("XADD s 5-* f v").starts_with(either("-ERR Elements are too large", "-ERR The ID specified in XADD")));
  CHECK(ask("XSETID s 1-1")
        == either("+OK", "-ERR The ID specified in XSETID is smaller than current max_deleted_entry_id"));
  has_log_time = true;
  CHECK(ask("BLPOP l 9223372036854775") == either("*2 l a", "-ERR timeout is out of range"));
  CHECK(ask("XREAD BLOCK 9223372036854775807 STREAMS") == either("-ERR syntax error", "-ERR timeout is out of range"));
  CHECK(ask("WAIT 0 9223372036854775807") == either(":0", "-ERR timeout is out of range"));
  CHECK(ask("WAITAOF 0 0 9223372036854775807") == either("*2 :1 :0", "-ERR timeout is out of range"));
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: a node replies the same while its level lags after a restart") {
  ask("ACL SETUSER u on nopass +@all");
  const auto denial = ask("ACL DRYRUN u get k");
  core.node().promised = std::exchange(core.node().level, 1);
  CHECK(ask("HELLO").find("version 7.2.4") != std::string::npos);
  CHECK(ask("ACL DRYRUN u get k") == denial);
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: a read follows the promise of the node that executes it") {
  const auto score = either("0.10000000000000001", "0.1");
  core.node().level = 3;
  CHECK(ask("ZINCRBY z 0.1 a") == "0.10000000000000001");
  CHECK(ask("ZSCORE z a") == score);
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: ACL has other words, and a failed HELLO does not log in") {
  ask("ACL SETUSER u on nopass +@all -set");
  CHECK(ask("ACL LIST")
        == "*2 user default on nopass " + either("", "sanitize-payload ") + "~* &* +@all user u on nopass "
            + either("", "sanitize-payload ") + "resetchannels +@all -set");
  CHECK(ask("ACL DRYRUN u get k") == either("This user", "User u") + " has no permissions to access the 'k' key");
  ask("HELLO 2 AUTH u x NONSENSE");
  CHECK(ask("ACL WHOAMI") == either("u", "default"));
  ask("AUTH u x");
  CHECK(ask("SET k v")
        == either("-NOPERM this user", "-NOPERM User u") + " has no permissions to run the 'set' command");
  CHECK(ask("EVAL \"redis.call('get','k')\" 0")
            .starts_with(either("-ERR The user executing the script",
                                "-ERR ACL failure in script: No permissions to access a key")));
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: INFO counts denials until the statistics are reset") {
  const auto counts = [&] { return doctest::String{info_text({}, core.node(), "stats ", 0).c_str()}; };
  ask("ACL SETUSER u on >secret +@all -set\r\nAUTH u wrong\r\nAUTH u secret\r\nSET k v\r\nSET k v");
  ask("GET k\r\nGET l\r\nEVAL \"redis.call('get','k')\" 0\r\nPUBLISH c m\r\nACL LOG RESET");
  CHECK(counts()
        == doctest::Contains("acl_access_denied_auth:1\r\nacl_access_denied_cmd:2\r\n"
                             "acl_access_denied_key:3\r\nacl_access_denied_channel:1\r\n"));
  core.node().reset_statistics();
  CHECK(counts() == doctest::Contains("acl_access_denied_key:0\r\n"));
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: INFO counts the keys that clients are blocked on") {
  const auto counts = [&] {
    store.add_statistics(core.node().stores = {});
    return doctest::String{info_text({}, core.node(), "clients ", 0).c_str()};
  };
  ask("XGROUP CREATE s g $ MKSTREAM\r\nBLPOP a b 0");
  for (int readers = 0; readers < 2; ++readers)
    ask(client_comes(), "XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
  for (int readers = 2; readers > 0; --readers) {
    CHECK(counts() == doctest::Contains("total_blocking_keys:3\r\ntotal_blocking_keys_on_nokey:1\r\n"));
    on("XADD s * f v");
  }
  CHECK(counts() == doctest::Contains("total_blocking_keys:2\r\ntotal_blocking_keys_on_nokey:0\r\n"));
}

TEST_CASE_FIXTURE(at_both_levels, "Redis 7.2: a script tracks only the keys that it reads") {
  ask("HELLO 3\r\nCLIENT TRACKING ON");
  ask("EVAL \"redis.call('get','read')\" 1 declared");
  CHECK(on("SET declared 1") == either(">2 invalidate *1 declared", ""));
  CHECK(on("SET read 1") == ">2 invalidate *1 read");
}

TEST_CASE_FIXTURE(at_both_levels,
                  "Redis 7.2: a client's own message follows its reply, but waits for no blocked command") {
  const auto with_early_message = [&](const std::string& command) {
    says(client, command + "\r\n");
    turn_ends();
    const auto batch = ++answered;
    evaluate(batch);
    const auto answer = executes(batch);
    deliver_updates();
    delivers(batch, answer);
    return ask("");
  };
  ask("HELLO 3\r\nSUBSCRIBE c");
  CHECK(with_early_message("PUBLISH c m") == either(">3 message c m :1", ":1 >3 message c m"));
  CHECK(with_early_message("EVAL \"return redis.call('publish','c','m')\" 0")
        == either(">3 message c m :1", ":1 >3 message c m"));
  ask("MULTI\r\nPUBLISH c m\r\nECHO e");
  CHECK(with_early_message("EXEC") == either(">3 message c m *2 :1 e", "*2 :1 e >3 message c m"));
  ask("BLPOP q 0");
  CHECK(on("PUBLISH c m") == ">3 message c m");
}

} // namespace troupe::resp::redis_7_2_test
