/// \file
/// Distinguishes a data group's leader that is busy from one that has lost a batch.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>

namespace troupe::sharding {

/// A router probes a silent leader in two ways: with an empty query, and with a request for the read index.
/// The applier answers the query after all earlier ones. So its answer shows that those were lost.
/// The peer answers the request by itself. If only that answer comes, the applier is busy.
/// An embedding program's machine may hang. So its router sends a `progress_request` in that request's place.
class leader_probe {
public:
  /// Returns when the next probe is due, if the leader has been silent since then.
  [[nodiscard]] instant due(instant silent_since, duration interval) const {
    return std::max(silent_since, sent_at_) + interval;
  }
  /// Returns for how long the last probe has shown the applier to be busy.
  [[nodiscard]] duration busy_time(instant now, duration interval) const {
    return is_leader_confirmed_ && !has_query_ended_ ? std::min(now - sent_at_, 2 * interval) : duration::zero();
  }

  /// Returns whether the leader has answered a request since `since`.
  [[nodiscard]] bool has_answered_since(instant since) const { return answered_at_ > since; }

  /// The query has `number`, and the request has the next one. A leader at this node needs no confirmation.
  void begin(std::uint64_t number, bool is_local, instant now) {
    if (queries_.size() == most_open_probes)
      queries_.pop_front();
    queries_.push_back(number);
    sent_at_ = now;
    is_leader_confirmed_ = is_local;
    has_query_ended_ = false;
  }

  /// Each returns whether the reply with that number is of its kind.
  bool end_query(std::uint64_t number) {
    const bool is_own = is_open(number);
    has_query_ended_ = has_query_ended_ || is_own;
    return is_own;
  }
  bool end_request(std::uint64_t number, bool is_answered, instant now) {
    const bool is_own = is_open(number - 1);
    if (is_own && is_answered) {
      is_leader_confirmed_ = true;
      answered_at_ = now;
    }
    return is_own;
  }

private:
  static constexpr std::size_t most_open_probes = 16;

  [[nodiscard]] bool is_open(std::uint64_t number) const {
    return std::ranges::find(queries_, number) != queries_.end();
  }

  std::deque<std::uint64_t> queries_; ///< The newest. A round trip may take longer than an interval.
  instant sent_at_{};
  instant answered_at_ = instant::min();
  // Since the last `begin`:
  bool is_leader_confirmed_ = false;
  bool has_query_ended_ = false;
};

} // namespace troupe::sharding
