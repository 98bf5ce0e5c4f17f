#include "app/cli/backup/restored_users.hpp"
#include "app/users/passwords.hpp"
#include "tests/server/app/fake_gateway.hpp"
#include "tests/server/security/checks.hpp"

#include <random>

using namespace troupe;
using namespace troupe::testing;

namespace {

const std::string ok = "+OK\r\n";

struct gateway_with_users : resp::fake_gateway {
  std::vector<std::string> audited;
  void note(const resp::action::log& line) override {
    const auto quoted = [&](const std::string& key) {
      const auto from = line.text.find(key) + key.size() + 1;
      return line.text.substr(from, line.text.find('"', from) - from);
    };
    if (line.text.starts_with("event=admin"))
      audited.push_back(quoted("user=") + (contains(line.text, "allowed=true") ? " did " : " tried ")
                        + quoted("command="));
  }

  std::string ask(std::uint64_t client, const std::string& line) { return asks(client, line + "\r\n"); }

  std::uint64_t remote_client() {
    connections.try_emplace(++last_client);
    step(resp::event::connected{{last_client, "10.0.0.9:9", "10.0.0.1:7001", now(), {false}}, last_client});
    return last_client;
  }

  std::uint64_t client_of_new_user(const std::string& rules) {
    const auto client = client_comes();
    REQUIRE(ask(client, "ACL SETUSER app reset on >secret " + rules + "\r\nAUTH app secret") == ok + ok);
    return client;
  }

  /// A change that came through another node. This one has not heard of it.
  void set_elsewhere(const std::string& name, const std::vector<std::string_view>& rules) {
    apply_elsewhere(users::set_user_entry(name, users::with_hashed_passwords(rules)));
  }

  void apply_elsewhere(const std::string& entry) {
    const command one{log_index{store.last_index() + 1}, term_number{1}, 0, entry, highest_feature_level};
    answer_list answers;
    REQUIRE(store.apply({&one, 1}, answers) == 1);
  }

  void start_with(const std::string& requirepass) {
    core.node().settings = resp::server_settings{resp::server_settings::pairs{{"requirepass", requirepass}}};
    core.node().access.start(true);
  }

  std::string ask_without_leader(std::uint64_t client, const std::string& line) {
    says(client, line + "\r\n");
    for (turn_ends(); batches.upper_bound(answered) != batches.end();) {
      answered = batches.upper_bound(answered)->first;
      CHECK(batches.at(answered).what == operation::query);
      refuses(answered, refusal::no_leader);
    }
    return hears(client);
  }
};

} // namespace

TEST_CASE("users: no option smuggles a key past the permissions") {
  gateway_with_users node;
  const auto client = node.client_of_new_user("+@all ~mine* ~streams ~STREAMS ~store");
  for (const auto* line :
       {"SORT mine STORE mine2 STORE theirs", "SORT mine BY store STORE theirs",
        "GEORADIUS mine 0 0 1 m STORE mine2 STORE theirs", "GEORADIUSBYMEMBER mine a 1 m STORE store STOREDIST theirs",
        "XREADGROUP COUNT 1 GROUP streams streams STREAMS theirs >", "XREAD STREAMS streams theirs 0 0",
        "ZUNIONSTORE mine 2 mine theirs", "BLMPOP 0 2 mine theirs LEFT", "COPY theirs mine", "WATCH theirs",
        "OBJECT ENCODING theirs", "MEMORY USAGE theirs", "MSET mine 1 theirs 2"})
    CHECK_MESSAGE(node.ask(client, line).starts_with("-NOPERM"), std::string{line});
  for (const auto* line : {"SORT mine GET theirs*", "SORT_RO mine LIMIT 0 1 BY theirs*"})
    check_says(node.ask(client, line), "denied due to insufficient ACL permissions");
}

