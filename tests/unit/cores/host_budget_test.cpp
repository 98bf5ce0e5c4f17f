// The bytes that the groups of a host hold together.
#include "actors/peer/host_state.hpp"
#include "tests/unit/cores/lone_peer.hpp"
#include "tests/unit/cores/progress_steps.hpp"

#include <array>
#include <deque>
#include <ranges>

namespace host_budget_test {

using namespace troupe;
using namespace troupe::test;

constexpr std::size_t mib = std::size_t{1} << 20;

/// The replicators of many groups, whose followers are all on one host. Each log has entries of one size.
class many_replicators {
public:
  many_replicators(std::size_t groups, std::size_t entry_bytes) : all_(groups), entry_(entry_bytes, 'x') {
    for (auto& each : all_) {
      each.share.join(budget, [this, &each] { turns_.push_back(&each); });
      each.core.use_budget(each.share);
      notify(each, {});
    }
    reply_to_all(/*is_disk_hung=*/false);
  }

  void append(std::size_t group) {
    auto& one = all_[group];
    one.last = one.last.next();
    notify(one, {batch(1, one.last.value(), {entry_})});
  }
  void append_to_all() {
    for (std::size_t group = 0; group < all_.size(); ++group)
      append(group);
  }

  /// A follower whose disk hangs replies only to heartbeats.
  void reply_to_all(bool is_disk_hung, std::size_t first_group = 0) {
    for (auto& each : all_ | std::views::drop(first_group))
      for (const auto& request : std::exchange(each.out.send, {}))
        is_disk_hung && !request.batches.empty() ? each.out.send.push_back(request) : reply(each, request);
  }

  void wait(duration span) {
    now_ += span;
    for (auto& each : all_) {
      notify(each, {});
      step(each, beat_due{});
    }
  }

  [[nodiscard]] std::size_t unanswered_bytes() const {
    std::size_t bytes = 0;
    for (const auto& each : all_)
      bytes += each.core.bytes_in_flight();
    return bytes;
  }
  [[nodiscard]] bool has_all(std::size_t group) const { return all_[group].core.match() == all_[group].last; }

  std::shared_ptr<host_budget> budget = host_state{{}, {}}.in_flight_to(peer_id{2});

private:
  struct replicator {
    budget_share share;
    progress core{{{}, peer_id{1}, peer_id{2}, term_number{1}}, 1, {}, {}};
    progress_output out;
    log_index last;
  };

  void notify(replicator& one, std::vector<entry_batch> appended) {
    step(one, leader_news{now_ + 1s, {}, one.last, 0, std::move(appended)});
  }

  void reply(replicator& one, const append_entries& request) {
    append_reply reply;
    reply.number = request.number;
    reply.success = true;
    reply.match = request.batches.empty() ? one.core.match() : request.batches.back().last();
    step(one, reply);
  }

  void step(replicator& one, const auto& event) {
    add_step(one.core, event, now_, one.out);
    if (const auto fetch = std::exchange(one.out.fetch, std::nullopt)) {
      const auto first = fetch->from.value();
      step(one, entries_fetched{at(first > 1 ? 1 : 0, first - 1), {batch(1, first, {entry_})}});
    }
    while (!turns_.empty()) {
      auto& next = *turns_.front();
      turns_.pop_front();
      step(next, budget_turn{});
    }
  }

