/// \file
/// How a leader finds the silent sessions that end monitors (docs/decisions/0050-client-handles.md).
#pragma once

#include "messages/effects.hpp"
#include "troupe/peer_options.hpp"

#include <map>
#include <set>
#include <utility>
#include <vector>

namespace troupe {

/// As in `silence_watch`, only silence that this leader has witnessed counts. No call looks at all sessions.
/// Each `now` is a `raft_state::awake_time`.
class client_silences {
public:
  explicit client_silences(const peer_options& options) : options_{options} {}

  void handle(const monitor_table::session_changes& changes, instant now);
  void handle(const signs_of_life& signs, instant now);
  /// This peer has begun to lead, so silence counts anew.
  void restart(instant now);

  /// Returns a notice for some of the overdue sessions. It repeats one later, if the monitors are still there.
  [[nodiscard]] std::vector<down_notice> take_overdue(instant now);
  [[nodiscard]] bool empty() const { return all_.empty(); }

private:
  struct watched {
    duration allowed{};
    instant contact;
    instant due; ///< Of the next look.
  };

  void set_due(std::uint64_t session, watched& own, instant due);

  const peer_options& options_;
  std::map<std::uint64_t, watched> all_;
  std::set<std::pair<instant, std::uint64_t>> by_due_;
  instant since_{};
};

} // namespace troupe
