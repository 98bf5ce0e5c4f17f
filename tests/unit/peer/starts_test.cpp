// Consecutive starts share a block, and each gets the reply that it would get alone.
#include "actors/requests/client_requests.hpp"
#include "tests/unit/peer/leader_parts.hpp"

#include <random>
#include <set>

namespace troupe::starts_test {

namespace {

using namespace test;

/// Holds back a command that begins with `?`, and all later ones.
struct evaluating_machine final : empty_machine {
  [[nodiscard]] bool needs_evaluation(std::string_view content) const override { return content.starts_with('?'); }
};

struct starting_leader : leader_parts {
  explicit starting_leader(const peer_options& options = {}) : leader_parts{options, 0, 0} {
    context.machine = std::make_shared<evaluating_machine>();
  }

  start_reply start_gathered(const std::string& command) { return requests.handle(start{shared_bytes{command}}); }

  start_reply start_alone(const std::string& command) {
    const auto why = requests.propose(single_entry(entry_kind::command, command));
    return {why ? log_index{} : requests.last_accepted(), leader.state().term(), !why, why};
  }

  /// Returns the batches behind the term's first entry.
  [[nodiscard]] std::vector<entry_batch> batches() const {
    const auto& log = leader.state().log;
    return leader.last() > 1 ? log.entries(log_index{2}, log.last_index(), ~std::size_t{}) : std::vector<entry_batch>{};
  }

  [[nodiscard]] std::vector<std::uint32_t> counts() const {
    std::vector<std::uint32_t> all;
    for (const auto& each : batches())
      all.push_back(each.count());
    return all;
  }

  [[nodiscard]] std::vector<std::string> commands() const {
    std::vector<std::string> all;
    for (const auto& batch : batches())
      for (const auto each : batch)
        all.emplace_back(each.content);
    return all;
  }

  void commit() {
    leader.flushes();
    leader.disk_catches_up();
    leader.hears_of_follower(2, leader.last());
  }

  /// Handles one of the events that may come between starts. The last two are rare, because they last.
  void interrupt(std::uint64_t percent) {
    if (percent < 25)
      commit();
    else if (percent < 45)
      requests.note_applied(leader.state().commit);
    else if (percent < 65)
      static_cast<void>(requests.propose(single_entry(entry_kind::command, "submitted")));
    else if (percent < 80)
      leader.hears(disk_room{percent < 68});
    else if (percent < 97)
      context.has_too_many_effects = percent < 83;
    else if (percent < 99)
      leader.hears(hand_over{peer_id{2}, handover_reason::stopping});
    else
      leader.hears(sends_entries(2, leader.term() + 1, {}));
  }

  client_requests requests{context};
};

} // namespace

TEST_CASE("Consecutive starts share blocks of at most 16 KiB, and a larger command goes alone") {
  starting_leader peer;
  const auto half = (std::size_t{8} << 10) - entry_overhead_bytes;
  std::uint64_t index = 1;
  for (const auto size : {half, half, std::size_t{0}, half, 3 * half, std::size_t{1}, std::size_t{1}, std::size_t{1}})
    CHECK(peer.start_gathered(std::string(size, 'x')).index == log_index{++index});
  peer.leader.flushes();
  CHECK(peer.counts() == std::vector<std::uint32_t>{2, 2, 1, 3});
}

TEST_CASE("Gathered starts ask for a flush, and enter the log before any other event is handled") {
  starting_leader peer;
  peer.commit();
  REQUIRE(peer.start_gathered("a").is_leader);
  CHECK(peer.leader.core().leadership()->wants_flush());
  SUBCASE("another proposal") {
    CHECK(peer.start_alone("b").index == log_index{3});
    CHECK(peer.commands() == std::vector<std::string>{"a", "b"});
  }
  SUBCASE("a higher term") {
    peer.leader.hears(sends_entries(2, peer.leader.term() + 1, {}));
    CHECK(peer.commands() == std::vector<std::string>{"a"});
  }
}

TEST_CASE("Each gathered start gets the index or refusal that it would get alone, at every limit") {
  std::set<std::optional<refusal>> seen;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random{seed};
    const std::size_t longest = seed % 5 == 0 ? 20'000 : 40;
    peer_options options;
    options.limits.proposal_bytes = longest - random() % 8;
    options.limits.uncommitted_bytes = 1 + random() % (10 * (longest + operation_cost_bytes));
    options.limits.apply_backlog_bytes = 1 + random() % options.limits.uncommitted_bytes;
    starting_leader gathering{options};
    starting_leader single{options};
    for (int turn = 0; turn < 30; ++turn) {
      for (auto left = random() % 8; left > 0; --left) {
        const auto command = (random() % 200 == 0 ? "?" : "") + std::string(random() % longest, 'a' + turn % 26);
        const auto got = gathering.start_gathered(command);
        const auto wanted = single.start_alone(command);
        REQUIRE(std::tie(got.index, got.term, got.is_leader, got.refused)
                == std::tie(wanted.index, wanted.term, wanted.is_leader, wanted.refused));
        seen.insert(got.refused);
      }
      const auto event = random() % 100;
      gathering.interrupt(event);
      single.interrupt(event);
    }
    gathering.commit();
    single.commit();
    REQUIRE(gathering.commands() == single.commands());
  }
  CHECK(seen == std::set<std::optional<refusal>>{std::nullopt, refusal::no_leader, refusal::busy, refusal::too_large});
}

