// How a leader sets and corrects log time by the wall clocks of its members.
#include "actors/peer/policies/log_clock.hpp"
#include "messages/log_offsets.hpp"

#include <doctest/doctest.h>

namespace troupe::log_clock_test {

namespace {

constexpr std::int64_t second = 1'000'000;
constexpr std::int64_t day = 86'400 * second;

/// Node 1 of three. Times are microseconds ahead of the true time.
struct node {
  [[nodiscard]] std::int64_t true_time() const { return 20'000 * day + microseconds_at(now); }
  void pass(std::int64_t span) { now += std::chrono::microseconds{span}; }
  void reads(std::int64_t ahead) { clock.clocks.note_own(true_time() + ahead, now, now); }
  void receives(std::uint64_t id, std::int64_t ahead) { clock.clocks.note(peer_id{id}, true_time() + ahead, now, now); }
  void all_read(std::int64_t own, std::int64_t second_node, std::int64_t third_node) {
    reads(own);
    receives(2, second_node);
    receives(3, third_node);
  }
  log_clock::output step() {
    return clock.step({members, last_time, knows_offset, may_wait, has_promised_7, is_at_7}, now);
  }
  log_clock::output lead() {
    clock.begin_term(last_time, now);
    return step();
  }
  /// Steps, and returns the time of a new entry.
  std::int64_t stamp() {
    REQUIRE(step().is_set);
    return (last_time = clock.stamp(last_time, now)) - true_time();
  }

  log_clock clock{peer_id{1}, std::chrono::seconds{1}, true};
  configuration members = configuration::of({peer_id{1}, peer_id{2}, peer_id{3}});
  instant now = instant{} + std::chrono::hours{1};
  std::int64_t last_time = 0;
  bool knows_offset = true;
  bool may_wait = false;
  bool has_promised_7 = false;
  bool is_at_7 = false;
};

} // namespace

TEST_CASE("T1: log time follows a jump only when a majority's clocks agree on it") {
  node one;
  one.all_read(0, 0, 0);
  one.lead();
  for (const auto jump : {day, -day, second / 4}) {
    one.pass(second);
    one.all_read(jump, 0, 0);
    CHECK(one.stamp() == 0);
    CHECK(one.clock.error_of(peer_id{1}, one.now) == (jump == second / 4 ? 0 : jump));
    CHECK(one.clock.error_of(peer_id{2}, one.now) == 0);
  }
  one.all_read(day, 2 * day, 0);
  CHECK(one.stamp() == 0);
  one.all_read(0, day, day);
  CHECK(one.stamp() == day);
  CHECK(one.clock.error_of(peer_id{1}, one.now) == -day);
}

TEST_CASE("A new leader whose clock is wrong starts from the voters' clocks") {
  node one;
  one.may_wait = true;
  one.reads(day);
  one.receives(2, 0);
  CHECK_FALSE(one.lead().is_set);
  SUBCASE("the third clock decides") {
    one.receives(3, 0);
    CHECK(one.stamp() == 0);
  }
  SUBCASE("without it, the earlier of the two does") {
    one.may_wait = false;
    CHECK(one.stamp() == 0);
  }
  SUBCASE("an earlier clock never sets log time before the last entry's") {
    one.may_wait = false;
    one.receives(2, -day);
    one.last_time = one.true_time() - second;
    CHECK(one.stamp() == -second);
  }
}

TEST_CASE("A new leader goes on with its predecessor's log time while the clocks disagree") {
  node one;
  one.clock.follow(term_number{1}, one.true_time(), day, one.now);
  CHECK(one.clock.error_of(peer_id{1}, one.now) == day);
  one.pass(5 * second);
  one.reads(day);
  one.receives(2, 0);
  one.lead();
  CHECK(one.stamp() == 0);
}

TEST_CASE("A heartbeat that is read late does not set a follower's log time back") {
  node one;
  const auto sent = one.true_time();
  one.clock.follow(term_number{1}, sent, 0, one.now);
  one.pass(5 * second);
  one.clock.follow(term_number{1}, sent + second / 10, 0, one.now);
  one.reads(0);
  one.receives(3, day);
  REQUIRE(one.lead().is_set);
  CHECK(one.stamp() == -5 * second / 100);
}

TEST_CASE("A new leader takes no command while its predecessor's time is to be set back") {
  node one;
  one.clock.note_offset(0);
  one.clock.follow(term_number{1}, one.true_time() + day, 0, one.now);
  one.all_read(0, 0, 0);
  one.knows_offset = false;
  CHECK_FALSE(one.lead().is_set);
  one.knows_offset = true;
  CHECK(one.step().offset == day);
}

TEST_CASE("Log time follows the leader's clock if the others report none") {
  node one;
  one.reads(0);
  one.clock.clocks.note(peer_id{2}, 0, one.now, one.now);
  one.lead();
  one.reads(day);
  CHECK(one.stamp() == day);
}

TEST_CASE("A reading that is received late moves log time in no direction") {
  node one;
  one.clock.note_offset(0);
  one.all_read(0, 0, 0);
  one.lead();
  const auto asked_at = one.now;
  const auto wall = one.true_time();
  one.pass(3 * second);
  one.reads(0);
  for (const auto id : {peer_id{2}, peer_id{3}})
    one.clock.clocks.note(id, wall, asked_at, one.now);
  CHECK_FALSE(one.step().offset);
  CHECK(one.stamp() == 0);
  CHECK(one.clock.error_of(peer_id{2}, one.now) == 0);
}

TEST_CASE("A stall between the readings of the two clocks moves no time") {
  node one;
  one.clock.note_offset(0);
  one.members = configuration::of({peer_id{1}});
  one.reads(0);
  REQUIRE(one.lead().is_set);
  for (int i = 0; i < 10; ++i) {
    const auto before = one.now;
    one.pass(i * second / 5);
    one.clock.clocks.note_own(one.true_time() - second / 5 * i * (i % 2), before, one.now); // Read before or behind it.
    CHECK_FALSE(one.step().offset);
    CHECK(one.stamp() == 0);
    one.reads(0);
    CHECK(one.stamp() == 0);
  }
}

TEST_CASE("Log time that is a little ahead runs 1 % slow") {
  node one;
  one.last_time = one.true_time() + second / 10;
  one.all_read(0, 0, 0);
  one.lead();
  for (const auto expected : {second / 20, std::int64_t{0}, std::int64_t{0}}) {
    one.pass(5 * second);
    one.all_read(0, 0, 0);
    CHECK(one.stamp() == expected);
  }
}

TEST_CASE("A time that is far ahead of a majority's clocks is set back, if the state machine can") {
  node one;
  one.last_time = one.true_time() + day;
  one.all_read(0, 0, 0);
  CHECK_FALSE(one.lead().offset);
  CHECK(one.clock.ahead() == day);
  one.clock.note_offset(0);
  CHECK(one.step().offset == day);
  one.clock.note_offset(day);
  CHECK_FALSE(one.step().offset);
  CHECK(one.clock.ahead() == 0);
  CHECK(one.stamp() == day);
  CHECK(one.clock.machine_time(one.now) == one.true_time());
}

TEST_CASE("After a restart, log time waits for the offset in the log") {
  node one;
  one.clock.expect_offset();
  one.knows_offset = false;
  one.last_time = one.true_time() - day;
  one.all_read(0, 0, 0);
  CHECK_FALSE(one.lead().is_set);
  one.knows_offset = true;
  one.clock.note_offset(second * 60);
  CHECK(one.stamp() == second * 60);
}

TEST_CASE("A log with elapsed time keeps it, until the leader ties it to a majority's clocks at level 7") {
  node one;
  one.clock.keep_elapsed_time();
  one.last_time = 5 * second;
  one.all_read(day, 0, 0);
  CHECK_FALSE(one.lead().clock_offset);
  one.pass(second);
  CHECK(one.clock.stamp(one.last_time, one.now) == 6 * second);
  CHECK_FALSE(one.clock.base());

  one.has_promised_7 = one.is_at_7 = true;
  one.all_read(day, 2 * day, 0);
  CHECK_FALSE(one.step().clock_offset);
  one.all_read(day, 0, 0);
  const auto offset = 6 * second - one.true_time();
  CHECK(one.step().clock_offset == offset);
  CHECK_FALSE(one.step().clock_offset);
  one.pass(second);
  one.all_read(day, 0, 0);
  CHECK(one.stamp() == offset);
  one.clock.note_clock_offset(offset);
  CHECK(one.stamp() == offset);
  CHECK(one.clock.error_of(peer_id{1}, one.now) == day);
  CHECK(one.clock.error_of(peer_id{2}, one.now) == 0);
}

TEST_CASE("A leader takes no command before it has applied an earlier leader's clock offset") {
  node one;
  SUBCASE("with the default clock") {
    one.clock.keep_elapsed_time();
  }
  SUBCASE("with a clock that the program names") {
    one.clock.follow(term_number{1}, 65 * second, 0, one.now);
  }
  one.last_time = 5 * second;
  const auto offset = 65 * second - one.true_time(); // Nobody has led for a minute.
  one.has_promised_7 = true;
  one.knows_offset = false;
  one.all_read(0, 0, 0);
  CHECK_FALSE(one.lead().is_set);
  one.clock.note_clock_offset(offset);
  one.knows_offset = one.is_at_7 = true;
  CHECK_FALSE(one.step().clock_offset);
  CHECK(one.stamp() == offset);
}

TEST_CASE("A new log follows the wall clock, also if its first entry precedes the setting of log time") {
  node one;
  one.clock.keep_elapsed_time();
  one.may_wait = true;
  one.reads(0);
  one.clock.begin_term(0, one.now, true);
  CHECK_FALSE(one.step().is_set);
  one.last_time = one.clock.stamp(0, one.now);
  CHECK(one.last_time == earliest_wall_time);
  one.all_read(0, 0, 0);
  one.lead();
  CHECK(one.stamp() == 0);
}

} // namespace troupe::log_clock_test
