// Several batches of one group session are under way together.
#include "actors/shards/routing/group_session.hpp"
#include "actors/shards/routing/late_queries.hpp"
#include "messages/forwards.hpp"
#include "tests/simulated/shard_moves/reordered_queries.hpp"

#include <doctest/doctest.h>

namespace troupe::sharding::group_session_test {

namespace {

/// Its batches take 100,000 bytes, and answers of 10,000.
struct lone_session final : group_session::listener {
  explicit lone_session(operation way) : what{way} {}

  /// Adds operations one by one. Returns how many batches have left.
  std::uint64_t trickle(int operations, std::size_t bytes = 0, std::uint32_t answer_bytes = 0) {
    const auto before = sent;
    for (; operations > 0; --operations) {
      session.add({from, what, {}, {}, shared_bytes{std::string(bytes, 'x')}, answer_bytes, {}, {}});
      while (session.next_batch(sent + 1, {}))
        ++sent;
    }
    return sent - before;
  }
  void answered(routed_operation&& /*done*/, verdict /*what*/, std::string_view /*answer*/,
                group_session::shared_parts /*shared*/) override {}
  void refused(routed_operation&& /*done*/, refusal /*why*/) override { ++refusals; }

  operation what;
  origin from = origin::gateway;
  int refusals = 0;
  group_session session{what, {peer_id{1}, 1}, {100'000, 10'000, std::chrono::seconds{1}}};
  std::uint64_t sent = 0;
};

} // namespace

TEST_CASE("Small batches leave at once, and share the limits of one batch") {
  for (const auto what : {operation::command, operation::query}) {
    CHECK(lone_session{what}.trickle(200) == 128);
    CHECK(lone_session{what}.trickle(5, 30'000) == 3);
    CHECK(lone_session{what}.trickle(10, 0, 2000) == 5);
  }
}

TEST_CASE("Small batches wait after a loss, until the resent operations have ended") {
  for (const auto what : {operation::command, operation::query}) {
    lone_session one{what};
    REQUIRE(one.trickle(2) == 2);
    one.session.go_back();
    REQUIRE(one.trickle(5) == 1);
    answer_list answers;
    for (int i = 0; i < 3; ++i)
      answers.add(std::string(1, static_cast<char>(verdict::executed)));
    one.session.receive(one.sent, 0, answers, one, {});
    CHECK(one.trickle(5) == 5);
  }
}

TEST_CASE("A program's queries go again in smaller batches if answers have filled the link") {
  using namespace std::chrono_literals;
  lone_session one{operation::query};
  auto answered_at = instant{1s};
  int refusals = 6;
  SUBCASE("the server's do not") {}
  SUBCASE("nor after a limit of the leader") {
    one.from = origin::caller;
    answered_at = instant::min();
  }
  SUBCASE("a program's do") {
    one.from = origin::caller;
    refusals = 0;
  }
  for (int i = 0; i < 7; ++i)
    one.session.add({one.from, operation::query, {}, {}, {}, 0, {}, {}});
  REQUIRE(one.session.next_batch(8, {}));
  answer_list answers;
  answers.add(std::string(4000, static_cast<char>(verdict::executed)));
  one.session.receive(8, 0, answers, one, instant{1s});
  one.session.receive(8, 1, refusal::busy, one, instant{1s}, answered_at);
  CHECK(one.refusals == refusals);
  CHECK(one.session.next_batch(9, instant{2s}).value_or(entry_block{}).count == (refusals == 0 ? 2 : 0));
}

TEST_CASE("Queries keep their order through failovers, loss and reordering") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed)
    CHECK(reordered_queries{seed}.play().value_or("").empty());
}

TEST_CASE("Queries are late only behind a batch of their own sender, group and range") {
  late_queries arrivals;
  const envelope about{group_id{1}, peer_id{1}, peer_id{3}, {}};
  CHECK(arrivals.admit(about, 7));
  CHECK(arrivals.admit(about, mirrored(5, number_range::relayed)));
  CHECK(arrivals.admit({group_id{2}, peer_id{1}, peer_id{3}, {}}, 5));
  CHECK(arrivals.admit({group_id{1}, peer_id{2}, peer_id{3}, {}}, 5));
  CHECK_FALSE(arrivals.admit(about, 5));
  CHECK_FALSE(arrivals.admit(about, 6));
  CHECK(arrivals.admit(about, 8));
  arrivals.forget(about.from);
  CHECK(arrivals.admit(about, 1));
}

} // namespace troupe::sharding::group_session_test
