/// \file
/// Looks at a node's data directory without touching it: what would a start make of it? Takes no lock and writes
/// nothing, so it works on damaged directories, and beside a running node. What lies there record by record:
/// log_dump.hpp.
#pragma once

#include "persistence/file_system.hpp"
#include "persistence/group_list.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

/// How a start would judge a data directory, from good to bad. It succeeds with the first two and refuses the others.
/// One exception: if records are corrupt and other nodes can repair them, it keeps the good part (loss.hpp).
enum class log_verdict {
  intact, ///< All is as it was written.
  /// A start repairs it and loses nothing acknowledged. It undoes a torn write, restores a bad copy of votes or hint,
  /// or skips a snapshot that it does not need.
  torn,
  suspect, ///< No crash leaves it like this, and nothing tells whether what is bad had been durable.
  corrupt, ///< Something durable is lost or changed, or is not this node's.
};

[[nodiscard]] std::string to_string(log_verdict verdict);

/// Something that is not as it was written.
struct log_problem {
  std::string file;
  /// In the file; nothing if all of it is meant.
  std::optional<std::uint64_t> offset;
  /// Of the first record concerned, if it is about records.
  std::optional<std::uint64_t> lsn;
  std::string reason;
};

/// A snapshot file that is there.
struct inspected_snapshot {
  std::string file;
  group_id group;
  log_position at;
  /// Of the file: content, and what surrounds it.
  std::uint64_t bytes = 0;
  /// Why it cannot be used; nothing if it is good.
  std::optional<log_problem> problem;
  /// Log time of the last entry whose effect is in it, if it is good.
  std::int64_t time = 0;
};

/// How far a group's data go: to the last entry of its log, or of what is good of it; or to that of a snapshot which
/// was about to take the log's place.
struct inspected_end {
  group_id group;
  log_position at;
  /// Log time of that entry.
  std::int64_t time = 0;
  /// All up to there can be read: the log goes back to the first entry ever, or to a good snapshot.
  bool is_whole = false;
};

/// A group that has lost log entries, and cannot vote until a leader has repaired it.
struct inspected_loss {
  group_id group;
  /// `hard_state::lost`.
  std::uint64_t number = 0;
};

/// What was found.
struct log_inspection {
  log_verdict verdict = log_verdict::intact;
  /// Records that were read and believed: all of them, or those before the first that is bad or missing.
  std::uint64_t records = 0;
  /// By group, oldest first.
  std::vector<inspected_snapshot> snapshots;
  /// None if and only if the verdict is intact.
  std::vector<log_problem> problems;
  /// By group. A loss does not mean that the remaining data are damaged.
  std::vector<inspected_loss> losses;
  /// By group; none of a group of which nothing can be read.
  std::vector<inspected_end> ends;
  /// A running node changed the directory during every read, so apparent damage may not be real.
  bool is_restless = false;
};

/// Reads all of a data directory as a start would: identity, log, votes, hint, snapshots. If a node is at work in it,
/// what changed meanwhile is read again. Throws `io_error` if this user may not read it.
/// Another `group` than 0 names a sharded node's replica. `listed` is as in `log_options::listed_groups`.
[[nodiscard]] log_inspection verify_log(file_system& files, const std::string& data_directory, group_id group = {},
                                        const group_list& listed = {});

} // namespace troupe
