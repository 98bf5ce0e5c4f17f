// CLIENT TRACKING as several clients of a node have it.
#include "tests/server/app/waiting_room.hpp"

#include <doctest/doctest.h>

#include <string>
#include <string_view>

namespace troupe::resp {

namespace {

/// Clients that speak RESP3: one that caches, and one that writes.
struct caching_house : waiting_room {
  explicit caching_house(std::string_view options = "") {
    greets(reader);
    greets(writer);
    CHECK_EQ(does(reader, "CLIENT TRACKING ON " + std::string{options} + "\r\n"), "+OK\r\n");
  }
  void greets(std::uint64_t id) { does(id, "HELLO 3\r\n"); }
  /// What the reader is told when another client says something.
  std::string hears_of(std::string_view command) {
    does(writer, std::string{command} + "\r\n");
    return hears(reader);
  }

  /// Executes the next batch, as the leader does. The server learns nothing of it yet.
  submission_answered executes_next() {
    turn_ends();
    ++answered;
    return {.number = answered, .answers = executes(answered), .is_relayed = true};
  }
  /// The reader asks something, and the leader's answers come before the replica has applied it.
  std::string is_answered_early(std::string_view commands) {
    says(reader, commands);
    step(executes_next());
    auto before = hears(reader);
    settles();
    return before + '|' + hears(reader);
  }
  /// Another client writes, and the replica has not reported that yet.
  void writes_unreported(std::string_view command) {
    says(writer, std::string{command} + "\r\n");
    step(executes_next());
  }

