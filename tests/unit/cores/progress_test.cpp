// A replicator's core: one follower, probed, streamed to, backed up.
#include "tests/unit/cores/lone_peer.hpp"
#include "tests/unit/cores/progress_steps.hpp"

#include <algorithm>

using namespace troupe;
using namespace troupe::test;

namespace {

/// A replicator's core for follower 2 of leader 1 in term 5, and its leader's log behind it.
class lone_replicator {
public:
  explicit lone_replicator(log_position probe_from, peer_options options = {}, std::uint64_t term = 5)
      : core_{{{}, peer_id{1}, peer_id{2}, term_number{term}}, 1, probe_from, options}, last_{probe_from.index} {}

  void leads(std::uint64_t commit = 0, std::vector<entry_batch> appended = {}, std::uint64_t round = 0) {
    if (!appended.empty())
      last_ = appended.back().last();
    commit_ = std::max(commit_, log_index{commit});
    add_step(core_, leader_news{now_ + 500ms, commit_, last_, round, std::move(appended), spare}, now_, out_);
  }

  void answers(const append_entries& to, bool success, std::uint64_t match, log_position conflict = {},
               std::uint64_t last = 0) {
    append_reply reply;
    reply.about = {{}, peer_id{2}, peer_id{1}, term_number{5}};
    reply.incarnation = 1;
    reply.number = to.number;
    reply.read_round = to.read_round;
    reply.success = success;
    reply.match = log_index{match};
    reply.conflict = conflict;
    reply.last = log_index{last};
    add_step(core_, reply, now_, out_);
  }

  void loses(const append_entries& request) { add_step(core_, lost_request{request}, now_, out_); }

  void is_given(log_position previous, std::vector<entry_batch> batches) {
    add_step(core_, entries_fetched{previous, std::move(batches)}, now_, out_);
  }

  void wait(duration span) {
    now_ += span;
    add_step(core_, beat_due{}, now_, out_);
  }

  std::vector<append_entries> sent() { return std::exchange(out_.send, {}); }
  append_entries sends_one() {
    REQUIRE(out_.send.size() == 1);
    return sent().front();
  }
  std::optional<follower_heard> reports() { return std::exchange(out_.heard, std::nullopt); }
  std::optional<fetch_entries> asks_for() { return std::exchange(out_.fetch, std::nullopt); }
  progress& core() { return core_; }

  /// Brings it to streaming, agreed up to `probe_from`.
  void agrees() {
    leads();
    const auto probe = sends_one();
    answers(probe, true, probe.previous.index.value());
    REQUIRE(core_.is_streaming());
  }

  spare_for spare; ///< What the leader's news say.

private:
  progress core_;
  instant now_{1000s};
  log_index last_;
  log_index commit_;
  progress_output out_;
};

} // namespace

TEST_CASE("N20 a new leader probes at once, before there is anything to replicate") {
  lone_replicator r{at(4, 10)};
  r.leads();
  const auto probe = r.sends_one();
  CHECK(probe.previous == at(4, 10));
  CHECK(probe.batches.empty());
}

TEST_CASE("A refusal of a request from the leader's earlier term confirms no read of its present term") {
  lone_replicator earlier{at(4, 10), {}, 4};
  earlier.leads(0, {}, 15);
  const auto delayed = earlier.sends_one();
  REQUIRE(delayed.read_round == 15);

  lone_replicator present{at(4, 10)};
  present.leads();
  const auto probe = present.sends_one();
  present.answers(delayed, false, 0); // A follower refuses in its own term, and echoes number and read round.
  CHECK(present.reports().value_or(follower_heard{}).read_round == 0);
  present.answers(probe, true, 10);
  CHECK(present.core().is_streaming());
}

TEST_CASE("N6 an idle follower is told ten times a second that the leader lives") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  (void)r.sent();
  std::size_t beats = 0;
  for (int i = 0; i < 100; ++i) {
    r.leads();
    r.wait(10ms);
    beats += r.sent().size();
  }
  CHECK(beats == 10);
}

