/// \file
/// A group session's queries meet failovers, loss and reordering, far more often than in a simulated cluster.
#pragma once

#include "actors/shards/routing/group_session.hpp"
#include "actors/shards/routing/late_queries.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::sharding {

/// Two nodes take turns to lead. The state changes all the time, and each answer is its version.
class reordered_queries final : private group_session::listener {
public:
  explicit reordered_queries(std::uint64_t seed) : draw_{seed} {}

  /// Returns a violation if a query sees an older state than the one before it.
  [[nodiscard]] std::optional<std::string> play() {
    for (int steps = 0; steps < 50'000 && !has_seen_older_; ++steps)
      step();
    if (has_seen_older_)
      return "I31: a query has read an older state than its node's query before it";
    return answers_ > 1000 ? std::nullopt : std::optional<std::string>{"hardly any query is answered"};
  }

private:
  struct packet {
    std::uint64_t number = 0;
    std::size_t leader = 0;
    std::uint32_t count = 0;   ///< Of a request's queries.
    std::uint32_t offset = 0;  ///< Of a reply's one answer.
    std::uint64_t version = 0; ///< 0 in a refusal.
  };

  void step() {
    now_ += std::chrono::milliseconds{2};
    if (const auto what = draw_() % 100; what < 3) {
      leader_ = 1 - leader_;
      session_.go_back();
    } else if (what < 30 && session_.bytes() < 6 * operation_cost_bytes) {
      session_.add({origin::caller, operation::query, {}, {}, {}, 0, {}, instant::max()});
    } else if (const auto next = take_any(what < 55 ? requests_ : replies_)) {
      what < 55 ? execute(*next) : deliver(*next);
    }
    while (const auto block = session_.next_batch(last_number_ + 1, now_))
      requests_.push_back({++last_number_, leader_, block->count});
  }

  /// Returns nothing if the packet is lost.
  std::optional<packet> take_any(std::vector<packet>& from) {
    if (from.empty())
      return std::nullopt;
    const auto at = from.begin() + static_cast<std::ptrdiff_t>(draw_() % 2 == 0 ? 0 : draw_() % from.size());
    const auto taken = *at;
    from.erase(at);
    return draw_() % 100 == 0 ? std::nullopt : std::optional{taken};
  }

  void execute(const packet& request) {
    if (!arrivals_.at(request.leader).admit({}, request.number))
      return replies_.push_back({request.number});
    ++version_;
    for (std::uint32_t offset = 0; offset < request.count; ++offset)
      replies_.push_back({.number = request.number, .offset = offset, .version = version_});
  }

  void deliver(const packet& reply) {
    if (!session_.awaits(reply.number))
      return;
    if (reply.version == 0)
      return session_.receive(reply.number, 0, refusal::no_leader, *this, now_);
    answer_list one;
    one.add(static_cast<char>(verdict::executed) + std::to_string(reply.version));
    session_.receive(reply.number, reply.offset, one, *this, now_);
  }

  void answered(routed_operation&& /*done*/, verdict /*what*/, std::string_view answer,
                group_session::shared_parts /*shared*/) override {
    const auto version = std::stoull(std::string{answer});
    has_seen_older_ = has_seen_older_ || version < seen_;
    seen_ = version;
    ++answers_;
  }
  void refused(routed_operation&& /*done*/, refusal /*why*/) override {}

  std::mt19937_64 draw_;
  group_session session_{operation::query, {peer_id{1}, 1}, {100'000, 100'000, std::chrono::seconds{1}}};
  std::array<late_queries, 2> arrivals_;
  std::vector<packet> requests_;
  std::vector<packet> replies_;
  instant now_;
  std::size_t leader_ = 0;
  std::uint64_t last_number_ = 0;
  std::uint64_t version_ = 0;
  std::uint64_t seen_ = 0;
  std::uint64_t answers_ = 0;
  bool has_seen_older_ = false;
};

} // namespace troupe::sharding
