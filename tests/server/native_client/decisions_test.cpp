// What the client decides, without sockets or clocks.
#include "actors/client/client_session.hpp"
#include "actors/client/resp_reply_reader.hpp"
#include "actors/client/retries.hpp"

#include <doctest/doctest.h>

namespace troupe {

namespace {

using namespace std::chrono_literals;

constexpr instant start{1h};

resp_reply error_of(std::string text) {
  return {resp_reply::kind::error, std::move(text)};
}

/// Makes one try that ends at once.
std::optional<duration> after(retries& tries, try_outcome outcome, instant now = start) {
  static_cast<void>(tries.begin_try(now));
  return tries.end_try(outcome, now);
}

} // namespace

TEST_CASE("retries: only refusals and unknown outcomes lead to another try") {
  for (const auto* text : {"CLUSTERDOWN no leader", "BUSY wait", "LOADING users", "ERR max number of clients reached"})
    CHECK(outcome_of(error_of(text)) == try_outcome::refused);
  for (const auto* text : {"ERR syntax error", "BUSYKEY exists", "OOM full", "NOPERM no", "SESSIONEXPIRED over"})
    CHECK(outcome_of(error_of(text)) == try_outcome::replied);
  CHECK(outcome_of(error_of("UNCERTAIN who knows")) == try_outcome::uncertain);
  CHECK(outcome_of({resp_reply::kind::bulk, "CLUSTERDOWN is this key's value"}) == try_outcome::replied);
  CHECK(outcome_of({}) == try_outcome::lost);
  retries tries{{}, 3, 1s, start + 10s};
  CHECK_FALSE(after(tries, try_outcome::replied));
  CHECK_FALSE(tries.may_have_run());
}

TEST_CASE("retries: the next address is tried at once, and the pause after each round grows to 100 ms") {
  retries tries{{}, 2, 1s, start + 10s};
  for (const duration pause : {10ms, 20ms, 40ms, 80ms, 100ms, 100ms}) {
    CHECK(after(tries, try_outcome::unreachable) == 0ms);
    CHECK(after(tries, try_outcome::refused) == pause);
  }
  CHECK_FALSE(tries.may_have_run());
}

TEST_CASE("retries: no try begins at or after the deadline") {
  retries in_round{{}, 3, 1s, start + 10s};
  CHECK_FALSE(after(in_round, try_outcome::refused, start + 10s));
  retries after_pause{{}, 1, 1s, start + 10s};
  CHECK_FALSE(after(after_pause, try_outcome::refused, start + 10s - 10ms));
}

TEST_CASE("retries: each timeout doubles the time of the next try, up to the deadline") {
  retries tries{{}, 9, 1s, start + 10s};
  CHECK(after(tries, try_outcome::lost)); // A closed connection is no timeout.
  auto now = start;
  for (const auto end : {1s, 3s, 7s, 10s}) {
    now = tries.begin_try(now).reply;
    CHECK(now == start + end);
    CHECK(tries.end_try(try_outcome::lost, now).has_value() == (end < 10s));
  }
}

TEST_CASE("retries: a node that must not be left has until the deadline, once it has the command") {
  retries tries{{.leaves_slow_nodes = false}, 3, 1s, start + 10s};
  const auto until = tries.begin_try(start);
  CHECK(until.login == start + 1s);
  CHECK(until.reply == start + 10s);
}

TEST_CASE("retries: a refused try does not hide an earlier one that may have run") {
  for (const auto first : {try_outcome::lost, try_outcome::uncertain}) {
    retries tries{{}, 3, 1s, start + 10s};
    CHECK(after(tries, first));
    CHECK(after(tries, try_outcome::refused));
    CHECK(after(tries, try_outcome::unreachable));
    CHECK(tries.may_have_run());

    retries at_most_once{{.repeats = false}, 3, 1s, start + 10s};
    CHECK(after(at_most_once, try_outcome::refused));
    CHECK(after(at_most_once, try_outcome::unreachable));
    CHECK_FALSE(after(at_most_once, first));
  }
}

TEST_CASE("retries: they end after one round if TLS fails everywhere, or if nobody is there to wait for") {
  retries untrusted{{}, 2, 1s, start + 10s};
  CHECK(after(untrusted, try_outcome::untrusted));
  CHECK(after(untrusted, try_outcome::unreachable));
  CHECK(after(untrusted, try_outcome::untrusted));
  CHECK_FALSE(after(untrusted, try_outcome::untrusted));

  retries nobody_there{{.waits_for_nodes = false}, 2, 1s, start + 10s};
  CHECK(after(nobody_there, try_outcome::unreachable));
  CHECK_FALSE(after(nobody_there, try_outcome::unreachable));

  retries one_was_there{{.waits_for_nodes = false}, 2, 1s, start + 10s};
  CHECK(after(one_was_there, try_outcome::refused));
  CHECK(after(one_was_there, try_outcome::unreachable));
}

TEST_CASE("session: writes get rising numbers, and a new session after five minutes") {
  const client_session::wall_time begun{1'000'000s};
  uuid id;
  id.bytes.back() = 0xff;
  client_session session{id, begun};
  const auto raw = std::string(15, '\0') + '\xff';
  using words = std::vector<std::string>;
  CHECK(session.wrap({"INCR", "n"}) == words{"TROUPE.ONCE", raw, "1000600000", "1", "INCR", "n"});
  CHECK(session.wrap({"DEL", "n"}) == words{"TROUPE.ONCE", raw, "1000600000", "2", "DEL", "n"});
  CHECK(session.is_fresh(begun));
  CHECK(session.is_fresh(begun + 5min - 1ms));
  CHECK_FALSE(session.is_fresh(begun + 5min));
  CHECK_FALSE(session.is_fresh(begun - 1h)); // The clock was set back, so the end may be too far ahead.
}

TEST_CASE("session: a failed write is uncertain if any try may have run") {
  for (const auto* text : {"CLUSTERDOWN nothing was done", "OOM full", "SESSIONEXPIRED over", "WRONGPASS no",
                           "NOPERM no", "ERR not done: node 2 is not connected"}) {
    CHECK(reply_to_write(error_of(text), "a:1", false).text == text);
    const auto uncertain = reply_to_write(error_of(text), "a:1", true);
    CHECK(uncertain.is_error("UNCERTAIN"));
    CHECK(uncertain.text.ends_with(std::string{"(a:1: "} + text + ')'));
  }
  for (const auto& ran : {error_of("REPLYLOST it ran"), error_of("WRONGTYPE no list"),
                          resp_reply{resp_reply::kind::null}, resp_reply{resp_reply::kind::integer, {}, 7}})
    CHECK(reply_to_write(ran, "a:1", true) == ran);
  const resp_reply lost{resp_reply::kind::lost, "Connection refused"};
  CHECK(reply_to_write(lost, "a:1", true).is_error("UNCERTAIN"));
  CHECK(reply_to_write(lost, "a:1", false).text
        == "CLUSTERDOWN no node replied (a:1: Connection refused); nothing was done");
}

TEST_CASE("reader: nested arrays mean the same however their bytes are cut") {
  using kind = resp_reply::kind;
  const std::string bytes = "*4\r\n*2\r\n*1\r\n:1\r\n*0\r\n$2\r\nhi\r\n*-1\r\n*1\r\n*1\r\n+OK\r\n:9\r\n";
  const auto array = [](std::vector<resp_reply> all) { return resp_reply{kind::array, {}, 0, std::move(all)}; };
  const std::vector<resp_reply> expected{array({array({array({{kind::integer, {}, 1}}), array({})}),
                                                {kind::bulk, "hi"},
                                                {kind::null},
                                                array({array({{kind::status, "OK"}})})}),
                                         {kind::integer, {}, 9}};
  for (std::size_t piece = 1; piece <= bytes.size(); ++piece) {
    resp_reply_reader reader;
    std::vector<resp_reply> found;
    for (std::size_t at = 0; at < bytes.size(); at += piece) {
      reader.feed(bytes.substr(at, piece));
      for (resp_reply one; reader.next(one) == resp_reply_reader::outcome::reply;)
        found.push_back(one);
    }
    CHECK_MESSAGE(found == expected, "in pieces of ", piece);
    CHECK(reader.held_bytes() == 0);
  }
}

} // namespace troupe