TEST_CASE("entries stream without waiting for answers, within the window") {
  peer_options options;
  options.limits.in_flight_requests = 3;
  lone_replicator r{at(4, 10), options};
  r.agrees();
  for (std::uint64_t i = 11; i <= 20; ++i)
    r.leads(0, {batch(5, i, {"x"})});
  auto requests = r.sent();
  CHECK(requests.size() == 3);
  CHECK(r.core().requests_in_flight() == 3);
  r.answers(requests[2], true, 13); // Cumulative: all three leave the window.
  requests = r.sent();
  REQUIRE(requests.size() == 1); // What has gathered goes together.
  CHECK(requests[0].batches.size() == 7);
  CHECK(requests[0].previous == at(5, 13));
}

TEST_CASE("N25 back-up takes one round trip per conflicting term") {
  lone_replicator r{at(4, 100)};
  r.leads();
  auto probe = r.sends_one();
  // The follower's log ends in two foreign terms: 3 from 60 on, 2 from 30 on.
  r.answers(probe, false, 0, at(3, 60), 120);
  CHECK(r.asks_for()->from == log_index{60});
  r.is_given(at(4, 59), {batch(4, 60, {"z"})});
  probe = r.sends_one();
  CHECK(probe.previous == at(4, 59));
  r.answers(probe, false, 0, at(2, 30), 120);
  CHECK(r.asks_for()->from == log_index{30});
  r.is_given(at(1, 29), {batch(1, 30, {"a"})});
  probe = r.sends_one();
  r.answers(probe, true, 30);
  CHECK(r.core().is_streaming());
  CHECK(r.core().refusals() == 2);
}

TEST_CASE("R5 a refusal that comes late moves nothing") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.leads(0, {batch(5, 11, {"a"})});
  r.leads(0, {batch(5, 12, {"b"})});
  r.leads(0, {batch(5, 13, {"c"})});
  const auto requests = r.sent();
  REQUIRE(requests.size() == 3);
  r.answers(requests[1], false, 0, {}, 10); // The first was lost.
  CHECK(r.core().next() == log_index{11});
  CHECK_FALSE(r.core().is_streaming());
  r.is_given(at(4, 10), {batch(5, 11, {"a"}), batch(5, 12, {"b"}), batch(5, 13, {"c"})});
  auto probe = r.sends_one();
  r.answers(requests[2], false, 0, {}, 10); // Of before: it must not start another repair.
  CHECK(r.sent().empty());
  r.answers(probe, true, 13);
  CHECK(r.core().match() == log_index{13});
  r.answers(requests[1], false, 0, {}, 10);
  CHECK(r.core().next() == log_index{14});
  CHECK(r.core().stale_replies() == 1);
}

TEST_CASE("N18 a success is proof however late it comes") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.leads(0, {batch(5, 11, {"a"}), batch(5, 12, {"b"})});
  const auto request = r.sends_one();
  for (int i = 0; i < 11; ++i) {
    r.leads();
    r.wait(100ms);
  }
  (void)r.sent();
  (void)r.reports();
  r.answers(request, true, 12);
  CHECK(r.core().match() == log_index{12});
  CHECK(r.core().next() == log_index{13});
  CHECK(r.reports()->match == log_index{12});
}

TEST_CASE("a lost request is found by the next heartbeat, and repaired") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.leads(0, {batch(5, 11, {"a"})});
  (void)r.sends_one();
  r.leads();
  r.wait(100ms);
  const auto beats = r.sent();
  REQUIRE(beats.size() == 2);
  CHECK(beats[0].previous == at(4, 10)); // May pass the entry on its way.
  CHECK(beats[1].previous == at(5, 11)); // Overdue: it asks for the entry.
  r.answers(beats[0], true, 10);
  r.answers(beats[1], false, 0, {}, 10);
  CHECK(r.core().next() == log_index{11});
  CHECK(r.asks_for()->from == log_index{11});
  r.is_given(at(4, 10), {batch(5, 11, {"a"})});
  CHECK(r.sends_one().batches.size() == 1);
}

