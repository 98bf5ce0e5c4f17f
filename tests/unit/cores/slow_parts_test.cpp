// Slow disks, appliers that lag, and followers that were rolled back (docs/decisions/0047-slow-parts.md).
#include "actors/peer/policies/handover_wait.hpp"
#include "tests/unit/cores/lone_peer.hpp"
#include "troupe/message_codec.hpp"

#include <map>
#include <set>

namespace troupe::test::slow_parts_test {

namespace {

/// A leader that has committed and applied its first entry. All followers have that entry.
struct led_group {
  explicit led_group(std::uint64_t size = 3, peer_options options = {}) : peer{1, size, {}, std::move(options)} {
    peer.becomes_leader();
    peer.disk_catches_up();
    for (std::uint64_t id = 2; id <= size; ++id)
      replies(id, 1, 1);
    peer.core().set_applied(log_index{1}, std::nullopt);
    peer.forgets_what_it_said();
  }

  [[nodiscard]] follower_heard report_of(std::uint64_t id, std::uint64_t match) const {
    const auto incarnation = peer.follower(id).incarnation;
    follower_heard report{peer_id{id}, peer.state().term(), incarnation, log_index{match}, 0, peer.now()};
    report.times = follower_times{.stamp = 1};
    return report;
  }

  void replies(std::uint64_t id, std::uint64_t match, std::optional<std::uint64_t> applied = {}) {
    auto report = report_of(id, match);
    if (applied)
      report.applied = log_index{*applied};
    peer.hears(report);
  }

  void is_rolled_back(std::uint64_t id) {
    auto report = report_of(id, 1);
    report.is_rolled_back = true;
    peer.hears(report);
  }

  /// Returns how long the peer goes on leading, up to a minute. Follower 2 keeps replying with `match`.
  duration leads_for(std::uint64_t match) {
    const auto began = peer.now();
    while (peer.core().is_leader() && peer.now() - began < 1min) {
      if (!peer.core().leadership()->followers().empty())
        replies(2, match);
      peer.wait(100ms);
    }
    return peer.now() - began;
  }