TEST_CASE("users: permissions know the keys of every command that has some") {
  const std::set<std::string_view> without_keys{"dbsize",    "flushall", "flushdb", "keys",    "pfselftest",
                                                "randomkey", "scan",     "swapdb",  "publish", "spublish"};
  const auto is_skipped = [](std::string_view name) {
    return name.ends_with("|help") || name.starts_with("function|") || name.starts_with("script|")
        || name.starts_with("pubsub|") || name == "troupe|import" || name == "troupe|flush-slots"; // Administration.
  };
  for (const auto& each : resp::all_commands().listed())
    if (each.runs_in_store() && !is_skipped(each.name))
      CHECK_MESSAGE(each.key_specs().empty() == without_keys.contains(each.name), each.name);
}

TEST_CASE("users: the rules that are stored make the same user again") {
  const std::vector<std::string> pool{"on",         "off",       "nopass", "reset",       "#" + users::hash_of("a"),
                                      "~*",         "~a)",       "%R~*",   "%W~*",        "%W~(",
                                      "~",          "resetkeys", "&*",     "&b",          "+@all",
                                      "-@all",      "+@read",    "-get",   "+config|get", "-config",
                                      "(~a) +get)", "(",         "+set)",  "()",          "clearselectors"};
  for (std::uint32_t seed = 1; seed <= 2000; ++seed) {
    CAPTURE(seed);
    std::mt19937 draw{seed};
    users::user made;
    for (int step = 0; step < 8; ++step)
      if (auto next = made; next.apply(std::vector{pool[draw() % pool.size()], pool[draw() % pool.size()]}).empty())
        made = next;
    users::user again;
    REQUIRE(again.apply(made.rules()).empty());
    REQUIRE(again.rules() == made.rules());
  }
}

TEST_CASE("users: a change counts for those who are connected, and for what they have queued") {
  gateway_with_users node;
  const auto admin = node.client_comes();
  const auto client = node.client_of_new_user("+@all ~*");
  CHECK(node.ask(client, "MULTI\r\nSET k 1") == ok + "+QUEUED\r\n");
  CHECK(node.ask(admin, "ACL SETUSER other on\r\nACL SETUSER app >second") == ok + ok);
  CHECK(node.ask(client, "EXEC\r\nMULTI\r\nSET k 2") == "*1\r\n" + ok + ok + "+QUEUED\r\n");
  CHECK(node.ask(admin, "ACL SETUSER app -set") == ok);
  check_says(node.ask(client, "EXEC"), "-EXECABORT");
  check_says(node.ask(client, "SET k 3"), "-NOPERM");
  check_says(node.ask(admin, "ACL LOG 1"), "user=app");
  CHECK(node.ask(client, "ACL DELUSER app\r\nGET k") == ":1\r\n");
  CHECK(node.connections.at(client).is_shut);
  const auto monitor = node.client_of_new_user("+monitor");
  CHECK(node.ask(monitor, "MONITOR") == ok);
  CHECK(node.ask(admin, "ACL DELUSER app\r\nGET k") == ":1\r\n$1\r\n1\r\n");
  CHECK(node.hears(monitor).empty());
  CHECK(node.connections.at(monitor).is_shut);
}

TEST_CASE("users: a node whose replica lags asks the leader, at a login and every second") {
  gateway_with_users node;
  node.set_elsewhere("app", {"on", ">secret", "+ping"});
  const auto client = node.client_comes();
  CHECK(node.ask(client, "AUTH app secret\r\nPING") == ok + "+PONG\r\n");
  node.set_elsewhere("app", {"-ping"});
  node.passed += std::chrono::seconds{1};
  node.wakes();
  node.answers(node.answered = node.batches.rbegin()->first);
  check_says(node.ask(client, "PING"), "-NOPERM");
}

TEST_CASE("users: connections are visited only for a change of a user who has logged in") {
  gateway_with_users node;
  const auto admin = node.client_comes();
  const auto client = node.client_of_new_user("+@all ~*");
  const auto before = node.core.node().access.generation();
  for (int i = 0; i < 1000; ++i) // Some of them share a bucket with the two users above.
    REQUIRE(node.ask(admin, "ACL SETUSER t" + std::to_string(i) + " on") == ok);
  CHECK(node.ask(admin, "ACL SETUSER t1 off\r\nACL DELUSER t2") == ok + ":1\r\n");
  CHECK(node.core.node().access.generation() == before);
  CHECK(node.ask(admin, "ACL SETUSER app -ping\r\nACL SETUSER app -echo") == ok + ok);
  check_says(node.ask(client, "ECHO a"), "-NOPERM");
}