TEST_CASE("an answer that comes after its request was reported lost counts all the same, and entries go on") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  for (std::uint64_t index = 11; index <= 14; ++index) {
    r.leads(0, {batch(5, index, {"a"})}, index);
    const auto request = r.sends_one();
    r.loses(request);
    r.loses(request); // Said twice, it is one loss.
    (void)r.sent();
    (void)r.reports();
    r.answers(request, true, index);
    const auto heard = r.reports();
    REQUIRE(heard);
    CHECK(heard->match == log_index{index});
    CHECK(heard->sent_at != instant{});
    CHECK(heard->read_round == index);
    (void)r.sent();
  }
}

TEST_CASE("a request of many megabytes is not sent again while it takes its time") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.leads(0, {batch(5, 11, {std::string(std::size_t{32} << 20, 'x')})});
  REQUIRE(r.sends_one().batches.size() == 1);
  for (int i = 0; i < 40; ++i) { // Four of the largest election timeouts.
    r.leads();
    r.wait(100ms);
    for (const auto& beat : r.sent())
      CHECK(beat.batches.empty());
  }
  CHECK(r.core().requests_in_flight() == 1);
}

TEST_CASE(
    "a request that is known to be lost is sent again at once, and after a second loss when a heartbeat is answered") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.leads(0, {batch(5, 11, {"a"})});
  const auto first = r.sends_one();
  r.loses(first);
  r.is_given(at(4, 10), {batch(5, 11, {"a"})});
  const auto second = r.sends_one();
  CHECK(second.previous == at(4, 10));
  CHECK(second.batches.size() == 1);
  r.loses(first); // Said twice.
  CHECK(r.sent().empty());
  r.loses(second);
  for (int i = 0; i < 3; ++i) { // The network is down, and fails each call at once.
    CHECK(r.sent().empty());
    r.leads();
    r.wait(100ms);
    const auto beat = r.sends_one();
    CHECK(beat.batches.empty());
    if (i < 2)
      r.loses(beat);
    else
      r.answers(beat, true, 10);
  }
  const auto third = r.sends_one();
  CHECK(third.batches.size() == 1);
  r.answers(third, true, 11);
  CHECK(r.core().match() == log_index{11});
  r.leads(0, {batch(5, 12, {"b"})});
  r.loses(r.sends_one()); // A first loss again.
  r.is_given(at(5, 11), {batch(5, 12, {"b"})});
  CHECK(r.sends_one().previous == at(5, 11));
}

TEST_CASE(
    "of many requests on their way, what comes behind the lost one is felt for, and nothing known is sent again") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  for (std::uint64_t i = 11; i <= 14; ++i)
    r.leads(0, {batch(5, i, {"x"})});
  const auto requests = r.sent();
  REQUIRE(requests.size() == 4);
  r.loses(requests[1]);
  CHECK(r.core().next() == log_index{12});
  r.answers(requests[0], true, 11);
  r.answers(requests[2], false, 0, {}, 11);
  r.answers(requests[3], false, 0, {}, 11);
  CHECK(r.core().next() == log_index{12});
  r.is_given(at(5, 11), {batch(5, 12, {"x"}), batch(5, 13, {"x"}), batch(5, 14, {"x"})});
  const auto again = r.sends_one();
  CHECK(again.previous == at(5, 11));
  r.answers(again, true, 14);
  CHECK(r.core().match() == log_index{14});
}

TEST_CASE("time alone resends no entries, and a late refusal still does") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.leads(0, {batch(5, 11, {"a"})});
  (void)r.sends_one();
  r.wait(100ms);
  const auto behind_entry = r.sent().back();
  for (int i = 0; i < 100; ++i) {
    r.leads();
    r.wait(100ms);
    r.answers(r.sent().front(), true, 10); // This heartbeat overtakes the entry.
  }
  CHECK(r.core().next() == log_index{12});
  CHECK(r.core().requests_in_flight() == 1);
  r.answers(behind_entry, false, 0, {}, 10);
  CHECK(r.core().next() == log_index{11});
}

TEST_CASE("a lost request is found although reads keep each heartbeat from falling due") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.leads(0, {batch(5, 11, {"a"})});
  for (std::uint64_t round = 1; round <= 6; ++round) {
    r.leads(0, {}, round);
    r.wait(50ms);
  }
  const auto sent = r.sent();
  const auto behind_entry = std::ranges::find(sent, at(5, 11), &append_entries::previous);
  REQUIRE(behind_entry != sent.end());
  r.answers(*behind_entry, false, 0, {}, 10);
  CHECK(r.core().next() == log_index{11});
}

