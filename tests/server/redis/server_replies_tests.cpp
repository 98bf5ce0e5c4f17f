// What a node answers alone is what redis-server answers, byte for byte, in RESP2 and RESP3.
#include "tests/server/app/fake_gateway.hpp"
#include "tests/server/redis/oracle.hpp"
#include "tests/server/redis/replies.hpp"
#include "tests/server/redis/rules.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::testing;

namespace {

/// One per line, quoted as in redis-cli.
constexpr std::string_view asked_of_the_server = R"(
CONFIG
CONFIG GET
CONFIG GET nothing
CONFIG GET MAXMEMORY-policy
CONFIG GET hash-max-listpack-value
CONFIG SET a
CONFIG SET a b c
CONFIG SET foo bar
CONFIG SET timeout 5 foo bar
CONFIG SET timeout 5 TIMEOUT 6
CONFIG SET timeout 5 hz abc
CONFIG GET timeout
CONFIG SET databases 5
CONFIG SET save "3600 1 300"
CONFIG SET save "3600 1 300 100"
CONFIG GET save
CONFIG SET save ""
CONFIG SET repl-backlog-size 1k
CONFIG GET repl-backlog-size
CONFIG SET repl-backlog-size x
CONFIG SET repl-backlog-size 0
CONFIG SET appendfsync sometimes
CONFIG SET hz 100000
CONFIG GET hz
CONFIG SET slowlog-max-len -1
CONFIG SET lazyfree-lazy-expire maybe
CONFIG SET hash-max-ziplist-entries 3 hash-max-listpack-entries 4
CONFIG GET hash-max-listpack-entries
CONFIG RESETSTAT
CONFIG RESETSTAT x
CONFIG FOO
SLOWLOG GET
SLOWLOG GET -2
SLOWLOG GET x
SLOWLOG GET 1 2
SLOWLOG LEN
SLOWLOG RESET
SLOWLOG RESET x
SLOWLOG FOO
LATENCY LATEST
LATENCY HISTORY foo
LATENCY GRAPH foo
LATENCY GRAPH
LATENCY RESET
LATENCY RESET foo
LATENCY HISTOGRAM foo
LATENCY FOO
MEMORY USAGE none
MEMORY USAGE none SAMPLES x
MEMORY USAGE none SAMPLES -1
MEMORY USAGE none FOO
MEMORY PURGE
MEMORY FOO
MEMORY HELP x
CLIENT KILL
CLIENT KILL 1.2.3.4:5
CLIENT KILL ID 999
CLIENT KILL ID x
CLIENT KILL TYPE foo
CLIENT KILL TYPE master
CLIENT KILL USER foo
CLIENT KILL SKIPME foo
CLIENT KILL FOO bar
CLIENT KILL ID 1 TYPE
CLIENT LIST TYPE foo
CLIENT LIST TYPE replica
CLIENT LIST TYPE
CLIENT LIST ID
CLIENT LIST ID a
CLIENT LIST ID 999
CLIENT PAUSE
CLIENT PAUSE 0
CLIENT PAUSE x
CLIENT PAUSE -1
CLIENT PAUSE 1 FOO
CLIENT UNPAUSE
CLIENT UNPAUSE x
CLIENT NO-EVICT on
CLIENT NO-EVICT foo
CLIENT GETREDIR
CLIENT TRACKING
CLIENT TRACKING OFF
CLIENT TRACKING FOO
CLIENT TRACKINGINFO
CLIENT CACHING yes
CLIENT TRACKING ON FOO
CLIENT TRACKING ON PREFIX
CLIENT TRACKING ON PREFIX a
CLIENT TRACKING ON OPTIN OPTOUT
CLIENT TRACKING ON BCAST OPTIN
CLIENT TRACKING ON REDIRECT x
CLIENT TRACKING ON REDIRECT 999
CLIENT TRACKING OFF REDIRECT 999
CLIENT TRACKING ON BCAST PREFIX foo PREFIX foobar
CLIENT TRACKING ON NOLOOP BCAST PREFIX foo PREFIX bar
CLIENT TRACKING ON BCAST PREFIX fo
CLIENT TRACKING ON BCAST
CLIENT TRACKING ON
CLIENT TRACKINGINFO
CLIENT GETREDIR
CLIENT CACHING yes
CLIENT TRACKING OFF
CLIENT TRACKING ON OPTIN
CLIENT CACHING no
CLIENT CACHING maybe
CLIENT CACHING yes
CLIENT TRACKINGINFO
CLIENT TRACKING ON OPTOUT
CLIENT TRACKING ON
CLIENT TRACKINGINFO
CLIENT TRACKING OFF
CLIENT UNBLOCK 999
CLIENT UNBLOCK x
CLIENT UNBLOCK 1 FOO
CLIENT UNBLOCK 999 ERROR
CLIENT REPLY FOO
CLIENT FOO
CLIENT HELP x
COMMAND GETKEYS
COMMAND GETKEYS get
COMMAND GETKEYS foo a
COMMAND GETKEYS get a b
COMMAND GETKEYS ping a
COMMAND GETKEYS mset a b c d
COMMAND GETKEYS sort a by b store c
COMMAND GETKEYS zunionstore a 2 b c
COMMAND GETKEYS zunionstore a x b c
COMMAND GETKEYS xread count 1 streams a b 0 0
COMMAND GETKEYS xgroup create a b c
COMMAND GETKEYS xgroup foo a b c
COMMAND GETKEYS memory usage a
COMMAND GETKEYS object encoding a
COMMAND GETKEYSANDFLAGS set a b
COMMAND GETKEYSANDFLAGS set a b get
COMMAND GETKEYSANDFLAGS lmove a b left left
COMMAND GETKEYSANDFLAGS bitfield a get u8 0
COMMAND GETKEYSANDFLAGS zunionstore a 2 b c
COMMAND LIST FILTERBY MODULE a
COMMAND LIST FILTERBY ACLCAT foo
COMMAND LIST FILTERBY PATTERN foo*
COMMAND LIST FILTERBY FOO x
COMMAND LIST FILTERBY PATTERN hget
COMMAND INFO get
COMMAND INFO xread
COMMAND INFO zunion
COMMAND INFO lmove
COMMAND INFO lpop
COMMAND INFO hget
COMMAND FOO
ROLE x
LASTSAVE x
SAVE
SAVE x
BGSAVE x
WAIT x 1
WAIT 1 x
WAIT 1 -1
FUNCTION FLUSH
FUNCTION FLUSH SYNC
FUNCTION FLUSH FOO
FUNCTION LIST
FUNCTION LIST WITHCODE
FUNCTION LIST LIBRARYNAME
FUNCTION LIST FOO
FUNCTION KILL
FUNCTION DELETE a
FUNCTION FOO
SCRIPT FLUSH
SCRIPT FLUSH FOO
SCRIPT EXISTS a b
SCRIPT KILL
SCRIPT FOO
AUTH a
AUTH a b
AUTH default b
AUTH a b c
MULTI
SAVE
EXEC
MULTI
CLIENT SETNAME x
SELECT 3
PING
UNWATCH
EXEC
CLIENT GETNAME
MULTI
CONFIG SET hz x
SELECT x
SELECT 99
EXEC
CONFIG SET requirepass secret
RESET
PING
GET
FOO
EXEC
HELLO 3
AUTH x
AUTH default x
AUTH foo secret
HELLO 3 AUTH default x
AUTH secret
PING
)";

