/// \file
/// What happened in the simulator, in order: for hashes of runs, and for telling the story of one.
#pragma once

#include "troupe/types.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace troupe {

enum class fault_kind : std::uint8_t; // Defined in stage/scenario/fault.hpp.

enum class message_kind : std::uint8_t {
  other,
  pre_vote, ///< A request or its reply.
  vote,     ///< A request or its reply.
  timeout_now,
  append,
  append_accepted,
  append_refused,
  snapshot,
  snapshot_progress,
  snapshot_installed,
  forward, ///< A request or its reply.
};

/// The fields of a peer message that reports use.
struct message_summary {
  message_kind kind = message_kind::other;
  std::uint64_t request = 0; ///< Pairs an append with its reply.
  std::uint64_t index = 0;   ///< An append's previous index, a reply's match index, or a snapshot's last index.
  std::uint64_t entries = 0; ///< How many entries an append carries.
  std::uint64_t commit = 0;  ///< The commit index in an append.
};

/// One event of a run. The fields from `words` on are not hashed.
struct trace_event {
  enum class kind : std::uint8_t {
    sends = 1, ///< `node` sends message `message` to `other`.
    hears,     ///< `node` receives message `message`, which `other` sent. A duplicate is heard twice.
    loses,     ///< Message `message` from `node` to `other` is lost on its way, or finds nobody.
    starts,    ///< A life of `node` begins.
    crashes,   ///< It ends.
    rises,     ///< `node` becomes leader of `term`.
    commits,   ///< `node` is the first to commit up to an index.
    applies,   ///< `node` applies an entry, or installs a snapshot.
    logs,      ///< `node` writes a line to its log: what it has decided, and why. Only stories have these.
    writes,    ///< Something of `node` has become durable.
    asks,      ///< A client at `node` asks for something.
    tells,     ///< A client at `node` is told something.
    strikes,   ///< A fault, or its end; of one node, a way between two, or (`nobody`) of all.
    breaks,    ///< A promise is broken: the last event of a run.
  };

  duration at{}; ///< Since the run began.
  kind what = kind::sends;
  peer_id node;
  peer_id other;    ///< `nobody` where there is none.
  term_number term; ///< Of the message, the life or the leadership; 0 where there is none.
  /// Pairs a message's end with its beginning, and what a client is told with what it has asked; 0: nothing to pair.
  std::uint64_t message = 0;
  std::string words;                      ///< One line for display.
  message_summary content = {};           ///< Set for `sends`, `hears` and `loses`.
  std::uint64_t operation = 0;            ///< The client operation of `asks`, `tells` and `applies`, or 0.
  log_index applied = {};                 ///< Set for `applies`.
  std::optional<log_index> cut_from = {}; ///< The first entry that a `writes` or `logs` event truncates.
  std::optional<fault_kind> fault = {};   ///< The fault that a `strikes` event begins or ends.
};

} // namespace troupe