TEST_CASE("start_all accepts a prefix at consecutive indices, and judges its first command as start does") {
  std::set<std::pair<bool, std::optional<refusal>>> seen; // With whether any command was accepted.
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random{seed};
    const std::size_t longest = seed % 5 == 0 ? 20'000 : 40;
    peer_options options;
    auto& limits = options.limits;
    limits.proposal_bytes = seed % 2 == 0 ? longest : 20 * longest;
    limits.request_bytes = 1 + random() % (20 * longest);
    limits.request_entries = 1 + random() % 12;
    limits.uncommitted_bytes = 1 + random() % (30 * (longest + operation_cost_bytes));
    limits.apply_backlog_bytes = 1 + random() % limits.uncommitted_bytes;
    starting_leader peer{options};
    starting_leader twin{options}; // It has the same past, and is then asked for one command.
    for (auto turns = random() % 10;; --turns) {
      start_all request;
      for (auto left = 1 + random() % 20; left > 0; --left)
        request.commands.emplace_back(std::string(random() % longest, static_cast<char>('a' + left)));
      const auto reply = peer.requests.handle(request);
      seen.emplace(reply.count > 0, reply.refused);
      REQUIRE(reply.refused.has_value() == (reply.count < request.commands.size()));
      if (turns > 0) {
        static_cast<void>(twin.requests.handle(request));
        const auto event = random() % 100;
        peer.interrupt(event);
        twin.interrupt(event);
        continue;
      }
      const auto alone = twin.requests.handle(start{request.commands.front()});
      REQUIRE(std::tuple{reply.first, reply.term} == std::tuple{alone.index, alone.term});
      REQUIRE((reply.count > 0 ? std::nullopt : reply.refused) == alone.refused);
      peer.leader.flushes();
      const auto logged = peer.commands();
      REQUIRE((reply.count == 0 || reply.first.value() + reply.count - 1 == peer.leader.last()));
      for (std::size_t i = 0; i < reply.count; ++i)
        REQUIRE(logged.at(logged.size() - reply.count + i) == request.commands[i].view());
      break;
    }
  }
  for (const auto why : {refusal::busy, refusal::too_large})
    CHECK((seen.contains({true, why}) && seen.contains({false, why})));
  CHECK((seen.contains({false, refusal::no_leader}) && seen.contains({true, std::nullopt})));
}

TEST_CASE("start_all packs blocks that fit one request") {
  peer_options options;
  options.limits.request_entries = 4;
  options.limits.request_bytes = 1000;
  starting_leader peer{options};
  start_all request{std::vector(6, shared_bytes{"a"})};
  request.commands.resize(10, shared_bytes{std::string(400, 'b')});
  REQUIRE(peer.requests.handle(request).count == 10);
  CHECK(peer.counts() == std::vector<std::uint32_t>{4, 4, 2});
}

} // namespace troupe::starts_test
