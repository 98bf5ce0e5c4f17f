// A replicator and a follower's core, over a modelled link and disk: how fast a snapshot moves, and what queues.
#include "actors/replicator/progress.hpp"
#include "tests/unit/cores/lone_peer.hpp"

#include <algorithm>
#include <map>

using namespace troupe;
using namespace troupe::test;

namespace {

constexpr std::uint64_t a_mebibyte = 1 << 20;

struct snapshot_path {
  duration round_trip = 1ms;
  std::uint64_t link_rate = 1000 * a_mebibyte;
  std::uint64_t disk_rate = 1000 * a_mebibyte;
  std::uint64_t loses_every = 0; ///< Of the pieces and questions.
  peer_options leader = {};
  peer_options follower = {};
};

/// The transfer of a snapshot that is too large to end.
class endless_transfer {
public:
  explicit endless_transfer(snapshot_path given) : path{std::move(given)} {
    step(entries_fetched{{}, {}, snapshot_mark{at(4, 50), 7, a_mebibyte << 20}});
  }

  /// Runs for `span`, and returns the bytes per second that the follower has stored in it.
  std::uint64_t rate_over(std::chrono::seconds span) {
    const auto before = stored;
    for (const auto end = now_ + span; events_.begin()->first <= end;) {
      const auto event = events_.extract(events_.begin());
      now_ = event.key();
      event.mapped()();
    }
    return (stored - before) / static_cast<std::uint64_t>(span.count());
  }

  snapshot_path path;
  std::uint64_t sent = 0;
  std::uint64_t stored = 0;
  std::uint64_t most_in_flight = 0;
  std::uint64_t most_before_disk = 0;
  duration longest_heartbeat_wait{};

private:
  template <class Event>
  void step(const Event& event) {
    execute(leader_.step(leader_news{now_ + 500ms, log_index{60}, log_index{60}, 0, {}}, now_));
    execute(leader_.step(event, now_));
  }

  template <class Event>
  void step_at(instant when, const Event& event) {
    events_.emplace(when, [this, event] { step(event); });
  }

