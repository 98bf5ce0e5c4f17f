// Committed entries reach the applier once and in order, from memory or from the disk.
#include "actors/peer/policies/apply_feed.hpp"
#include "tests/unit/peer/leader_parts.hpp"

using namespace troupe;
using namespace troupe::test;

TEST_CASE("The applier gets no more entries until it has reported its backlog") {
  peer_options options;
  options.limits.apply_backlog_bytes = 1000;
  leader_parts peer{options, 6, 600'000};
  peer.context.machine = std::make_shared<empty_machine>();
  client_requests requests{peer.context};
  node_session session{peer.context, requests, {}};
  apply_feed feed{peer.context, requests, session};
  feed.feed();
  int turns = 0;
  for (applied report; report.up_to.value() < peer.leader.commit(); ++turns) {
    feed.feed();
    report.bytes = 0;
    const auto given = std::get<apply_entries>(peer.only<applier_request>());
    for (const auto& each : given.batches) {
      CHECK(each.first() == std::exchange(report.up_to, each.last()).next());
      report.bytes += each.size_bytes();
    }
    feed.handle(report);
  }
  CHECK(turns >= 3);
  CHECK(feed.applied_index() == log_index{7});
}

SCENARIO("what commits while a service works becomes one portion") {
  leader_parts peer{{}, 1, 10};
  client_requests requests{peer.context};
  node_session session{peer.context, requests, {}};
  apply_feed feed{peer.context, requests, session};
  const auto commit_one = [&](duration later, std::size_t bytes) {
    peer.leader.wait(later);
    peer.context.now = peer.leader.now();
    peer.leader.proposes(std::string(bytes, 'x'));
    peer.leader.disk_catches_up();
    peer.leader.hears_of_follower(2, peer.leader.last());
    feed.feed();
  };
  const auto next_portion_ends_at = [&] {
    peer.leader.core().set_applied(feed.fed_index(), {});
    feed.handle(applied{{}, feed.fed_index()});
    return std::get<apply_entries>(peer.only<applier_request>()).batches.back().last().value();
  };
  CHECK(next_portion_ends_at() == 2);
  WHEN("the commands are small") {
    for (int i = 0; i < 8; ++i)
      commit_one(std::chrono::milliseconds{1}, 10);
    CHECK(peer.actions() == 0);
    CHECK(next_portion_ends_at() == 10);
  }
  WHEN("they exceed the bound on its mailbox") {
    for (int i = 0; i < 8; ++i)
      commit_one({}, 300'000);
    CHECK(next_portion_ends_at() == 5);
  }
  WHEN("they commit over a long time, so that one portion would hide the service's progress") {
    for (int i = 0; i < 8; ++i)
      commit_one(std::chrono::milliseconds{200}, 10);
    CHECK(next_portion_ends_at() == 6);
    CHECK(next_portion_ends_at() == 9);
  }
  WHEN("a barrier waits among them") {
    for (int i = 0; i < 40; ++i)
      commit_one(std::chrono::milliseconds{100}, 10);
    peer.context.emit(answer_queries{log_index{12}, {}, {}});
    feed.note_reads();
    peer.context.out.actions.clear();
    CHECK(next_portion_ends_at() == 12);
    CHECK(next_portion_ends_at() > 24);
  }
  WHEN("they never end, and each portion waits 2.5 s in a busy mailbox") {
    for (int portion = 0; portion < 20; ++portion) {
      for (int i = 0; i < 25; ++i)
        commit_one(std::chrono::milliseconds{100}, 10);
      const auto end = next_portion_ends_at();
      CHECK(peer.leader.commit() - end <= 30);
    }
  }
}

SCENARIO("entries that have left memory are read back for a replicator") {
  peer_options options;
  options.limits.log_window_bytes = 1;
  leader_parts peer{options, 4, 100};
  peer.leader.core().trim_log();
  client_requests requests{peer.context};
  node_session session{peer.context, requests, {}};
  apply_feed feed{peer.context, requests, session};
  feed.handle(fetch_entries{peer_id{3}, term_number{1}, 1, log_index{2}, 1000});
  const log_read read{{}, peer.only<read_log>().ticket, {batch(1, 2, {"x"})}};
  WHEN("they come") {
    feed.handle(read);
    CHECK(std::get<entries_fetched>(peer.only<to_replicator>().message).previous == at(1, 1));
  }
  WHEN("the replicator was replaced meanwhile") {
    peer.leader.hears(raft_event::restart_replicator{peer_id{3}});
    feed.handle(read);
    CHECK(peer.actions() == 0);
  }
  WHEN("the log was compacted meanwhile") {
    peer.leader.hears(snapshot_written{{}, {at(1, 4), 0, 10}, {}});
    peer.leader.hears(raft_event::compact{log_index{4}, log_index{4}});
    feed.handle(read);
    CHECK(std::get<entries_fetched>(peer.only<to_replicator>().message).batches.empty());
  }
}

SCENARIO("entries leave memory once nobody needs them") {
  leader_parts peer{{}, 10, 300'000};
  auto& leader = peer.leader;
  const auto kept_behind = [&](std::uint64_t applied) {
    leader.core().trim_unneeded_log(log_index{applied});
    return leader.state().log.window_bytes() / 300'000;
  };
  leader.hears_of_follower(3, 5);
  CHECK(kept_behind(3) == 8);
  CHECK(kept_behind(11) == 6);
  WHEN("the slow follower catches up") {
    leader.hears_of_follower(3, 11);
    CHECK(kept_behind(11) == 3);
  }
  WHEN("the slow follower falls silent") {
    for (int beat = 0; beat < 12; ++beat) {
      leader.hears_of_follower(2, 11);
      leader.wait(std::chrono::milliseconds{100});
    }
    REQUIRE(leader.core().is_leader());
    CHECK(kept_behind(11) == 3);
  }
  WHEN("the followers are ahead of the leader's disk") {
    for (int i = 0; i < 5; ++i)
      leader.proposes(std::string(300'000, 'x'));
    leader.hears_of_follower(2, 16);
    leader.hears_of_follower(3, 16);
    CHECK(kept_behind(16) == 5);
  }
}
