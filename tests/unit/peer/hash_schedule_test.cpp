// When a leader makes the replicas hash their state, and what that costs.
#include "actors/applier/applier_core.hpp"
#include "actors/peer/peer_core.hpp"
#include "tests/unit/peer/leader_parts.hpp"

namespace troupe::hash_schedule_test {

namespace {

using namespace std::chrono_literals;

/// Each command takes 3 ms, and each hash 40 ms.
struct timed_machine final : test::empty_machine {
  explicit timed_machine(instant& clock) : now{clock} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    now += 3ms;
    return empty_machine::apply(commands, answers);
  }
  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override {
    now += 40ms;
    return 1;
  }

  instant& now;
};

/// The only voter of its group. The test plays its disk, its timer, and an applier whose hashes take 40 ms.
struct hashing_leader {
  explicit hashing_leader(const peer_options& options) : peer{parts_with(options), now} {
    step(raft_event::begin{});
    while (hashes == 0)
      wait(10ms);
  }

  static peer_core_parts parts_with(const peer_options& options) {
    peer_core_parts parts{peer_id{1}, {}, {}, options, {}};
    parts.members.known = membership::of(configuration::of({peer_id{1}}));
    parts.is_state_hashed = true;
    return parts;
  }

  void step(auto event) {
    for (const auto& each : peer.step(event, now).actions)
      if (const auto* timer = std::get_if<set_timer>(&each))
        timers.emplace(now + timer->after, timer->epoch);
      else if (const auto* write = std::get_if<persist>(&each))
        step(persisted{{}, write->id});
      else if (std::holds_alternative<raft_event::flush>(each))
        step(raft_event::flush{});
      else if (const auto* entries = std::get_if<apply_entries>(std::get_if<applier_request>(&each)))
        apply(entries->batches);
  }

  void apply(const std::vector<entry_batch>& batches) {
    applied report{{}, batches.back().last()};
    for (const auto& each : batches)
      if ((*each.begin()).kind == entry_kind::state_hash) {
        ++hashes;
        report.hashing_took += 40ms;
      }
    step(report);
  }

  void wait(duration span) {
    const auto end = now + span;
    while (!timers.empty() && timers.begin()->first <= end) {
      const auto timer = timers.extract(timers.begin());
      now = timer.key();
      step(deadline_due{timer.mapped()});
    }
    now = end;
  }

  void submit(std::uint64_t count) {
    entry_block_builder block;
    while (block.count() < count)
      block.add(entry_kind::command, {});
    step(client_batch{{nullptr, ++batches}, operation::command, block.take()});
  }

  instant now{1s};
  peer_core peer;
  std::multimap<instant, std::uint64_t> timers;
  std::uint64_t batches = 0;
  int hashes = 0;
};

} // namespace

TEST_CASE("A due checksum waits for its fiftieth of the time, comes without a command, and is the last write") {
  hashing_leader leader{{}};
  for (int i = 0; i < 5; ++i)
    leader.submit(10'000);
  leader.wait(1940ms);
  CHECK(leader.hashes == 1);
  leader.wait(200ms);
  CHECK(leader.hashes == 2);
  const auto last = leader.peer.describe(leader.now).last;
  leader.wait(20s);
  CHECK(leader.peer.describe(leader.now).last == last);
  leader.submit(10'000);
  CHECK(leader.hashes == 3);
}

TEST_CASE("Checksums go by the count of entries alone, if that count is set") {
  peer_options options;
  SUBCASE("another count") {
    options.state_hash_entries = 9'999;
  }
  SUBCASE("the usual count, as in the server") {
    options.state_hash_entries = 10'000;
  }
  hashing_leader leader{options};
  for (int i = 0; i < 5; ++i)
    leader.submit(10'000);
  CHECK(leader.hashes == 6);
}

TEST_CASE("A leader proposes no checksum before it knows how long its last one took") {
  hash_schedule hashes{{}, true};
  const term_number term{3};
  hashes.note_proposal(log_position{term, log_index{30'000}});
  hashes.handle(applied{{}, log_index{20'000}}, {});
  CHECK_FALSE(hashes.check_due(term, {}));
  CHECK(hashes.check_due(term.next(), {})); // That entry may be gone.
  hashes.note_proposal(std::nullopt);
  CHECK(hashes.is_postponed());
}

TEST_CASE("A new leader owes no time for the checksums that it has replayed") {
  hash_schedule hashes{{}, true};
  for (int i = 0; i < 100; ++i)
    hashes.handle(applied{.group = {}, .up_to = {}, .hashing_took = 40ms}, {});
  CHECK(hashes.check_due(term_number{2}, instant{2s}));
}

TEST_CASE("The applier reports the time of a checksum apart from that of the commands around it") {
  instant now{};
  applier_core core{peer_id{1}, {}, std::make_shared<timed_machine>(now), 10, highest_feature_level};
  entry_block_builder block;
  for (const auto kind : {entry_kind::command, entry_kind::state_hash, entry_kind::command})
    block.add(kind, {});
  auto out = core.step(apply_entries{{entry_batch::stamp(block.take(), term_number{1}, log_index{1}, 0)}, {}}, now);
  while (out.to_peer.empty()) {
    out = out.yields ? core.step(apply_due{}, now) : core.step(work_on{}, now);
    core.note_end(out, now);
  }
  const auto& report = std::get<applied>(out.to_peer.front());
  CHECK(report.took == 46ms);
  CHECK(report.hashing_took == 40ms);
}

} // namespace troupe::hash_schedule_test