TEST_CASE("a lost probe leaves the window") {
  peer_options options;
  options.limits.in_flight_requests = 1;
  lone_replicator r{at(4, 10), options};
  r.leads(0, {batch(5, 11, {"a"})});
  REQUIRE(r.sends_one().batches.size() == 1);
  r.wait(100ms);
  r.answers(r.sends_one(), true, 10);
  REQUIRE(r.core().is_streaming());
  for (int i = 0; i < 10; ++i) {
    r.leads();
    r.wait(100ms);
  }
  CHECK(r.core().next() == log_index{12});
}

TEST_CASE("heartbeats are forgotten also behind entries that get no reply") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.leads(0, {batch(5, 11, {"a"})});
  (void)r.sends_one();
  r.leads(0, {}, 1);
  const auto oldest = r.sends_one();
  SUBCASE("when they are too many") {
    for (std::uint64_t round = 2; round < 5000; ++round)
      r.leads(0, {}, round);
  }
  SUBCASE("when they are too old") {
    r.wait(31s);
  }
  r.answers(oldest, false, 0, {}, 10);
  CHECK(r.core().stale_replies() == 1);
  CHECK(r.core().requests_in_flight() == 1);
}

SCENARIO("a follower that lacks an acknowledged entry is rolled back") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.leads(0, {batch(5, 11, {"a"})});
  const auto entry = r.sends_one();
  r.wait(100ms);
  const auto early = r.sent().back();
  r.answers(entry, true, 11);
  r.wait(100ms);
  const auto later = r.sends_one();
  REQUIRE(early.previous == later.previous);
  const auto is_rolled_back = [&] { return r.reports().value().is_rolled_back; };
  WHEN("its log has become shorter") {
    r.answers(later, false, 0, {}, 10);
    CHECK(is_rolled_back());
    r.leads(0, {batch(5, 12, {"b"})});
    r.wait(100ms);
    const auto beat = r.sends_one(); // It gets neither entries nor a snapshot.
    CHECK(beat.batches.empty());
    CHECK_FALSE(r.asks_for());
    r.answers(beat, true, 11);
    CHECK(is_rolled_back());
  }
  WHEN("its log has an older entry there") {
    r.answers(later, false, 0, at(4, 8), 20);
    CHECK(is_rolled_back());
  }
  WHEN("a heartbeat behind later entries shows it") {
    r.leads(0, {batch(5, 12, {"b"})});
    r.wait(100ms);
    r.answers(r.sent().back(), false, 0, {}, 10);
    CHECK(is_rolled_back());
  }
  WHEN("but not if the acknowledgement has overtaken the refusal") {
    r.answers(early, false, 0, {}, 10);
    CHECK_FALSE(is_rolled_back());
  }
  WHEN("nor if it lacks only later entries") {
    r.leads(0, {batch(5, 12, {"b"})});
    r.wait(100ms);
    r.answers(r.sent().back(), false, 0, at(4, 12), 20);
    CHECK_FALSE(is_rolled_back());
  }
  WHEN("nor if it refuses entries while its disk hangs over a snapshot") {
    r.leads(0, {batch(5, 12, {"b"})});
    r.answers(r.sends_one(), false, 0, {}, 0);
    CHECK_FALSE(is_rolled_back());
  }
}

TEST_CASE("a lost answer is made good by the next heartbeat") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.leads(0, {batch(5, 11, {"a"})});
  (void)r.sends_one();
  r.leads();
  r.wait(100ms);
  r.answers(r.sent().back(), true, 11);
  CHECK(r.core().match() == log_index{11});
  CHECK(r.core().requests_in_flight() == 0);
}

TEST_CASE("a rare commit is sent at once, also while later entries are in flight") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.leads(0, {batch(5, 11, {"a"})});
  const auto first = r.sends_one();
  r.leads(0, {batch(5, 12, {"b"})});
  const auto second = r.sends_one();
  r.answers(first, true, 11);
  r.leads(11);
  const auto notice = r.sends_one();
  CHECK(notice.batches.empty());
  CHECK(notice.commit == log_index{11});
  CHECK(notice.previous == at(5, 11));
  r.answers(second, true, 12);
  r.leads(12);
  CHECK(r.sends_one().commit == log_index{12});
}