/// Once a collection has outgrown a limit that this node was given, it stays in its larger form.
constexpr std::string_view encodings = R"(
CONFIG SET hash-max-listpack-entries 3 hash-max-listpack-value 4
HSET h a 1 b 2 c 3
OBJECT ENCODING h
HSET h a 12345
OBJECT ENCODING h
HSET h a 1
OBJECT ENCODING h
HSET more a 1 b 2 c 3
HSET more d 4
OBJECT ENCODING more
HDEL more a b
OBJECT ENCODING more
HDEL more c
DUMP more
HSET more c 3
CONFIG SET hash-max-ziplist-entries 1000 hash-max-ziplist-value 100
OBJECT ENCODING more
HSET more e 5
OBJECT ENCODING more
COPY more other
OBJECT ENCODING other
RENAME other again
OBJECT ENCODING again
DEL more
HSET more a 1
OBJECT ENCODING more
HSET more a 1234567890123456789012345678901234567890123456789012345678901234567890
OBJECT ENCODING more
HSET both a 12345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678901 a 1
OBJECT ENCODING both
CONFIG SET hash-max-listpack-entries 0
OBJECT ENCODING more
HSET more a 2
OBJECT ENCODING more
CONFIG SET set-max-intset-entries 2
SADD s 1 2
OBJECT ENCODING s
SADD s 3
OBJECT ENCODING s
SREM s 3 2
OBJECT ENCODING s
DUMP s
SADD kept 1 2
CONFIG SET set-max-intset-entries 1
COPY kept copied
OBJECT ENCODING copied
RENAME copied renamed
OBJECT ENCODING renamed
SADD renamed 3
OBJECT ENCODING renamed
RESTORE restored 0 "\x0b\x0c\x02\x00\x00\x00\x02\x00\x00\x00\x01\x00\x02\x00\n\x00oy8\xb14\xeb ."
OBJECT ENCODING restored
CONFIG SET set-max-intset-entries 1000
OBJECT ENCODING s
SUNIONSTORE t s
OBJECT ENCODING t
SADD t a
SREM t a
OBJECT ENCODING t
CONFIG SET zset-max-listpack-entries 2
ZADD z 1 a 2 b
OBJECT ENCODING z
ZADD z 3 c
OBJECT ENCODING z
ZREM z b c
OBJECT ENCODING z
DUMP z
ZUNIONSTORE y 1 z
OBJECT ENCODING y
CONFIG SET zset-max-ziplist-value 3
ZADD y 1 abc
OBJECT ENCODING y
ZADD y 1 abcd
OBJECT ENCODING y
CONFIG SET zset-max-listpack-entries 200 zset-max-listpack-value 100
ZADD w 1 1234567890123456789012345678901234567890123456789012345678901234567890
OBJECT ENCODING w
CONFIG SET list-max-listpack-size 1
RPUSH l 1 2 3
OBJECT ENCODING l
DEBUG RELOAD
DUMP s
DUMP z
OBJECT ENCODING h
OBJECT ENCODING s
OBJECT ENCODING z
OBJECT ENCODING y
OBJECT ENCODING w
)";

