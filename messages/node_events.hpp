/// \file
/// The log lines that the live view and `troupe play` show as events.
#pragma once

#include "messages/membership.hpp"
#include "troupe/shared_bytes.hpp"
#include "troupe/types.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe {

/// Returns the value of `key` in a log line, without quotes. Empty if there is none.
[[nodiscard]] std::string_view log_field(std::string_view line, std::string_view key);

/// Returns a log line of `node` in the words of the Raft paper. Empty unless it is such an event.
[[nodiscard]] std::string event_in_words(peer_id node, std::string_view line);

/// Keeps the last few events of each kind. So many snapshots do not push an election out.
class recent_events {
public:
  /// Ignores other lines, and one that repeats the last.
  void note(const std::string& line, instant now);
  /// Takes the committed members. The first ones are no change.
  void note(const membership& members, instant now);
  [[nodiscard]] const std::vector<std::pair<instant, shared_bytes>>& all() const { return all_; }

private:
  std::vector<std::pair<instant, shared_bytes>> all_;
  std::optional<std::uint64_t> members_version_;
};

} // namespace troupe