  std::deque<replicator> all_;
  std::deque<replicator*> turns_;
  std::string entry_;
  instant now_{1000s};
};

TEST_CASE("A host with a hung disk gets a bounded amount from all groups, and the rest once its disk works") {
  std::size_t entry_bytes = 250'000;
  SUBCASE("usual entries") {}
  SUBCASE("entries above the size of a request") {
    entry_bytes = 2 * mib;
  }
  many_replicators groups{40, entry_bytes};
  for (int round = 0; round < 6; ++round) {
    groups.append_to_all();
    groups.wait(200ms);
    groups.reply_to_all(/*is_disk_hung=*/true);
  }
  CHECK(groups.unanswered_bytes() > 16 * mib);
  CHECK(groups.budget->used_bytes() <= 32 * mib);
  for (int round = 0; round < 240 && groups.budget->used_bytes() > 0; ++round)
    groups.reply_to_all(/*is_disk_hung=*/false);
  for (std::size_t group = 0; group < 40; ++group)
    CHECK(groups.has_all(group));
}

TEST_CASE("A single group of a host keeps its whole window") {
  many_replicators one{1, 250'000};
  for (int round = 0; round < 100; ++round)
    one.append(0);
  CHECK(one.unanswered_bytes() >= bounds{}.in_flight_bytes);
}

TEST_CASE("Replicas that do not run take the room of a host's other groups only for an election timeout") {
  many_replicators groups{40, mib};
  groups.append_to_all();
  groups.reply_to_all(/*is_disk_hung=*/false, 39);
  CHECK_FALSE(groups.has_all(39));
  for (int beat = 0; beat < 7; ++beat) {
    groups.wait(100ms);
    groups.reply_to_all(/*is_disk_hung=*/false, 39);
  }
  CHECK(groups.has_all(39));
  CHECK(groups.budget->used_bytes() == 0);
}

TEST_CASE("A full budget keeps a few bytes for each group, and a half full one takes an entry of any size") {
  const auto budget = std::make_shared<host_budget>(512 * mib);
  std::array<budget_share, 3> groups;
  for (auto& each : groups)
    each.join(budget);
  groups[0].set(256 * mib);
  CHECK(groups[1].has_room(1024 * mib));
  groups[1].set(256 * mib);
  CHECK(groups[2].has_room(64 << 10));
  CHECK_FALSE(groups[2].has_room(mib));
  CHECK_FALSE(groups[0].has_room(1));
  groups[1].leave();
  CHECK(groups[2].has_room(mib));
}

TEST_CASE("Without room at its host, a group takes no entries, and still replies to heartbeats") {
  const auto host = std::make_shared<host_state>(bounds{}, gather_limits{});
  const std::string large(mib, 'x');
  budget_share flood;
  SUBCASE("a follower") {
    flood.join(host->unwritten);
    flood.set(512 * mib);
    for (const auto group : {group_id{}, group_id{1}}) {
      lone_peer peer{1, 3, remembers({}, 1), {}, group};
      peer.core().join_host(host);
      peer.hears(sends_entries(2, 1, {}));
      CHECK(peer.says<append_reply>().success);
      peer.hears(sends_entries(2, 1, {}, {batch(1, 1, {large})}));
      CHECK(peer.last() == (group == group_id{} ? 1 : 0)); // The catalog always has room.
      peer.core().leave_host();
    }
  }
  SUBCASE("a leader") {
    for (const auto& budget : {host->uncommitted, host->unwritten}) {
      flood.join(budget);
      flood.set(512 * mib);
      lone_peer peer{1, 3, {}, {}, group_id{1}};
      peer.core().join_host(host);
      peer.becomes_leader();
      CHECK(peer.proposes(large).why == refusal::busy);
      CHECK(peer.proposes("small").first);
      flood.leave();
      CHECK(peer.proposes(large).first);
      CHECK(budget->used_bytes() > mib);
      peer.core().leave_host();
      CHECK(budget->used_bytes() == 0);
    }
  }
}

TEST_CASE("A stopped peer gives back what it holds of its host's budgets") {
  const auto host = std::make_shared<host_state>(bounds{}, gather_limits{});
  lone_peer peer{1, 3, {}, {}, group_id{1}};
  peer.core().join_host(host);
  peer.becomes_leader();
  REQUIRE(peer.proposes(std::string(mib, 'x')).first);
  static_cast<void>(peer.core().step(raft_event::stop{}, peer.now()));
  CHECK(host->uncommitted->used_bytes() + host->unwritten->used_bytes() == 0);
  peer.core().leave_host();
}

TEST_CASE("Low limits for each group do not make a host refuse what its groups may hold") {
  const host_state host{{.uncommitted_bytes = mib}, {.unanswered_bytes = mib}};
  for (const auto& budget : {host.unanswered, host.uncommitted, host.unwritten}) {
    std::array<budget_share, 100> groups;
    for (auto& each : groups) {
      each.join(budget);
      CHECK(each.has_room(mib));
      each.set(mib);
    }
    for (auto& each : groups)
      each.leave();
  }
}

} // namespace host_budget_test
