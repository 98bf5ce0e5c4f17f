/// \file
/// Explains the nodes' memory reports: whose limit decides, and which settings may surprise.
#pragma once

#include "app/health/memory_report.hpp"
#include "troupe/types.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::resp {

using memory_reports = std::map<peer_id, memory_report>;

/// Returns "512 MiB", or a small odd size in bytes.
[[nodiscard]] std::string memory_in_words(std::int64_t bytes);

/// Why writes get OOM, or would next.
struct memory_cause {
  peer_id node;
  std::string text; ///< Begins with "node" and its id.
  std::string advice;
  bool is_obvious = false; ///< Redis's own error says as much, at any node.
};

/// Returns the cause at the one of `voters` that has least budget; nothing if none has a limit.
[[nodiscard]] std::optional<memory_cause> find_memory_cause(const memory_reports& voters);

/// A setting that works, but perhaps not as its operator expects.
struct memory_note {
  std::string code;
  std::string text;
  friend bool operator==(const memory_note&, const memory_note&) = default;
};

/// Returns the notes as `self` sees them, at that feature level.
[[nodiscard]] std::vector<memory_note> memory_notes(const memory_reports& nodes, peer_id self, feature_level level);

} // namespace troupe::resp