constexpr std::string_view asked_of_users = R"lines(
ACL GETUSER default
ACL SETUSER default sanitize-payload
ACL LIST
ACL WHOAMI
ACL CAT
ACL FOO
ACL SETUSER a
ACL GETUSER a
ACL SETUSER b on >x ~a* %R~b %W~b %W~c %R~r &ch +@hash -hget (+set ~z*) "(+get ~g)"
ACL SETUSER c reset
ACL SETUSER d +@all -@admin skip-sanitize-payload nopass allchannels allkeys
ACL LIST
ACL USERS
ACL GETUSER b
ACL GETUSER d
ACL GETUSER no
ACL SETUSER a foo
ACL SETUSER a on +foo
ACL SETUSER a +@foo
ACL SETUSER a +config|foo
ACL SETUSER a +config|get|foo
ACL SETUSER a +get|
ACL SETUSER a -get|a
ACL SETUSER a ~* ~a
ACL SETUSER a &* &a
ACL SETUSER d ~a
ACL SETUSER a #x
ACL SETUSER a !2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881
ACL SETUSER a %X~a
ACL SETUSER a "~a b"
ACL SETUSER a ""
ACL SETUSER a (+get
ACL SETUSER a (on)
ACL SETUSER "a b"
ACL GETUSER a
ACL SETUSER a -migrate +publish +cluster|slots +@pubsub
ACL DELUSER default
ACL DELUSER a zz
ACL CAT foo
ACL CAT a b
ACL GENPASS 0
ACL GENPASS x
ACL LOG
ACL LOG x
ACL LOG 1 2
ACL LOG RESET
ACL DRYRUN zz get a
ACL DRYRUN b foo a
ACL DRYRUN b get
ACL DRYRUN b get c
ACL DRYRUN b config get c
ACL DRYRUN b get g
ACL SETUSER b +acl +multi +exec +sort +select|1 +@string +copy +client|kill
AUTH d x
AUTH b no
AUTH b x
ACL WHOAMI
GET q
GET c
SET c 1
SET c 1 GET
STRLEN c
SET r 1
GET r
SET z1 1
COPY r c
COPY c r
HSET a f 1
HGET a f
PING
SELECT 1
SELECT 2
CONFIG GET a
SORT a BY x*
SORT a BY x
SORT a GET #
CLIENT KILL USER b
MULTI
GET q
EXEC
ACL SETUSER b -exec off <x
MULTI
EXEC
AUTH b x
ACL SETUSER default >y
RESET
GET a
AUTH x
AUTH y
ACL SETUSER default nopass
CONFIG SET requirepass z
ACL GETUSER default
)lines";