TEST_CASE("users: a change counts at once at a node that has missed earlier ones") {
  gateway_with_users node;
  const auto admin = node.client_comes();
  const auto client = node.client_of_new_user("+@all ~*");
  node.set_elsewhere("app", {"-ping"});
  CHECK(node.ask(admin, "ACL SETUSER app -echo") == ok);
  check_says(node.ask(client, "ECHO a"), "-NOPERM");
  check_says(node.ask(client, "PING"), "-NOPERM");
}

TEST_CASE("users: a node that cannot fetch the changes before its own replies only when its lease has ended") {
  gateway_with_users node;
  const auto admin = node.client_of_new_user("+@all ~*");
  node.set_elsewhere("other", {"on"});
  node.says(admin, "ACL SETUSER app -echo\r\n");
  node.turn_ends();
  node.answers(node.answered = node.batches.rbegin()->first);
  node.turn_ends();
  node.refuses(node.answered = node.batches.rbegin()->first, refusal::no_leader);
  CHECK(node.hears(admin).empty());
  node.passed += resp::access_control::lease;
  node.wakes();
  CHECK(node.hears(admin) == ok);
}

TEST_CASE("users: a connection ends with its user, also if the node only sees a new one of that name") {
  gateway_with_users node;
  const auto client = node.client_of_new_user("+ping");
  node.apply_elsewhere(users::delete_users_entry(std::vector<std::string_view>{"app"}));
  node.set_elsewhere("app", {"on", ">new", "+@all", "~*"});
  CHECK(node.ask(node.client_comes(), "AUTH app new") == ok);
  CHECK(node.connections.at(client).is_shut);
}

TEST_CASE("users: a transaction hides no failed login, and logs only what is done") {
  gateway_with_users node;
  const auto client = node.client_comes();
  node.ask(client, "MULTI\r\nCONFIG SET timeout 1\r\nDISCARD");
  node.ask(client, "MULTI\r\nCONFIG SET timeout 2\r\nAUTH guessed x\r\nEXEC");
  CHECK(node.audited == resp::words{"default did CONFIG SET timeout 2"});
  check_says(node.ask(client, "ACL LOG"), "guessed");
}

TEST_CASE("users: a restore leaves default its password, unless it is told to replace") {
  resp_reply listed;
  listed.elements.emplace_back().text = "user default on #" + users::hash_of("strong") + " ~* &* +@all";
  CHECK(backup::user_commands(*users::user_table::initial(), listed, "ops", false).empty());
  CHECK(backup::user_commands(*users::user_table::initial(), listed, "ops", true).size() == 1);
}

TEST_CASE("users: until a node has heard them, it admits only its own requirepass") {
  gateway_with_users node;
  node.set_elsewhere("app", {"on", ">secret", "+@all", "~*"});
  node.set_elsewhere("default", {"off"});
  node.start_with("own");
  node.step(node.news.front()); // Its replica has an old state.
  const auto client = node.client_comes();
  check_says(node.ask_without_leader(client, "PING"), "-NOAUTH");
  check_says(node.ask_without_leader(client, "AUTH app secret"), "-LOADING");
  CHECK(node.ask_without_leader(client, "AUTH own\r\nPING") == ok + "+PONG\r\n");
  check_says(node.ask_without_leader(client, "SET k 1"), "-CLUSTERDOWN");
  check_says(node.ask_without_leader(client, "CONFIG SET maxclients 7"), "-CLUSTERDOWN");
  check_says(node.ask(client, "SET k 1"), "-NOAUTH");
  CHECK(node.ask(client, "AUTH app secret\r\nEXISTS k") == ok + ":0\r\n");
}