  /// Returns when a link or disk is done with `bytes` more.
  instant occupy(instant& free_at, std::uint64_t bytes, std::uint64_t rate) const {
    return free_at = std::max(free_at, now_) + duration{static_cast<std::int64_t>(bytes * 1'000'000'000 / rate)};
  }

  void execute(const progress_output& out) {
    for (const auto& piece : out.send_pieces) {
      sent += piece.bytes.size();
      most_in_flight = std::max(most_in_flight, std::max(piece.offset + piece.bytes.size(), stored) - stored);
      const auto arrives = occupy(link_free_at_, piece.bytes.size(), path.link_rate) + path.round_trip / 2;
      if (path.loses_every == 0 || ++requests_ % path.loses_every != 0)
        events_.emplace(arrives, [this, piece] { receive(piece); });
    }
    for (const auto& heartbeat : out.send) {
      const auto leaves = occupy(link_free_at_, 0, path.link_rate);
      longest_heartbeat_wait = std::max(longest_heartbeat_wait, leaves - now_);
      append_reply reply;
      reply.number = heartbeat.number;
      reply.success = true;
      step_at(leaves + path.round_trip, reply);
    }
    if (const auto& wanted = out.fetch_piece)
      step_at(now_, piece_fetched{wanted->index, wanted->offset, content_.part(0, wanted->max_bytes)});
    if (out.beat_at)
      step_at(std::max(now_, *out.beat_at), beat_due{});
  }

  template <class Event>
  void receive(const Event& event) {
    follower_.hears(event);
    for (const auto& piece : std::exchange(follower_.pieces, {})) {
      REQUIRE(piece.offset == handed_);
      handed_ += piece.bytes.size();
      most_before_disk = std::max(most_before_disk, handed_ - stored);
      const piece_stored report{{}, piece.what, handed_};
      events_.emplace(occupy(disk_free_at_, piece.bytes.size(), path.disk_rate), [this, report] {
        stored = report.received_bytes;
        receive(report);
      });
    }
    for (const auto& reply : follower_.said_now())
      step_at(now_ + path.round_trip / 2, std::get<snapshot_reply>(reply));
    follower_.forgets_what_it_said();
  }

  instant now_{1000s};
  instant link_free_at_{};
  instant disk_free_at_{};
  std::uint64_t requests_ = 0;
  std::uint64_t handed_ = 0;
  std::multimap<instant, std::function<void()>> events_;
  shared_bytes content_{std::string(a_mebibyte, '\0')};
  progress leader_{{{}, peer_id{2}, peer_id{1}, term_number{5}}, 1, at(5, 60), path.leader};
  lone_peer follower_{1, 3, remembers({1}, 5), path.follower};
};

} // namespace

TEST_CASE("A snapshot fills the window at any distance, and no byte is sent twice") {
  for (const auto round_trip : {40ms, 120ms, 220ms, 450ms}) {
    CAPTURE(round_trip.count());
    endless_transfer run{{.round_trip = round_trip}};
    run.rate_over(5s);
    CHECK(run.rate_over(10s) * round_trip.count() / 1000 >= 7 * a_mebibyte);
    CHECK(run.most_in_flight <= bounds{}.in_flight_bytes);
    CHECK(run.sent - run.stored <= bounds{}.in_flight_bytes);
  }
}

TEST_CASE("S12 a snapshot uses a thin link, and heartbeats wait little behind it") {
  for (const auto round_trip : {1ms, 220ms})
    for (const std::uint64_t rate : {100'000, 1'000'000, 10'000'000}) {
      CAPTURE(round_trip.count());
      CAPTURE(rate);
      endless_transfer run{{.round_trip = round_trip, .link_rate = rate}};
      run.rate_over(5s);
      run.longest_heartbeat_wait = {};
      CHECK(run.rate_over(20s) >= (rate == 100'000 ? rate / 3 : rate * 9 / 10));
      CHECK(run.longest_heartbeat_wait / 1ms <= (rate == 100'000 ? 350 : 160)); // One piece takes 164 ms there.
      CHECK(run.sent - run.stored <= run.most_in_flight);
    }
}

TEST_CASE("A snapshot follows the pace of a slow disk, and little waits for it") {
  for (const std::uint64_t rate : {10'000, 100'000, 5'000'000}) {
    CAPTURE(rate);
    endless_transfer run{{.round_trip = 10ms, .disk_rate = rate}};
    CHECK(run.rate_over(30s) >= rate * 8 / 10);
    CHECK(run.most_before_disk <= std::max<std::uint64_t>(rate / 10, 64 << 10));
    CHECK(run.sent - run.stored <= run.most_in_flight);
  }
}

TEST_CASE("A snapshot's window follows a link that changes") {
  endless_transfer run{{.round_trip = 10ms, .link_rate = 20 * a_mebibyte}};
  run.rate_over(2s);
  SUBCASE("it becomes longer") {
    run.path.round_trip = 300ms;
  }
  SUBCASE("it becomes thinner") {
    run.path.link_rate = a_mebibyte / 2;
  }
  run.rate_over(15s);
  run.longest_heartbeat_wait = {};
  CHECK(run.rate_over(10s) >= run.path.link_rate * 8 / 10);
  CHECK(run.longest_heartbeat_wait / 1ms <= 200);
}

TEST_CASE("A snapshot moves when either side handles one piece at a time, as release 0.5 does") {
  snapshot_path path{.round_trip = 220ms, .disk_rate = 200 * a_mebibyte};
  SUBCASE("the follower") {
    path.follower.limits.in_flight_requests = 1;
  }
  SUBCASE("the leader") {
    path.leader.limits.in_flight_requests = 1;
  }
  endless_transfer run{path};
  CHECK(run.rate_over(30s) >= 3 * a_mebibyte);
  CHECK(run.sent <= run.stored * 105 / 100);
  CHECK(run.most_before_disk <= a_mebibyte);
}

TEST_CASE("Z5 a follower bounds the pieces before its disk by its own limit") {
  snapshot_path path{.round_trip = 40ms};
  path.follower.limits.in_flight_bytes = 3 * a_mebibyte;
  endless_transfer run{path};
  run.rate_over(2s);
  run.path.disk_rate = a_mebibyte;
  CHECK(run.rate_over(20s) >= a_mebibyte / 2);
  CHECK(run.most_before_disk == 3 * a_mebibyte);
}

TEST_CASE("S9 a far follower gets its snapshot in order while pieces and questions are lost") {
  endless_transfer run{{.round_trip = 220ms, .loses_every = 10}};
  CHECK(run.rate_over(30s) >= a_mebibyte);
  CHECK(run.sent <= run.stored * 5 / 4);
}