TEST_CASE("a read round goes out at once") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.leads(0, {}, 7);
  const auto beat = r.sends_one();
  CHECK(beat.read_round == 7);
  r.answers(beat, true, 10);
  CHECK(r.reports()->read_round == 7);
  r.leads(0, {}, 7);
  CHECK(r.sent().empty());
}

TEST_CASE("law 5: without a lease a replicator says nothing, and with a new one it goes on") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.wait(400ms);
  CHECK_FALSE(r.sent().empty());
  r.wait(100ms); // The lease has lapsed.
  r.wait(100ms);
  r.wait(400ms);
  CHECK(r.sent().empty());
  r.leads(0, {batch(5, 11, {"a"})});
  CHECK(r.sent().size() == 1);
}

TEST_CASE("a probe that may fail carries little") {
  lone_replicator r{at(4, 10)};
  r.leads(0, {batch(5, 11, {std::string(50'000, 'x')}), batch(5, 12, {std::string(50'000, 'y')})});
  const auto probe = r.sends_one();
  CHECK(probe.batches.size() == 1);
  r.answers(probe, true, 11);
  CHECK(r.sends_one().batches.front().first() == log_index{12});
}

TEST_CASE("R6 requests are cut to their bounds without skipping an entry") {
  peer_options options;
  options.limits.request_bytes = 40;
  options.limits.request_entries = 3;
  lone_replicator r{at(4, 10), options};
  r.agrees();
  r.leads(0, {batch(5, 11, {"a", "b", "c", "d", "e"}), batch(5, 16, {std::string(100, 'x')}), batch(5, 17, {"f"})});
  auto expected = log_index{11};
  for (const auto& request : r.sent()) {
    CHECK(request.previous.index.next() == expected);
    for (const auto& b : request.batches) {
      CHECK(b.first() == expected);
      expected = b.last().next();
    }
  }
  CHECK(expected == log_index{18});
}

SCENARIO("a spare follower gets its entries in batches") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.spare.writes = true;
  r.leads(10, {batch(5, 11, {"a"})});
  CHECK(r.sends_one().batches.size() == 1); // The first after a pause goes at once.
  r.leads(10, {batch(5, 12, {"b"})});
  r.wait(3ms);
  r.leads(10, {batch(5, 13, {"c"})});
  REQUIRE(r.sent().empty());
  REQUIRE(r.core().batch_due());
  WHEN("the interval is over") {
    r.wait(1ms);
    CHECK(r.sends_one().batches.size() == 2);
  }
  WHEN("the quorum needs it again") {
    r.spare.writes = false;
    r.leads();
    CHECK(r.sends_one().batches.size() == 2);
  }
  WHEN("much has gathered") {
    r.leads(10, {batch(5, 14, {std::string(300'000, 'd')})});
    CHECK(r.sends_one().batches.size() == 3);
  }
  WHEN("the lease runs out meanwhile") {
    r.wait(600ms);
    CHECK(r.sent().empty());
  }
  CHECK_FALSE(r.core().batch_due());
}

TEST_CASE("a follower that is spare for reads hears only the newest round, and gets entries at once") {
  lone_replicator r{at(4, 10)};
  r.agrees();
  r.spare.reads = true;
  r.leads(0, {}, 1);
  r.leads(0, {}, 2);
  CHECK(r.sent().empty());
  CHECK(r.core().batch_due());
  r.wait(4ms);
  CHECK(r.sends_one().read_round == 2);
  r.leads(0, {batch(5, 11, {"a"})}, 3);
  CHECK(r.sends_one().read_round == 3);
}

TEST_CASE("without a spare interval every follower gets everything at once") {
  peer_options options;
  options.times.spare_interval = 0ms;
  lone_replicator r{at(4, 10), options};
  r.agrees();
  r.spare = {true, true};
  r.leads(0, {batch(5, 11, {"a"})});
  r.leads(0, {batch(5, 12, {"b"})});
  r.leads(0, {}, 1);
  CHECK(r.sent().size() == 3);
}
