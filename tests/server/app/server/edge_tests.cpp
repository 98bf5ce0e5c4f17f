// Promises at the edges: the order of reads, a clean stop, changes of users, a node whose clock is off.
#include "app/users/confirmations.hpp"
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

namespace troupe::resp::edge_tests {

namespace {

using namespace std::chrono_literals;

/// Node 1 of two.
struct member_gateway : fake_gateway {
  member_gateway() {
    core.node().home.node = 1;
    for (const std::uint8_t id : {1, 2})
      core.node().members.members[peer_id{id}] = {.disk = uuid{{id}}, .votes = true};
    core.node().access.renew(now(), now());
  }

  /// Lets time pass, and answers what the node has submitted by then.
  std::string after(duration span, std::uint64_t client) {
    passed += span;
    wakes();
    return asks(client, "");
  }
  /// Lets time pass, and fires only the alarms that the node has asked for. Returns how many batches it has submitted.
  /// Each is answered after `round_trip`, or refused.
  std::uint64_t idles(duration span, duration round_trip = {}, std::optional<refusal> why = {}) {
    const auto before = last_batch;
    for (const auto end = passed + span; passed < end;) {
      passed += 10ms;
      while (!wake_ups.empty() && *wake_ups.begin() <= now()) {
        wake_ups.erase(wake_ups.begin());
        wakes();
      }
      turn_ends();
      if (answered == last_batch)
        continue;
      passed += round_trip;
      why ? refuses(++answered, *why) : answers(++answered);
    }
    return last_batch - before;
  }
  /// Executes an entry that has come through another node, and that this node's replica has not applied.
  void apply_elsewhere(const std::string& content) {
    answer_list answers;
    const command one{log_index{store.last_index() + 1}, term_number{1}, 0, content};
    static_cast<void>(store.apply({&one, 1}, answers));
  }
};

} // namespace

TEST_CASE("D7: later reads follow a read that goes through the log, because its key is due") {
  fake_gateway node;
  const auto reader = node.client_comes();
  const auto writer = node.client_comes();
  node.asks(writer, "SET counter 1\r\nSET lease x PXAT 7001\r\n");
  node.passed += 1s;
  node.says(reader, "MGET counter lease\r\nGET counter\r\n");
  node.turn_ends();
  const auto reads = node.batches.rbegin()->first;
  node.accepts(reads);
  node.says(writer, "SET counter 2\r\n");
  node.turn_ends();
  node.answers(node.answered = reads);
  const auto replies = node.asks(reader, "GET counter\r\n");
  CHECK(replies.starts_with("*2\r\n$1\r\n2\r\n"));
  CHECK(replies.ends_with("$1\r\n2\r\n$1\r\n2\r\n"));
}

TEST_CASE("A node that stops still delivers the element that it is fetching") {
  fake_gateway node;
  const auto worker = node.client_comes();
  CHECK(node.asks(worker, "BLPOP q 0\r\n").empty());
  node.asks(node.client_comes(), "RPUSH q e\r\n");
  for (const auto& each : std::exchange(node.news, {}))
    node.step(each);
  node.step(event::stop{});
  CHECK(node.asks(worker, "") == "*2\r\n$1\r\nq\r\n$1\r\ne\r\n");
}

TEST_CASE("A node that stops fetches no element for a client whose output it has shut") {
  fake_gateway node;
  const auto worker = node.client_comes();
  CHECK(node.asks(worker, "BLPOP q 0\r\n").empty());
  node.asks(node.client_comes(), "RPUSH q e\r\n");
  node.step(event::stop{});
  REQUIRE(node.connections.at(worker).is_shut);
  const auto submitted = node.batches.size();
  for (const auto& each : std::exchange(node.news, {}))
    node.step(each);
  CHECK(node.asks(worker, "").empty());
  CHECK(node.batches.size() == submitted);
}

TEST_CASE("ACL DELUSER is answered when the other nodes have confirmed it, or their leases have ended") {
  member_gateway node;
  const auto admin = node.client_comes();
  CHECK(node.asks(admin, "ACL SETUSER u on nopass +@all\r\n") == "+OK\r\n"); // A new user takes no rights away.
  CHECK(node.asks(admin, "ACL DELUSER u\r\n").empty());
  CHECK(node.after(10ms, admin).empty());
  SUBCASE("node 2 confirms") {
    answer_list unused;
    node.store.query(users::confirming_query(2, 2), unused);
    CHECK(node.after(10ms, admin) == ":1\r\n");
  }
  SUBCASE("node 2 is silent") {
    CHECK(node.after(980ms, admin).empty());
    CHECK(node.after(10ms, admin) == ":1\r\n");
  }
}

TEST_CASE("A node that has missed a change of the users serves nobody by the old ones after its lease") {
  member_gateway node;
  const auto client = node.client_comes();
  node.asks(client, "ACL SETUSER u on >pw ~* +@all\r\n");
  CHECK(node.asks(client, "AUTH u pw\r\nSET k 1\r\n") == "+OK\r\n+OK\r\n");
  node.passed += access_control::lease;
  SUBCASE("the leader answers") {
    node.apply_elsewhere(users::set_user_entry("u", std::vector<std::string>{"-set"}));
    CHECK(node.asks(client, "SET k 2\r\n").starts_with("-NOPERM"));
  }
  SUBCASE("no leader does") {
    node.says(client, "SET k 2\r\nPING\r\n");
    node.turn_ends();
    REQUIRE(node.batches.rbegin()->second.what == operation::query);
    node.refuses(node.batches.rbegin()->first, refusal::no_leader);
    const auto replies = node.hears(client);
    CHECK(replies.starts_with("-CLUSTERDOWN"));
    CHECK(replies.ends_with("+PONG\r\n"));
  }
  SUBCASE("the leader is known, and its answer waits behind a backlog") {
    node.leads(false);
    node.apply_elsewhere(users::set_user_entry("u", std::vector<std::string>{"-set"}));
    const auto refused_for = [&](refusal why) {
      node.says(client, "SET k 2\r\n");
      node.turn_ends();
      while (node.answered < node.batches.rbegin()->first) {
        REQUIRE(node.batches.at(++node.answered).what == operation::query);
        node.refuses(node.answered, why);
      }
      return node.hears(client);
    };
    CHECK(refused_for(refusal::not_ready).starts_with("-BUSY the cluster's users were not confirmed"));
    CHECK(refused_for(refusal::no_leader).starts_with("-CLUSTERDOWN the leader has not accepted it"));
    node.step(event::leader_changed{nobody});
    CHECK(refused_for(refusal::not_ready).starts_with("-CLUSTERDOWN no leader is known"));
    CHECK(node.asks(client, "SET k 2\r\n").starts_with("-NOPERM"));
  }
  SUBCASE("a WATCH that is refused for that aborts its transaction") {
    node.says(client, "WATCH k\r\n");
    node.turn_ends();
    node.refuses(node.answered = node.batches.rbegin()->first, refusal::no_leader);
    REQUIRE(node.hears(client).starts_with("-CLUSTERDOWN"));
    CHECK(node.asks(client, "MULTI\r\nSET k 2\r\nEXEC\r\n").find("-EXECABORT") != std::string::npos);
  }
}

TEST_IN_BOTH_MODES("A node with clients keeps its lease, so a quiet client's command starts at once") {
  for (const bool has_users : {false, true}) {
    CAPTURE(has_users);
    member_gateway node;
    const auto client = node.client_comes();
    if (has_users)
      REQUIRE(node.asks(client, "ACL SETUSER other\r\n") == "+OK\r\n");
    for (const auto pause : {1100ms, 1300ms, 1700ms, 5000ms}) {
      node.idles(pause, 400ms);
      const auto before = node.last_batch;
      node.says(client, "SET k 1\r\n");
      node.turn_ends();
      REQUIRE(node.last_batch > before);
      CHECK(node.batches.at(before + 1).what == operation::command);
      CHECK(node.asks(client, "") == "+OK\r\n");
    }
  }
}

TEST_IN_BOTH_MODES("A node renews its lease twice a second, and only for clients") {
  member_gateway node;
  CHECK(node.idles(200ms) == 0);
  std::vector<std::uint64_t> clients(50);
  for (auto& each : clients)
    each = node.client_comes();
  CHECK(node.idles(10s) == 20);
  SUBCASE("refusals cause no more queries") {
    CHECK(node.idles(10s, {}, refusal::busy) == 20);
    CHECK_FALSE(node.core.node().access.is_confirmed());
    node.idles(500ms);
    CHECK(node.core.node().access.is_confirmed());
  }
  SUBCASE("the clients leave") {
    for (const auto each : clients)
      node.hangs_up(each);
    CHECK(node.idles(10s) == 0);
    CHECK(node.wake_ups.empty());
  }
  SUBCASE("the node stops") {
    node.step(event::stop{});
    CHECK(node.idles(10s) == 0);
  }
  SUBCASE("the other member is removed") {
    node.core.node().members.members.erase(peer_id{2});
    CHECK(node.idles(10s) == 0);
  }
}

TEST_CASE("An answer that a paused node receives after the lease confirms no later command") {
  member_gateway node;
  const auto client = node.client_comes();
  node.asks(client, "ACL SETUSER u on >pw ~* +@all\r\n");
  CHECK(node.asks(client, "AUTH u pw\r\n") == "+OK\r\n");
  node.passed += access_control::lease;
  node.says(client, "SET early 1\r\n");
  node.turn_ends();
  const auto lookup = node.answered = node.batches.rbegin()->first;
  const submission_answered answer{lookup, 0, carried_out(node.batches.at(lookup), node.store, 0, 0xffffffff)};
  node.apply_elsewhere(users::set_user_entry("u", std::vector<std::string>{"-set"}));
  node.passed += access_control::lease;
  node.says(client, "SET late 1\r\n");
  node.step(answer);
  CHECK(node.asks(client, "").starts_with("+OK\r\n-NOPERM"));
}

TEST_CASE("A node's own commands wait for a cluster's first change of users, but not for long") {
  member_gateway node;
  const auto client = node.client_comes();
  CHECK(node.asks(client, "SET k 1\r\n") == "+OK\r\n");
  node.apply_elsewhere(users::set_user_entry("default", std::vector<std::string>{"-config"}));
  node.passed += access_control::lease;
  node.says(client, "CONFIG SET maxmemory 0\r\n");
  CHECK(node.hears(client).empty());
  SUBCASE("the leader answers") {
    node.asks(node.client_comes(), "");
    CHECK(node.after(2ms, client).starts_with("-NOPERM"));
  }
  SUBCASE("no leader does") {
    node.passed += access_control::grace;
    node.wakes();
    CHECK(node.hears(client) == "+OK\r\n");
  }
}

TEST_CASE("A cut-off node serves stale reads only if it has never seen a change of users") {
  for (const bool has_seen_users : {false, true}) {
    CAPTURE(has_seen_users);
    member_gateway node;
    const auto client = node.client_comes();
    if (has_seen_users)
      REQUIRE(node.asks(client, "ACL SETUSER other\r\n") == "+OK\r\n");
    REQUIRE(node.asks(client, "SET k 1\r\nTROUPE READS STALE 60000\r\n") == "+OK\r\n+OK\r\n");
    node.apply_elsewhere(users::set_user_entry("default", std::vector<std::string>{"-get"}));
    const auto without_leader = [&] {
      node.turn_ends();
      while (node.answered < node.batches.rbegin()->first)
        if (node.batches.at(++node.answered).reads.what == read_policy::kind::stale)
          node.answers(node.answered);
        else
          node.refuses(node.answered, refusal::no_leader);
      return node.hears(client);
    };
    node.passed += access_control::lease;
    node.says(client, "GET k\r\n");
    if (has_seen_users) {
      CHECK(without_leader().starts_with("-CLUSTERDOWN"));
      continue;
    }
    CHECK(without_leader().empty());
    node.passed += access_control::grace;
    node.wakes();
    CHECK(without_leader() == "$1\r\n1\r\n");
    node.says(client, "SET k 2\r\n");
    CHECK(without_leader().starts_with("-CLUSTERDOWN"));
    node.asks(node.client_comes(), ""); // A leader replies.
    CHECK(node.asks(client, "GET k\r\n").starts_with("-NOPERM"));
  }
}

TEST_CASE("CONFIG SET requirepass replaces the passwords that ACL SETUSER has given the user default") {
  fake_gateway node;
  const auto admin = node.client_comes();
  CHECK(node.asks(admin, "ACL SETUSER default >old\r\n") == "+OK\r\n");
  CHECK(node.asks(admin, "CONFIG SET timeout 5 REQUIREPASS new\r\nAUTH new\r\n") == "+OK\r\n+OK\r\n");
  CHECK(node.asks(admin, "CONFIG GET timeout\r\n").ends_with("$1\r\n5\r\n"));
  CHECK(node.asks(admin, "AUTH old\r\n").starts_with("-WRONGPASS"));
}

TEST_CASE("A node whose clock is off goes by the cluster's time") {
  constexpr std::int64_t right = 1'700'000'000'000'000;
  store_clock clock;
  const instant now{1h};
  CHECK(clock.time(right, now) == right / 1000);
  CHECK(clock.note(right, now));
  CHECK(clock.time(right + 60'000'000, now + 1s) == right / 1000 + 1000);
  CHECK(clock.time(right - 60'000'000, now + 1s) == right / 1000 + 1000);
  CHECK(clock.time(right + 1'002'000, now + 1s) == right / 1000 + 1002);
  CHECK_FALSE(clock.note(right + 1'000'100, now + 1s));
}

TEST_CASE("CLIENT LIST counts unsent replies in omem, where monitors look for them") {
  fake_gateway node;
  const auto slow = node.client_comes();
  node.says(slow, "ECHO " + std::string(20'000, 'x') + "\r\n");
  node.turn_ends();
  const auto list = node.asks(node.client_comes(), "CLIENT LIST\r\n");
  CHECK_MESSAGE(list.find(" omem=20010 ") != list.npos, list);
}

TEST_CASE("A script whose guard has failed is logged") {
  struct : fake_gateway {
    void note(const action::log& line) override { logged += line.text; }
    std::string logged;
  } node;
  commands::store_statistics found;
  found.skipped_scripts = 2;
  node.step(found);
  node.step(found);
  CHECK(node.logged.starts_with("event=script_guard_failed times=2"));
  CHECK(node.core.node().skipped_scripts == 4);
}

} // namespace troupe::resp::edge_tests