TEST_CASE("users: a node that starts without a password lets nobody at the data before it has heard them") {
  gateway_with_users node;
  node.start_with("");
  const auto client = node.client_comes();
  CHECK(node.ask_without_leader(client, "PING") == "+PONG\r\n");
  for (const auto* line : {"GET k", "MONITOR", "CLIENT TRACKING ON BCAST", "ACL SETUSER x", "CONFIG SET requirepass x",
                           "TROUPE BACKUP BEGIN"})
    check_says(node.ask_without_leader(client, line), "-CLUSTERDOWN");
  SUBCASE("and there are none") {
    CHECK(node.ask(client, "MULTI\r\nINCR k\r\nEXEC") == ok + "+QUEUED\r\n*1\r\n:1\r\n");
  }
  SUBCASE("and default has a password") {
    node.set_elsewhere("default", {">secret"});
    check_says(node.ask(client, "SET k 1"), "-NOAUTH");
    CHECK(node.store.size() == 0);
  }
}

TEST_CASE("users: a node that has missed the first change serves no shard once another member reports one") {
  const resp::sharded_mode mode;
  gateway_with_users node;
  for (const std::uint64_t id : {1, 2})
    node.core.node().members.members[peer_id{id}].votes = true;
  const auto client = node.client_comes();
  node.core.node().access.note_change_elsewhere();
  for (const auto* line : {"GET k", "SET k 1", "CONFIG SET timeout 1"})
    check_says(node.ask_without_leader(client, line), "-CLUSTERDOWN");
  CHECK(node.ask(client, "SET k 1") == ok);
}

TEST_CASE("users: the caller of CLIENT KILL USER outlasts its own entry, but not that of another client") {
  for (const bool is_overtaken : {false, true}) {
    gateway_with_users node;
    const auto client = node.client_of_new_user("+@all ~*");
    node.core.node().home.node = 1;
    for (const std::uint64_t id : {1, 2})
      node.core.node().members.members[peer_id{id}].votes = true;
    CHECK(node.ask(client, "SET k 1") == ok);
    if (is_overtaken)
      node.apply_elsewhere(users::end_logins_entry("app"));
    CHECK(node.ask(client, "CLIENT KILL USER app").empty()); // Node 2 does not confirm it.
    node.passed += resp::access_control::lease;
    node.wakes();
    CHECK(node.ask(client, "PING") == (is_overtaken ? ":0\r\n" : ":0\r\n+PONG\r\n"));
  }
}

TEST_CASE("users: protected mode serves other machines only with a password or a certificate") {
  gateway_with_users node;
  node.client_of_new_user("+ping");
  CHECK(node.ask(node.client_comes(), "ACL SETUSER open on nopass +ping") == ok);
  const auto stranger = node.remote_client();
  check_says(node.ask(stranger, "PING"), "-DENIED");
  check_says(node.ask(stranger, "AUTH default x"), "-WRONGPASS");
  check_says(node.ask(stranger, "AUTH open x"), "-WRONGPASS");
  CHECK(node.ask(stranger, "AUTH app secret\r\nPING") == ok + "+PONG\r\n");
  check_says(node.ask(stranger, "RESET\r\nPING"), "-DENIED");
  check_says(node.ask(stranger, "*11"), "unauthenticated multibulk length");
  check_says(node.ask(node.remote_client(), "*1\r\n$16385"), "unauthenticated bulk length");
  const auto certified = node.remote_client();
  node.core.find(certified)->core.accept_certificate();
  CHECK(node.ask(certified, "PING") == "+PONG\r\n");
}