  std::uint64_t reader = client_comes();
  std::uint64_t writer = client_comes();
};

std::string changed(std::string_view key) {
  return ">2\r\n$10\r\ninvalidate\r\n*1\r\n$" + std::to_string(key.size()) + "\r\n" + std::string{key} + "\r\n";
}

constexpr auto all_changed = ">2\r\n$10\r\ninvalidate\r\n_\r\n";

} // namespace

TEST_CASE("A client that caches hears once that what it has read was changed") {
  caching_house house;
  CHECK_EQ(house.does(house.reader, "GET k\r\n"), "_\r\n");
  CHECK_EQ(house.hears_of("SET other 1"), "");
  CHECK_EQ(house.hears_of("SET k 1"), changed("k"));
  CHECK_EQ(house.hears_of("SET k 2"), "");
  CHECK_EQ(house.does(house.reader, "MGET a b\r\n"), "*2\r\n_\r\n_\r\n");
  CHECK_EQ(house.hears_of("MSET b 1 a 1"), changed("b") + changed("a"));
  house.does(house.reader, "GET k\r\n");
  CHECK_EQ(house.hears_of("FLUSHDB"), all_changed);
  house.does(house.reader, "GET k\r\n");
  CHECK_EQ(house.hears_of("SWAPDB 0 1"), all_changed);
  house.does(house.reader, "GET k\r\nCLIENT TRACKING OFF\r\n");
  CHECK_EQ(house.hears_of("SET k 3"), "");
  CHECK_FALSE(house.options.reports_changes);
  CHECK_EQ(house.does(house.reader, "CLIENT TRACKING ON\r\nGET k\r\n"), "+OK\r\n$1\r\n3\r\n");
  house.does(house.reader, "CLIENT TRACKING OFF\r\nCLIENT TRACKING ON OPTOUT\r\n");
  CHECK_EQ(house.hears_of("SET k 4"), changed("k"));
}

TEST_CASE("Its own changes are told behind their replies") {
  caching_house house;
  house.does(house.reader, "GET k\r\n");
  CHECK_EQ(house.is_answered_early("SET k 1\r\nPING\r\n"), "|+OK\r\n" + changed("k") + "+PONG\r\n");
  CHECK_EQ(house.does(house.reader, "GET k\r\nSET k 1\r\n"), "$1\r\n1\r\n+OK\r\n" + changed("k"));
  CHECK_EQ(house.does(house.reader, "SET k 2\r\nGET k\r\n"), "+OK\r\n$1\r\n2\r\n");
  CHECK_EQ(house.hears_of("SET k 3"), changed("k"));
  CHECK_EQ(house.is_answered_early("MULTI\r\nGET k\r\nSET k 4\r\nEXEC\r\nPING\r\n"),
           "+OK\r\n+QUEUED\r\n+QUEUED\r\n|*2\r\n$1\r\n3\r\n+OK\r\n" + changed("k") + "+PONG\r\n");
  house.does(house.reader, "CLIENT TRACKING ON NOLOOP\r\nGET k\r\n");
  CHECK_EQ(house.does(house.reader, "SET k 5\r\nGET k\r\n"), "+OK\r\n$1\r\n5\r\n");
  CHECK_EQ(house.hears_of("SET k 6"), changed("k"));
}

TEST_CASE("The leader's answer waits for the invalidations of earlier writes, and the node asks for the commit") {
  caching_house house;
  house.does(house.reader, "GET price\r\n");
  house.writes_unreported("MSET price 1 offer 1");
  CHECK_EQ(house.is_answered_early("SET other 1\r\nGET offer\r\n"), '|' + changed("price") + "+OK\r\n$1\r\n1\r\n");
  CHECK_EQ(house.handed_in().back(), "query 1");
  CHECK_EQ(house.hears_of("SET offer 2"), changed("offer"));
}

TEST_CASE("PING waits for the invalidations of completed writes, and fails if the node cannot know them") {
  caching_house house;
  auto receiver = house.reader;
  SUBCASE("at the caching client") {}
  SUBCASE("at the target of its REDIRECT") {
    house.greets(receiver = house.client_comes());
    house.does(house.reader, "CLIENT TRACKING ON REDIRECT " + std::to_string(receiver) + "\r\n");
  }
  house.does(house.reader, "GET k\r\n");
  house.writes_unreported("SET k 1");
  CHECK_EQ(house.does(receiver, "PING text\r\n"), changed("k") + "$4\r\ntext\r\n");
  house.says(receiver, "PING\r\n");
  house.turn_ends();
  house.refuses(++house.answered, refusal::no_leader);
  CHECK(house.hears(receiver).starts_with("-CLUSTERDOWN"));
  house.does(house.reader, "CLIENT TRACKING OFF\r\n");
  house.says(receiver, "PING\r\n");
  CHECK_EQ(house.hears(receiver), "+PONG\r\n");
}

TEST_CASE("A PING that the leader answers for the target of a REDIRECT follows an invalidation of all keys") {
  caching_house house;
  const auto receiver = house.client_comes();
  house.greets(receiver);
  house.does(house.reader, "CLIENT TRACKING ON REDIRECT " + std::to_string(receiver) + "\r\nGET k\r\n");
  house.writes_unreported("SET k 1");
  house.says(receiver, "PING\r\n");
  house.step(house.executes_next());
  CHECK_EQ(house.hears(receiver), all_changed + std::string{"+PONG\r\n"});
}

TEST_CASE("A change behind a read through the log follows that read's reply, and comes once") {
  caching_house house;
  house.does(house.reader, "GET k\r\n");
  house.says(house.reader, "MULTI\r\nGET k\r\nEXEC\r\n");
  const auto old_value = house.executes_next();
  house.step(submission_accepted{house.answered});
  CHECK_EQ(house.hears_of("SET k 1"), "+OK\r\n+QUEUED\r\n");
  house.step(old_value);
  CHECK_EQ(house.hears(house.reader), "*1\r\n_\r\n" + changed("k"));
  CHECK_EQ(house.hears_of("SET k 2"), "");
}

TEST_CASE("Queries that the leader has answered for a lagging node go through the log") {
  caching_house house;
  house.says(house.reader, "GET k\r\nGET other\r\n");
  const auto old_values = house.executes_next();
  CHECK_EQ(house.hears_of("SET k 1"), "");
  house.step(old_values);
  CHECK_EQ(house.handed_in().back(), "command 2");
  CHECK_EQ(house.does(house.reader, ""), "$1\r\n1\r\n_\r\n");
  CHECK_EQ(house.hears_of("MSET k 2 other 2"), changed("k") + changed("other"));
}

TEST_CASE("An answer whose entry the replica never reports goes between two invalidations of all keys") {
  caching_house house;
  house.says(house.reader, "INCR n\r\n");
  house.step(house.executes_next());
  house.key_news.clear(); // A snapshot has replaced the entry.
  const auto bracketed = all_changed + std::string{":1\r\n"} + all_changed;
  SUBCASE("after a while") {
    house.passes(reply_order::timeout - std::chrono::milliseconds{100});
    CHECK_EQ(house.hears(house.reader), "");
    house.passes(std::chrono::milliseconds{200});
    CHECK_EQ(house.hears(house.reader), bracketed);
  }
  SUBCASE("or behind a later entry") {
    CHECK_EQ(house.does(house.reader, "INCR n\r\n"), bracketed + ":2\r\n");
  }
}

TEST_CASE("A change of mode and RESET wait for the commands before them") {
  caching_house house;
  house.does(house.reader, "GET k\r\n");
  CHECK_EQ(house.does(house.reader, "SET k 1\r\nCLIENT TRACKING OFF\r\n"), "+OK\r\n" + changed("k") + "+OK\r\n");
  house.does(house.reader, "CLIENT TRACKING ON\r\nGET k\r\n");
  CHECK_EQ(house.does(house.reader, "SET k 2\r\nRESET\r\n"), "+OK\r\n" + changed("k") + "+RESET\r\n");
}

TEST_CASE("The stored reply of TROUPE.ONCE may be old, so all keys are invalidated behind it") {
  caching_house house;
  const auto once = "TROUPE.ONCE " + std::string(16, 'i') + " 60000 1 GET k\r\n";
  CHECK_EQ(house.does(house.reader, once), "_\r\n");
  CHECK_EQ(house.hears_of("SET k 1"), changed("k"));
  CHECK_EQ(house.does(house.reader, once), "_\r\n" + std::string{all_changed});
}

TEST_CASE("A published message does not overtake the invalidation of an earlier write") {
  caching_house house;
  std::string before_reply;
  std::string behind_reply = ">3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\nk\r\n";
  SUBCASE("at the newest level") {}
  SUBCASE("at level 2") {
    house.core.node().level = 2;
    before_reply.swap(behind_reply);
  }
  house.does(house.reader, "GET k\r\nSUBSCRIBE news\r\n");
  house.says(house.reader, "INCR n\r\n");
  const auto answer = house.executes_next();
  house.step(submission_accepted{house.answered});
  CHECK_EQ(house.hears_of("SET k 1\r\nPUBLISH news k"), changed("k") + before_reply);
  house.step(answer);
  CHECK_EQ(house.hears(house.reader), ":1\r\n" + behind_reply + changed("k"));
}

TEST_CASE("A client that waits hears at once what changes meanwhile") {
  caching_house house;
  CHECK_EQ(house.does(house.reader, "GET k\r\nBLPOP q 0\r\n"), "_\r\n");
  CHECK_EQ(house.hears_of("SET k 1"), changed("k"));
  CHECK_EQ(house.hears_of("RPUSH q a"), "*2\r\n$1\r\nq\r\n$1\r\na\r\n");
}

TEST_CASE("Clients choose which reads are tracked") {
  caching_house house{"OPTIN"};
  house.does(house.reader, "GET a\r\nCLIENT CACHING YES\r\nCLIENT GETNAME\r\nGET b\r\nGET c\r\n");
  CHECK_EQ(house.hears_of("MSET a 1 b 1 c 1"), changed("b"));
  house.does(house.reader, "CLIENT CACHING YES\r\nMULTI\r\nGET a\r\nGET b\r\nEXEC\r\nGET c\r\n");
  CHECK_EQ(house.hears_of("MSET a 1 b 1 c 1"), changed("a") + changed("b"));
  house.does(house.reader, "MULTI\r\nGET a\r\nCLIENT CACHING YES\r\nGET b\r\nEXEC\r\nGET c\r\n");
  CHECK_EQ(house.hears_of("MSET a 1 b 1 c 1"), changed("b"));
  house.does(house.reader, "CLIENT TRACKING OFF\r\nMULTI\r\nCLIENT TRACKING ON\r\n");
  // What the same transaction has read was not tracked yet.
  CHECK_EQ(house.does(house.reader, "GET a\r\nEXEC\r\n"),
           "+QUEUED\r\n*2\r\n+OK\r\n$1\r\n1\r\n" + std::string{all_changed});
}

TEST_CASE("CLIENT LIST and the table tell who caches") {
  caching_house house;
  house.does(house.reader, "MGET a b\r\n");
  house.does(house.writer, "CLIENT TRACKING ON BCAST PREFIX x PREFIX y REDIRECT 1\r\n");
  const auto all = house.does(house.writer, "CLIENT LIST\r\n");
  CHECK_NE(all.find(" flags=t "), std::string::npos);
  CHECK_NE(all.find(" redir=0 "), std::string::npos);
  CHECK_NE(all.find(" flags=tB "), std::string::npos);
  CHECK_NE(all.find(" redir=1 "), std::string::npos);
  const auto& table = *house.core.node().tracked;
  const auto figures = std::vector{table.clients(), table.keys(), table.items(), table.prefixes()};
  CHECK_EQ(figures, std::vector<std::size_t>{2, 2, 2, 2});
}

TEST_CASE("Clients hear of prefixes, read or not") {
  caching_house house{"BCAST PREFIX a PREFIX b"};
  CHECK_EQ(house.hears_of("MSET b 1 a2 1 x 1 a1 1"),
           ">2\r\n$10\r\ninvalidate\r\n*2\r\n$2\r\na1\r\n$2\r\na2\r\n" + changed("b"));
  CHECK_EQ(house.hears_of("FLUSHALL"), all_changed);
}

TEST_CASE("Another client may be told instead") {
  caching_house house;
  const auto third = house.client_comes();
  const auto id = std::to_string(third);
  CHECK_EQ(house.does(house.reader, "CLIENT TRACKING ON REDIRECT " + id + "\r\nCLIENT GETREDIR\r\nGET k\r\n"),
           "+OK\r\n:" + id + "\r\n_\r\n");
  CHECK_EQ(house.hears_of("SET k 1"), "");
  CHECK_EQ(house.hears(third), ""); // It speaks RESP2.
  house.greets(third);
  house.does(house.reader, "GET k\r\n");
  CHECK_EQ(house.hears_of("SET k 1"), "");
  CHECK_EQ(house.hears(third), changed("k"));
  house.does(house.reader, "GET k\r\n");
  house.hangs_up(third);
  CHECK_EQ(house.hears_of("SET k 1"), ">2\r\n$21\r\ntracking-redir-broken\r\n:" + id + "\r\n");
  CHECK_EQ(house.does(house.reader, "CLIENT TRACKINGINFO\r\n"),
           "%3\r\n$5\r\nflags\r\n~2\r\n$2\r\non\r\n$15\r\nbroken_redirect\r\n$8\r\nredirect\r\n:" + id
               + "\r\n$8\r\nprefixes\r\n*0\r\n");
}

TEST_CASE("Too many keys are taken for changed, and a client that is gone is no reason to tell any") {
  caching_house house;
  house.does(house.writer, "CONFIG SET tracking-table-max-keys 2\r\n");
  const auto heard = house.does(house.reader, "MGET a b c\r\n");
  CHECK_EQ(heard.size(), std::string_view{"*3\r\n_\r\n_\r\n_\r\n"}.size() + changed("a").size());
  CHECK_EQ(house.core.node().tracked->keys(), 2);
  house.hangs_up(house.reader);
  house.does(house.writer, "SET k 1\r\n");
  CHECK_EQ(house.core.node().tracked->keys(), 0);
  CHECK_FALSE(house.options.reports_changes);
}

TEST_CASE("A snapshot that takes the state's place may have changed anything, and RESET ends it all") {
  caching_house house;
  house.does(house.reader, "GET k\r\n");
  house.store.load(*house.store.save());
  house.settles();
  CHECK_EQ(house.hears(house.reader), all_changed);
  CHECK_EQ(house.does(house.reader, "GET k\r\nRESET\r\n"), "_\r\n+RESET\r\n");
  CHECK_EQ(house.hears_of("SET k 1"), "");
  CHECK_EQ(house.does(house.reader, "CLIENT GETREDIR\r\n"), ":-1\r\n");
}

} // namespace troupe::resp