std::string encoded(const std::vector<std::string>& words) {
  auto text = "*" + std::to_string(words.size()) + "\r\n";
  for (const auto& each : words)
    text += "$" + std::to_string(each.size()) + "\r\n" + each + "\r\n";
  return text;
}

/// Asks both the lines of `asked`, one after the other.
void compare_script(std::string_view asked, bool resp3, feature_level level = 1) {
  oracle redis;
  auto house = resp::fake_gateway{};
  house.core.node().settings = resp::server_settings{{{"enable-debug-command", "yes"}}};
  house.core.node().level = level_of_oracle(level);
  const auto client = house.client_comes();
  const std::vector<std::string> hello{"HELLO", resp3 ? "3" : "2"};
  static_cast<void>(redis.ask(hello));
  static_cast<void>(house.asks(client, encoded(hello)));
  for (auto rest = asked.substr(1); !rest.empty(); rest.remove_prefix(rest.find('\n') + 1)) {
    const auto line = std::string{rest.substr(0, rest.find('\n'))};
    const auto words = words_of(line);
    const auto wanted = redis.ask(words);
    auto reply = house.asks(client, encoded(words));
    if (std::exchange(house.questions, 0) > 0) {
      house.step(resp::node_status{});
      reply += house.asks(client, "");
    }
    if (reply != wanted && !stays_as_in_7_0(words))
      FAIL_CHECK((line + (resp3 ? " in RESP3:" : ":") + "\n  redis-server " + testing::shown(wanted)
                  + "\n  troupe       " + testing::shown(reply)));
  }
}

} // namespace

TEST_CASE("every reply to what is asked of the server itself is redis-server's, byte for byte") {
  for (const bool resp3 : {false, true})
    compare_script(asked_of_the_server, resp3, 2); // It has scripts.
}

TEST_CASE("OBJECT ENCODING goes by the limits that the node was given when a key was written to") {
  compare_script(encodings, false);
}

TEST_CASE("COMMAND describes publish and subscribe as redis-server does") {
  for (const bool resp3 : {false, true})
    compare_script(
        "\nCOMMAND INFO publish spublish subscribe ssubscribe psubscribe unsubscribe sunsubscribe punsubscribe\n"
        "COMMAND INFO pubsub|numsub pubsub|help\nCOMMAND GETKEYS SPUBLISH a b\n",
        resp3);
}

TEST_CASE("COMMAND LIST names the subcommands that redis-server names") {
  oracle redis;
  resp::fake_gateway house;
  const auto of_containers = [](const std::string& reply) {
    auto names = elements_of(in_order(reply));
    std::erase_if(names, [](const auto& each) {
      const auto name = text_of(each);
      return !name.starts_with("pubsub") && !name.starts_with("config") && !name.starts_with("xgroup");
    });
    return names;
  };
  CHECK(of_containers(house.asks(house.client_comes(), "COMMAND LIST\r\n"))
        == of_containers(redis.ask({"COMMAND", "LIST"})));
}

