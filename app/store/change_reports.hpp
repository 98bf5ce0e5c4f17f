/// \file
/// How nodes ask a shard for its changes, and how those travel. See docs/decisions/0042-reports-of-shards.md.
///
/// A notice is a row of records. Each is a zero byte, and then its kind and content as one argument.
#pragma once

#include "app/kv/cluster_notes.hpp"
#include "app/store/key_changes.hpp"
#include "troupe/types.hpp"

namespace troupe::commands {

/// What a node wants of every shard. Its entry is `opcode::reports`, and these numbers as one argument.
struct report_wishes {
  std::uint64_t node = 0;
  bool wants_keys = false;
  std::uint32_t events = 0;
  std::uint64_t events_version = 0;
};

[[nodiscard]] std::string reports_entry(const report_wishes& wishes);
/// Stores which changes a node wants reported. Replies 1 if the shard's reporting changed.
/// Returns false if `argument` is malformed.
[[nodiscard]] bool apply_reports_entry(kv::cluster_notes& notes, std::string_view argument, std::string& out);

enum class record_kind : char {
  keys = 'k',        ///< See `encode_changes`.
  events = 'e',      ///< See `apply_context::events`.
  lost_events = 'l', ///< Some events are not reported.
  fence = 'f',       ///< A node, its start and a number. The receiver sends them back, behind its reports so far.
  fence_passed = 'p',
};

struct report_record {
  record_kind kind;
  std::string_view content;
};

[[nodiscard]] std::string encode(const report_record& record);
/// Removes the next record from `notice`. Returns nothing at its end, or if it has no records.
[[nodiscard]] std::optional<report_record> take_record(std::string_view& notice);

/// Returns the changes as `node` needs them. Beyond `shard_reports::most_bytes`, all keys count as changed.
[[nodiscard]] std::string encode_changes(const key_changes& changes, std::uint64_t node);
/// Appends what `encode_changes` has written. For anything else, all keys count as changed.
void decode_changes(std::string_view content, key_changes& to);

} // namespace troupe::commands