TEST_CASE("users: administration needs its permission, default has it from loopback only, and each use is logged") {
  gateway_with_users node;
  node.core.node().access.start(false);
  const auto ordinary = node.client_of_new_user("+@all -@admin ~*");
  const auto remote = node.remote_client();
  CHECK(node.ask(remote, "SET k 1") == ok);
  for (const std::string line : {"CONFIG SET timeout 0", "DEBUG SLEEP 0", "ACL LIST", "ACL SETUSER x",
                                 "TROUPE TRANSFER", "TROUPE BACKUP BEGIN"}) {
    node.audited.clear();
    node.passed += std::chrono::minutes{2}; // Like refusals are logged once a minute.
    check_says(node.ask(ordinary, line), "-NOPERM");
    check_says(node.ask(remote, line), "from loopback only");
    CHECK(node.audited == resp::words{"app tried " + line, "default tried " + line});
  }
  node.audited.clear();
  CHECK(node.ask(node.client_comes(), "ACL SETUSER app +@admin") == ok);
  CHECK(node.ask(remote, "AUTH app secret\r\nCONFIG SET timeout 0") == ok + ok);
  CHECK(node.audited == resp::words{"default did ACL SETUSER app +@admin", "app did CONFIG SET timeout 0"});
}

TEST_CASE("users: no password stands in an entry, the node's log, SLOWLOG or MONITOR") {
  gateway_with_users node;
  const auto monitor = node.client_comes();
  const auto client = node.client_comes();
  CHECK(node.ask(monitor, "CONFIG SET slowlog-log-slower-than 0\r\nMONITOR") == ok + ok);
  for (const auto* line :
       {"ACL SETUSER app on >hush +@all", "ACL SETUSER app hush", "AUTH app hush", "AUTH app no hush",
        "HELLO 2 AUTH app hush", "ACL SETUSER app <hush", "CONFIG SET timeout 0 requirepass hush",
        "ACL DRYRUN app AUTH hush", "CONFIG SET 'requirepass hush' x"})
    node.ask(client, line);
  auto seen = node.ask(client, "SLOWLOG GET -1");
  seen += node.hears(monitor) + users::joined(node.audited);
  check_says(seen, "ACL SETUSER app on (redacted) +@all");
  CHECK_FALSE(contains(seen, users::hash_of("hush")));
  for (const auto& [number, batch] : node.batches)
    seen += batch.block.payload.view();
  CHECK_FALSE(contains(seen, "hush"));
}

TEST_CASE("users: no command names a file or an address on the server") {
  gateway_with_users node;
  const auto client = node.client_comes();
  for (const auto* line : {"CONFIG SET dir /tmp", "CONFIG SET dbfilename x"})
    check_says(node.ask(client, line), "no client command names a file");
  for (const auto* line : {"REPLICAOF a 1", "SLAVEOF a 1", "MIGRATE a 1 k 0 1", "MODULE LOAD /x.so", "ACL LOAD"})
    check_says(node.ask(client, line), "is not supported: ");
}

TEST_CASE("users: they outlast FLUSHALL, and are in snapshots and in the state's hash") {
  gateway_with_users node;
  const auto client = node.client_of_new_user("+@all ~*");
  CHECK(node.ask(client, "FLUSHALL") == ok);
  gateway_with_users other;
  other.store.load(*node.store.save());
  CHECK(other.store.state_hash() == node.store.state_hash());
  REQUIRE(commands::find_event<commands::users_changed>(other.news.back()) != nullptr);
  CHECK(other.ask(other.client_comes(), "AUTH app secret") == ok);
  other.set_elsewhere("app", {"off"});
  CHECK(other.store.state_hash() != node.store.state_hash());
}

TEST_CASE("users: beyond a limit a change is refused, and changes nothing") {
  gateway_with_users node;
  const auto client = node.client_comes();
  const std::string pattern(10'000, 'a');
  std::string reply;
  int count = 0;
  while ((reply = node.ask(client, "ACL SETUSER u" + std::to_string(count) + " ~" + pattern)) == ok)
    ++count;
  CHECK(count == 104);
  check_says(reply, "more than 1 MiB");
  const auto before = node.ask(client, "ACL GETUSER u0");
  check_says(node.ask(client, "ACL SETUSER u0 on ~b" + pattern), "more than 16 KiB");
  CHECK(node.ask(client, "ACL GETUSER u0") == before);
}