  lone_peer peer;
};

vote_reply grant(const request_vote& request) {
  const auto term = request.pre_vote ? request.about.term.before() : request.about.term;
  return {{{}, request.about.to, request.about.from, term}, request.round, request.pre_vote, true};
}

/// Lets the peer win its pre-vote. Its own vote then awaits the disk.
void stands(lone_peer& peer) {
  peer.waits_in_vain_for_a_leader();
  peer.hears(grant(peer.requests_for_votes().back()));
}

/// Returns how long it takes until the peer requests pre-votes.
duration until_pre_vote(lone_peer& peer) {
  const auto began = peer.now();
  for (; peer.now() - began < 1min; peer.wait(10ms))
    if (std::ranges::any_of(peer.requests_for_votes(), &request_vote::pre_vote))
      break;
  return peer.now() - began;
}

} // namespace

// -- disks -----------------------------------------------------------------------------------------------------------

TEST_CASE_FIXTURE(led_group, "A leader waits ten timeouts for its disk while commits are slow") {
  REQUIRE(peer.proposes("never durable").first);
  SUBCASE("the followers are slow too") {
    CHECK(leads_for(1) == 5s);
  }
  SUBCASE("the followers commit at once") {
    replies(3, 2);
    CHECK(leads_for(2) == 500ms);
  }
}

TEST_CASE_FIXTURE(led_group, "A leader's patience ends ten timeouts after the last slow commit") {
  REQUIRE(peer.proposes("slow").first);
  peer.wait(300ms);
  peer.disk_catches_up();
  replies(2, 2);
  for (int i = 0; i < 40; ++i) {
    peer.wait(100ms);
    replies(2, 2);
  }
  REQUIRE(peer.proposes("never durable").first);
  replies(3, 3);
  CHECK(leads_for(3) == 1s);
}

TEST_CASE_FIXTURE(led_group, "Each finished sync restarts a leader's wait for its disk") {
  REQUIRE(peer.proposes("the first of a new segment").first);
  for (int tenths = 1; tenths <= 100; ++tenths) {
    peer.wait(100ms);
    for (const std::uint64_t id : {2, 3})
      replies(id, tenths < 20 ? 1 : 2);
    if (tenths % 20 == 0)
      peer.hears(persisted{});
    REQUIRE(peer.core().is_leader());
  }
  CHECK(peer.state().disk.durable_last() == log_index{1});
  CHECK(leads_for(2) == 5s);
}

TEST_CASE_FIXTURE(led_group, "An idle leader allows a compaction ten timeouts, until the others prove quicker") {
  const snapshot_mark mark{at(1, 1), 0, 10};
  peer.hears(snapshot_written{{}, mark, {}});
  peer.hears(raft_event::compact{log_index{1}, log_index{1}});
  REQUIRE(peer.pending_writes() == 1);
  SUBCASE("no command comes") {
    CHECK(leads_for(1) == 5s);
  }
  SUBCASE("the followers commit a command at once") {
    REQUIRE(peer.proposes("never durable").first);
    replies(3, 2);
    CHECK(leads_for(2) == 500ms);
  }
}

TEST_CASE_FIXTURE(led_group, "A transfer waits for slow commits, up to a bound") {
  const auto pass = [&](duration span, std::uint64_t match) {
    for (const auto end = peer.now() + span; peer.now() < end; peer.wait(100ms)) {
      replies(2, match);
      replies(3, match);
    }
  };
  REQUIRE(peer.proposes("x").first);
  peer.disk_catches_up();
  REQUIRE(peer.hears(hand_over{nobody}).why_not.empty());
  pass(2400ms, 1);
  SUBCASE("the successor gets as long again for its vote") {
    pass(3300ms, 2);
    CHECK(peer.says<timeout_now>().about.to == peer_id{2});
    pass(200ms, 2);
    CHECK(peer.says<timeout_now>().about.to == peer_id{3});
    pass(4200ms, 2);
  }
  SUBCASE("the commit never comes") {
    pass(8500ms, 1);
  }
  CHECK(peer.core().is_handing_over());
  peer.wait(100ms);
  CHECK(peer.core().is_leader());
  CHECK_FALSE(peer.core().is_handing_over());
}

TEST_CASE("The wait for a successor grows with slow syncs and commits, and not with a hang") {
  handover_wait wait{500ms};
  const instant began{1h};
  peer_state state;
  state.is_leader = true;
  state.term = term_number{4};
  state.recent_sync = 1ms;
  wait.note(state, began);
  CHECK(wait.extra() == 8ms);
  const auto extra_after = [&](duration span) {
    wait.note(state, began + span);
    return wait.extra();
  };
  SUBCASE("its own syncs are slow") {
    state.sync_pending_for = 1200ms;
    CHECK(extra_after(1s) == 9600ms);
    state.recent_sync = 2s;
    CHECK(extra_after(2s) == 10s);
    state.is_leader = false;
    CHECK(extra_after(6s) == 10s);
    CHECK(extra_after(7s) == 0s);
    state.term = term_number{5};
    CHECK(extra_after(7s) == 10s);
  }
  SUBCASE("a commit is slow, and then hangs") {
    state.last = log_index{1};
    CHECK(extra_after(1s) == 8s);
    CHECK(extra_after(5s) == 0s);
  }
  SUBCASE("commits are quick, and one is always open") {
    for (int step = 1; step <= 3; ++step) {
      state.commit = state.commit.next();
      state.last = state.commit.next();
      CHECK(extra_after(step * 1s) == 8ms);
    }
  }
}

TEST_CASE("A leader that nobody could replace ignores its disk's stalls") {
  for (const std::uint64_t size : {1, 2}) {
    led_group group{size};
    REQUIRE(group.peer.proposes("never durable").first);
    CHECK(group.leads_for(1) == 1min);
  }
}

TEST_CASE("The election timer waits for the peer's own vote, and then for the others' disks") {
  lone_peer peer;
  SUBCASE("of a candidate") {
    stands(peer);
  }
  SUBCASE("of a voter") {
    peer.hears(asks_for_vote(2, 1));
  }
  for (int i = 0; i < 12; ++i)
    peer.wait(100ms);
  peer.disk_catches_up();
  const auto waited = until_pre_vote(peer);
  CHECK(waited >= 500ms + 1200ms);
  CHECK(waited <= 1s + 5 * 1200ms);
}

TEST_CASE("A quick vote leaves the election timer alone, and a hang adds a bounded wait") {
  for (const auto& [took, most] : {std::pair<duration, duration>{250ms, 750ms}, {1h, 11s}}) {
    lone_peer peer;
    stands(peer);
    peer.wait(took);
    peer.disk_catches_up();
    const auto late_by = until_pre_vote(peer) - most;
    CHECK(late_by <= 0ms);
  }
}

TEST_CASE("A vote counts during the pre-votes that follow its election") {
  lone_peer peer;
  stands(peer);
  peer.disk_catches_up();
  auto late = grant(peer.requests_for_votes().front());
  peer.waits_in_vain_for_a_leader();
  peer.waits_in_vain_for_a_leader();
  REQUIRE(peer.core().candidacy()->is_pre_vote());
  bool wins = false;
  SUBCASE("it wins") {
    wins = true;
  }
  SUBCASE("not if it is a pre-vote") {
    late.pre_vote = true;
  }
  SUBCASE("not in a later election") {
    stands(peer);
    peer.disk_catches_up();
    peer.waits_in_vain_for_a_leader();
  }
  SUBCASE("not after the peer has led that term") {
    peer.hears(late);
    REQUIRE(peer.core().is_leader());
    peer.disk_catches_up();
    peer.waits_in_vain_for_a_leader();
    peer.waits_in_vain_for_a_leader();
    REQUIRE(peer.core().is_candidate());
  }
  peer.hears(late);
  CHECK(peer.core().is_leader() == wins);
}

TEST_CASE("Candidates that get a slow voter's answers at one instant stand at different times") {
  std::set<duration> waits;
  for (const std::uint64_t id : {2, 3}) {
    peer_options options;
    options.seed = id;
    lone_peer peer{id, 3, {}, options};
    stands(peer);
    peer.disk_catches_up();
    auto refusal = grant(peer.requests_for_votes().front());
    refusal.granted = false;
    for (int i = 0; i < 3; ++i)
      peer.waits_in_vain_for_a_leader();
    const auto pre_vote = grant(peer.requests_for_votes().back());
    peer.hears(refusal);
    const auto due = peer.state().timer.deadline();
    peer.hears(refusal); // The voter answers each repeated request.
    peer.hears(pre_vote);
    CHECK(peer.term() == 1);
    CHECK(peer.state().timer.deadline() == due);
    CHECK(due - peer.now() <= 3s);
    waits.insert(due - peer.now());
    peer.wait(due - peer.now() - 1us);
    CHECK(peer.requests_for_votes().empty());
    peer.wait(1us);
    peer.hears(grant(peer.requests_for_votes().at(0)));
    CHECK(peer.term() == 2);
  }
  CHECK(waits.size() == 2);
}

TEST_CASE("A pre-vote that is late for another reason, or follows a quick refusal, starts the election at once") {
  lone_peer peer;
  stands(peer);
  peer.disk_catches_up();
  auto refusal = grant(peer.requests_for_votes().front());
  refusal.granted = false;
  SUBCASE("the voters were down") {
    for (int i = 0; i < 3; ++i)
      peer.waits_in_vain_for_a_leader();
  }
  SUBCASE("the candidate retries early after a split vote") {
    peer.hears(asks_for_vote(3, 1));
    peer.wait(50ms);
    REQUIRE(peer.core().candidacy()->is_pre_vote());
    peer.hears(refusal);
  }
  peer.hears(grant(peer.requests_for_votes().back()));
  CHECK(peer.term() == 2);
}

// -- appliers --------------------------------------------------------------------------------------------------------

TEST_CASE("A backlog's age is that of its oldest entry") {
  apply_backlog backlog;
  const instant began{1h};
  for (std::uint64_t i = 1; i <= 100'000; ++i)
    backlog.note_commit(log_index{i}, began + i * 1ms);
  const auto now = began + 100s;
  CHECK(backlog.waited(now) == 100s - 1ms);
  backlog.note_applied(log_index{50'000});
  CHECK(backlog.waited(now) >= 50s - 1ms);
  CHECK(backlog.waited(now) <= 54s);
  backlog.note_applied(log_index{100'000});
  backlog.note_commit(log_index{100'000}, now);
  CHECK(backlog.waited(now + 1s) == 0s);
}

TEST_CASE("A follower reports what it has applied, and `encode` keeps that and the times") {
  lone_peer peer;
  peer.hears(sends_entries(2, 1, at(0, 0), {batch(1, 1, {"a", "b"})}, 2));
  peer.disk_catches_up();
  CHECK(peer.says<append_reply>().applied == log_index{});
  peer.core().set_applied(log_index{1}, std::nullopt);
  peer.hears(sends_entries(2, 1, at(1, 2), {}, 2));
  auto reply = peer.says<append_reply>();
  CHECK(reply.applied == log_index{1});
  const auto decoded = [](const encoded_message& sent) {
    return std::get<append_reply>(decode(sent.type, sent.group, sent.head, {}).value());
  };
  for (const auto& times : {follower_times{}, follower_times{7, 9}, follower_times{7, 9, 20ms}}) {
    reply.times = times;
    for (const auto applied : {std::optional{log_index{1}}, std::optional<log_index>{}}) {
      reply.applied = applied;
      CHECK(decoded(encode(reply)).applied == applied);
      CHECK(decoded(encode(reply)).times == times);
    }
  }
}

TEST_CASE("A follower of group 0 defers its election only for a backlog that is older than a timeout") {
  for (const bool is_old : {false, true}) {
    CAPTURE(is_old);
    lone_peer peer;
    peer.hears(sends_entries(2, 1, at(0, 0), {batch(1, 1, {"slow"})}, 1));
    peer.disk_catches_up();
    peer.wait(400ms);
    peer.hears(sends_entries(2, 1, at(1, 1), {}, 1));
    peer.wait(is_old ? 200ms : 0ms);
    peer.hears(raft_event::time_out{});
    peer.wait(0ms);
    CHECK(until_pre_vote(peer) == (is_old ? 1s : 0s));
  }
}

TEST_CASE_FIXTURE(led_group, "An unnamed transfer prefers the highest applied index") {
  REQUIRE(peer.proposes("x").first);
  replies(2, 2, 1);
  replies(3, 2, 2);
  REQUIRE(peer.hears(hand_over{nobody}).why_not.empty());
  CHECK(peer.says<timeout_now>().about.to == peer_id{3});
}

TEST_CASE_FIXTURE(led_group, "An unnamed transfer does not go to a lagging follower that merely replies first") {
  REQUIRE(peer.proposes("x").first);
  peer.disk_catches_up();
  for (int i = 0; i < 10; ++i) {
    replies(2, 2, 1);
    replies(3, 2, 2);
    peer.wait(100ms);
  }
  REQUIRE(peer.proposes("y").first);
  peer.disk_catches_up();
  REQUIRE(peer.hears(hand_over{nobody}).why_not.empty());
  replies(2, 3, 1);
  CHECK(peer.is_silent());
  SUBCASE("the other one catches up") {
    replies(3, 3, 2);
    CHECK(peer.says<timeout_now>().about.to == peer_id{3});
  }
  SUBCASE("the operator names it") {
    peer.hears(hand_over{peer_id{2}});
    CHECK(peer.says<timeout_now>().about.to == peer_id{2});
  }
}

TEST_CASE_FIXTURE(led_group, "A transfer to a follower whose applier hangs is refused") {
  REQUIRE(peer.proposes("x").first);
  peer.disk_catches_up();
  replies(3, 2, 2);
  peer.core().set_applied(log_index{2}, std::nullopt);
  for (int i = 0; i < 70; ++i) {
    replies(2, 2, 1);
    replies(3, 2, 2);
    peer.wait(100ms);
  }
  CHECK(peer.hears(hand_over{peer_id{2}}).why_not.ends_with("its state machine hangs, or is far behind"));
  CHECK(peer.hears(hand_over{peer_id{3}}).why_not.empty());
}

/// Each member stores all entries. It applies the committed ones, unless it is `hung`.
struct applying_group : led_group {
  std::set<std::uint64_t> hung;
  std::map<std::uint64_t, std::uint64_t> applied;

  applying_group() {
    for (const std::uint64_t id : {2, 3}) {
      append_reply reply;
      reply.about = {{}, peer_id{id}, peer_id{1}, peer.state().term()};
      reply.incarnation = 1;
      REQUIRE(peer.admits(reply));
    }
  }

  void runs_for(duration span) {
    for (const auto until = peer.now() + span; peer.now() < until; peer.wait(50ms)) {
      peer.flushes();
      peer.disk_catches_up();
      for (const std::uint64_t id : {2, 3}) {
        if (!hung.contains(id))
          applied[id] = peer.commit();
        replies(id, peer.last(), applied[id]);
      }
      if (!hung.contains(1))
        peer.core().set_applied(log_index{peer.commit()}, std::nullopt);
    }
  }

  /// Such a follower reports index 0, as one does that has restarted.
  void hangs_while_idle(std::uint64_t id) {
    hung.insert(id);
    applied[id] = 0;
  }

  /// Repeats the request, as a node does, for `span` at most. Returns the first answer that is not `later`.
  change_step requests(change_request::kind what, std::uint64_t id, duration span = 5s) {
    const change_request request{.what = what, .id = peer_id{id}, .begun_with = peer.term()};
    for (const auto until = peer.now() + span;; runs_for(50ms))
      if (auto step = peer.hears(request).change.value(); step.what != change_step::kind::later || peer.now() >= until)
        return step;
  }

  [[nodiscard]] bool has_asked_to_lead(std::uint64_t id) const {
    return std::ranges::any_of(peer.said_now(), [&](const peer_message& each) {
      return std::holds_alternative<timeout_now>(each) && about(each).to == peer_id{id};
    });
  }
};

TEST_CASE("A follower whose applier hangs reports that it has applied nothing") {
  lone_peer peer;
  peer.hears(sends_entries(2, 1, at(0, 0), {batch(1, 1, {"a"})}, 1));
  peer.disk_catches_up();
  peer.core().set_applied(log_index{1}, std::nullopt);
  for (const bool is_hung : {true, false}) {
    peer.forgets_what_it_said();
    peer.core().set_applier_hung(is_hung);
    peer.hears(sends_entries(2, 1, at(1, 1), {}, 1));
    CHECK(peer.says<append_reply>().applied == log_index{is_hung ? 0U : 1U});
  }
}

TEST_CASE("What the leader has applied is overdue for a member that is new, or whose index falls") {
  const instant began{1h};
  member_lag lag{{}, began};
  CHECK(lag.at(began) == member_lag::endless);
  lag.note_reply(log_index{890}, log_index{900}, began);
  CHECK(lag.at(began) == member_lag::endless);
  lag.note_reply(log_index{900}, log_index{950}, began);
  CHECK(lag.at(began) == 0s);
  lag.note_reply(log_index{0}, log_index{960}, began + 1min);
  lag.note_reply(log_index{959}, log_index{990}, began + 62s);
  CHECK(lag.at(began + 62s) == member_lag::endless);
  CHECK(lag.is_newly_overdue(began + 64s, 5s));
  CHECK_FALSE(lag.is_newly_overdue(began + 65s, 5s));
  lag.note_reply(log_index{960}, log_index{990}, began + 66s);
  CHECK(lag.at(began + 66s) == 0s);
}

TEST_CASE_FIXTURE(applying_group, "A transfer waits for the one under way, and then judges its own successor") {
  runs_for(100ms);
  REQUIRE(requests(change_request::kind::transfer, 2).what == change_step::kind::done);
  runs_for(200ms);
  REQUIRE(has_asked_to_lead(2)); // It never stands.
  hangs_while_idle(3);
  const auto step = requests(change_request::kind::transfer, 3, 10s);
  CHECK(step.what == change_step::kind::refused);
  CHECK(step.why.ends_with("its state machine hangs, or is far behind"));
  CHECK_FALSE(has_asked_to_lead(3));
}

TEST_CASE_FIXTURE(applying_group, "A transfer waits for a successor that replays its log, and the leader serves on") {
  runs_for(100ms);
  hangs_while_idle(2);
  runs_for(100ms);
  CHECK(requests(change_request::kind::transfer, 2, 3s).what == change_step::kind::later);
  CHECK(peer.proposes("x").first);
  hung = {};
  CHECK(requests(change_request::kind::transfer, 2).what == change_step::kind::done);
}

TEST_CASE_FIXTURE(applying_group, "No transfer goes to a follower whose link has just closed") {
  runs_for(100ms);
  peer.hears(link_sighting{peer_id{2}, link_sight::inward_closed});
  CHECK(requests(change_request::kind::transfer, 2, 0s).what == change_step::kind::later);
  CHECK(requests(change_request::kind::transfer, 0, 0s).what == change_step::kind::done);
  CHECK(has_asked_to_lead(3));
}

TEST_CASE_FIXTURE(applying_group, "Members that are equally far behind keep no transfer and no removal waiting") {
  runs_for(100ms);
  hung = {1, 2, 3};
  REQUIRE(peer.proposes("takes long").first);
  runs_for(20s);
  const auto last = peer.last();
  SUBCASE("a transfer") {
    CHECK(requests(change_request::kind::transfer, 2, 0s).what == change_step::kind::done);
    CHECK(peer.last() == last);
  }
  SUBCASE("a removal") {
    CHECK(requests(change_request::kind::remove, 3, 0s).what == change_step::kind::next);
  }
}

TEST_CASE_FIXTURE(applying_group, "A removal waits while only the leaving voter can serve") {
  runs_for(100ms);
  hangs_while_idle(2);
  hangs_while_idle(3);
  runs_for(100ms);
  CHECK(requests(change_request::kind::remove, 1).why.starts_with("no voter but node 1 could serve now"));
  SUBCASE("another one wakes") {
    hung = {2};
  }
  SUBCASE("the leaving one hangs, too") {
    peer.core().set_applier_hung(true);
  }
  CHECK(requests(change_request::kind::remove, 1).what == change_step::kind::next);
}

TEST_CASE_FIXTURE(applying_group, "A wait for members asks only for its own index") {
  REQUIRE(peer.proposes("x").first);
  runs_for(100ms);
  for (int i = 0; i < 30; ++i) {
    REQUIRE(peer.proposes("y").first);
    peer.disk_catches_up();
    peer.wait(100ms);
    replies(2, peer.last());
    replies(3, 2); // Its disk is slow.
  }
  const auto waits_for = [this](std::uint64_t index) {
    return peer.hears(change_request{.what = change_request::kind::catch_up, .index = log_index{index}}).change.value();
  };
  CHECK(waits_for(2).what == change_step::kind::done);
  CHECK(waits_for(3).why == "node 3 lacks recent entries: it has 2 of 32 entries");
}

TEST_CASE_FIXTURE(applying_group, "A leader with a full disk waits for a successor that does not lag") {
  runs_for(100ms);
  hung = {2};
  SUBCASE("there is one") {}
  SUBCASE("there is none") {
    hung = {2, 3};
  }
  REQUIRE(peer.proposes("x").first);
  runs_for(1s);
  REQUIRE(peer.proposes("y").first);
  peer.disk_catches_up();
  replies(2, peer.last(), applied[2]);
  peer.hears(disk_room{true});
  REQUIRE(has_asked_to_lead(2) == hung.contains(3));
  if (hung.contains(3))
    return;
  replies(3, peer.last(), peer.last());
  peer.wait(100ms);
  CHECK(has_asked_to_lead(3));
}

// -- rollbacks -------------------------------------------------------------------------------------------------------

TEST_CASE_FIXTURE(led_group, "A follower that was rolled back counts for nothing") {
  is_rolled_back(2);
  CHECK(peer.last_output().facts.at(0).what.starts_with("event=follower_rolled_back follower=2 acknowledged=1"));
  CHECK(peer.follower(2).match == log_index{});

  REQUIRE(peer.proposes("x").first);
  peer.disk_catches_up();
  replies(2, 2);
  CHECK(peer.commit() == 1);

  REQUIRE_FALSE(peer.hears(raft_event::read{1, peer_id{2}, peer.state().term()}).refused);
  peer.flushes();
  peer.hears_of_follower(2, 2, 1);
  CHECK(peer.confirmed.empty());

  CHECK_FALSE(peer.hears(hand_over{peer_id{2}}).why_not.empty());
  CHECK(leads_for(2) == 1s);

  peer.core().set_applied(peer.state().commit, std::nullopt);
  peer.waits_in_vain_for_a_leader();
  const auto requests = peer.requests_for_votes();
  peer.hears(grant(requests.front()));
  CHECK(peer.term() == 1);
  peer.hears(grant(requests.back()));
  CHECK(peer.term() == 2);
}

TEST_CASE("A rollback ends the leader's lease") {
  peer_options options;
  options.times.read_lease = 100ms;
  led_group group{3, options};
  auto& peer = group.peer;
  peer.core().set_levels({2, {2, 2}});
  const auto reads_alone = [&](std::uint64_t ticket) {
    REQUIRE_FALSE(peer.begins_read(ticket));
    return !peer.hears(raft_event::flush{instant{1h}}).confirmed_reads.empty();
  };
  REQUIRE_FALSE(reads_alone(1));
  auto promise = group.report_of(2, 1);
  promise.read_round = 1;
  promise.times = follower_times{.stamp = 1, .lease = 100ms};
  peer.hears(promise);
  REQUIRE(reads_alone(2));
  group.is_rolled_back(2);
  CHECK_FALSE(reads_alone(3));
}

TEST_CASE("A follower that was rolled back is refilled once every other voter has answered a later request") {
  led_group group{5};
  auto& peer = group.peer;
  const auto earlier = group.report_of(5, 1);
  group.is_rolled_back(2);
  peer.wait(10ms);
  group.replies(3, 1);
  group.replies(4, 1);
  peer.hears(earlier);
  peer.hears_of_follower(5, 1); // A mere sign of life.
  CHECK(peer.follower(2).incarnation == 1);
  CHECK(peer.state().rolled_back.contains(peer_id{2}));
  group.replies(5, 1);
  CHECK(peer.follower(2).incarnation == 2);
  CHECK(peer.state().rolled_back.empty());
  group.replies(2, 1);
  CHECK(peer.follower(2).match == log_index{1});
}

TEST_CASE("Followers that were rolled back are refilled together, unless they are a quorum") {
  for (const std::uint64_t size : {3, 4}) {
    led_group group{size};
    group.is_rolled_back(2);
    group.is_rolled_back(3);
    group.peer.wait(10ms);
    for (std::uint64_t id = 2; id <= size; ++id)
      group.replies(id, 1);
    CHECK(group.peer.state().rolled_back.size() == (size == 3 ? 2 : 0));
  }
}

TEST_CASE_FIXTURE(led_group, "A follower that was rolled back is not refilled while members change") {
  append_reply reply;
  reply.about = {{}, peer_id{2}, peer_id{1}, peer.state().term()};
  reply.incarnation = 1;
  REQUIRE(peer.admits(reply));
  REQUIRE(peer.hears(change_request{change_request::kind::remove, peer_id{3}}).change.value().what
          == change_step::kind::next);
  is_rolled_back(2);
  CHECK_FALSE(peer.admits(reply));
  peer.wait(10ms);
  replies(3, 1);
  CHECK(peer.state().rolled_back.contains(peer_id{2}));
}

} // namespace troupe::test::slow_parts_test