TEST_CASE("rdb_changes_since_last_save counts as in redis-server") {
  oracle redis;
  resp::fake_gateway house;
  house.core.node().level = 2;
  const auto client = house.client_comes();
  const auto count_in = [](const std::string& info) {
    const auto at = info.find("rdb_changes_since_last_save:");
    return info.substr(at, info.find('\r', at) - at);
  };
  for (const auto* line : {"SET a 1", "GET a", "MSET b 1 c 2", "SETNX a 2", "SAVE", "SETBIT d 1 1", "SETBIT d 1 1",
                           "BITFIELD d SET u1 1 1", "BITFIELD d SET u1 1 0", "BITFIELD e SET i5 0 0", "DEL a b none",
                           "LPUSH l x", "SAVE"}) {
    static_cast<void>(redis.ask(words_of(line)));
    static_cast<void>(house.asks(client, encoded(words_of(line))));
    house.says(client, "INFO persistence\r\n");
    house.step(resp::node_status{});
    CHECK_MESSAGE(count_in(house.hears(client)) == count_in(redis.ask({"INFO", "persistence"})), std::string{line});
  }
}

TEST_CASE("a hash within a raised hash-max-listpack-value keeps its order, also through DUMP and RESTORE") {
  oracle redis;
  resp::fake_gateway house;
  house.core.node().level = 2;
  const auto client = house.client_comes();
  const auto ask_both = [&](const std::vector<std::string>& words) {
    CHECK_MESSAGE((house.asks(client, encoded(words)) == redis.ask(words)), words.front());
  };
  ask_both({"CONFIG", "SET", "hash-max-listpack-value", "1000000"});
  for (const std::size_t bytes : {1, 63, 65, 8191, 65535, 2, 3})
    ask_both({"HSET", "h", "f" + std::to_string(bytes), std::string(bytes, 'v')});
  ask_both({"RESTORE", "theirs", "0", text_of(redis.ask({"DUMP", "h"}))});
  ask_both({"RESTORE", "ours", "0", text_of(house.asks(client, "DUMP h\r\n"))});
  for (const auto* key : {"h", "theirs", "ours"})
    ask_both({"HKEYS", key});
}

TEST_CASE("ACL answers as redis-server does, byte for byte") {
  for (const bool resp3 : {false, true})
    compare_script(asked_of_users, resp3);
}

TEST_CASE("every category and every kind of key pattern allows the commands that it allows in redis-server") {
  std::vector<std::string> calls;
  const auto add = [&](std::string call, int words, int arity) {
    for (; words < std::abs(arity); ++words)
      call += " 1";
    calls.push_back(call);
  };
  for (const auto& each : resp::all_commands().listed()) {
    std::string name{each.name};
    const bool is_of_redis_7_0 = !name.starts_with("troupe") && !name.starts_with("raft.") && name != "client|setinfo"
        && name != "client|no-touch" && !name.starts_with("sentinel|") && each.since < 3 && name != "waitaof"
        && name != "module" && name != "cluster|myshardid";
    std::replace(name.begin(), name.end(), '|', ' ');
    const int arity = name.starts_with("command getkeys") ? 4 : each.arity; // As in Redis 7.0.
    if (each.subcommands.empty() && is_of_redis_7_0) // Without a source, Redis 7.0 checks no key of PFMERGE.
      add(name, each.container != nullptr ? 2 : 1, name == "pfmerge" ? 3 : arity);
  }
  std::vector<std::string> rules{"+@all -@scripting", "+@all -@scripting %R~*", "+@all -@scripting %W~*"};
  for (const auto each : commands::category_names)
    rules.push_back("~* +@" + std::string{each});
  std::string asked = "\n";
  for (const auto& rule : rules) {
    const auto user = rule.substr(rule.rfind(' ') + 1);
    asked += "ACL SETUSER " + user + " " + rule + "\n";
    for (const auto& call : calls)
      asked += "ACL DRYRUN " + user + " " + call + "\n";
  }
  compare_script(asked, false);
}
