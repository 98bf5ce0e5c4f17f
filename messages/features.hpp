/// \file
/// Every feature that depends on the feature level: its name, its level, and what happens below that level.
/// Released logs rely on these numbers, so they never change. See docs/decisions/0019-feature-level.md.
#pragma once

#include "troupe/types.hpp"

#include <concepts>
#include <utility>

namespace troupe {

/// Returns whether `level` includes a feature of the table below. The caller chooses which level counts:
///
/// * The level *in force* allows a node to use the feature. A state machine takes the level of the entry.
/// * The level that a node has *promised* may never come into force. But the node must be ready for it.
///
/// For example, a leader takes read leases once they are in force. A follower grants them once it has promised them.
[[nodiscard]] constexpr bool has_feature(std::integral auto level, feature_level wanted) {
  return std::cmp_greater_equal(level, wanted);
}

// clang-format off
namespace feature {

// Level 1, release 0.2.                                        Below this level:
inline constexpr feature_level call_entries = 1;             // Only short entries exist: strings in database 0.
inline constexpr feature_level transactions = 1;             // MULTI and WATCH are refused.
inline constexpr feature_level users = 1;                    // Users cannot be changed.
inline constexpr feature_level backups = 1;                  // TROUPE BACKUP, SYNC and DEBUG RELOAD are refused.
inline constexpr feature_level client_tracking = 1;          // CLIENT TRACKING is refused.
inline constexpr feature_level follower_reads = 1;           // The leader answers all reads.
inline constexpr feature_level timed_reads = 1;              // A GET carries no time.
inline constexpr feature_level uploads = 1;                  // A value must fit into one entry.
inline constexpr feature_level oom_flag = 1;                 // No entry marks a store as full.

// Level 2, release 0.3.                                        Below this level:
inline constexpr feature_level level_entries = 2;            // A level needs no promise, and has no entry in the log.
inline constexpr feature_level node_sessions = 2;            // Commands have no numbers, so nodes do not retry them.
inline constexpr feature_level client_sessions = 2;          // TROUPE.ONCE is refused.
inline constexpr feature_level read_leases = 2;              // Each read asks a quorum.
inline constexpr feature_level time_set_back = 2;            // A state machine's time cannot be set back.
inline constexpr feature_level shards = 2;                   // A cluster has one Raft group.
inline constexpr feature_level scripts = 2;                  // Scripts and functions are refused.
inline constexpr feature_level pubsub = 2;                   // Publishing and subscribing are refused.
inline constexpr feature_level imports = 2;                  // The commands that load Redis's dumps are refused.
inline constexpr feature_level cluster_settings = 2;         // CONFIG SET affects one node only.
inline constexpr feature_level backup_times = 2;             // The time of a backup is not recorded.
inline constexpr feature_level limited_work = 2;             // Work is unbounded. All nodes run a transaction's reads.
inline constexpr feature_level logged_hash_limits = 2;       // The limits of small hashes in an entry are ignored.
inline constexpr feature_level kept_blocking_replies = 2;    // The store forgets a blocking reply that nobody fetches.
inline constexpr feature_level exact_bitfield_changes = 2;   // Each BITFIELD write counts as a change.

// Level 3, release 0.4.                                        Below this level:
inline constexpr feature_level program_versions = 3;         // A program stays at version 1, and has no monitors.
inline constexpr feature_level shard_plans = 3;              // Groups form a ring, without zones or pins.
inline constexpr feature_level unsafe_recovery = 3;          // A group without a majority cannot be given up.
inline constexpr feature_level shard_time_set_back = 3;      // A data group's time cannot be set back.
inline constexpr feature_level bounded_replies = 3;          // A data group keeps every reply until it is acknowledged.
inline constexpr feature_level shard_reports = 3;            // Shards have no client tracking and no keyspace events.
inline constexpr feature_level stored_messages = 3;          // A retry does not return a shard's messages again.
inline constexpr feature_level newer_commands = 3;           // Commands and options newer than Redis 7.0 are refused.
inline constexpr feature_level memory_budget = 3;            // A store has an OOM flag instead.
inline constexpr feature_level eviction = 3;                 // Every policy acts as noeviction.
inline constexpr feature_level long_scripts = 3;             // There are no pieces, intent records or evicted sources.
inline constexpr feature_level script_reports = 3;           // A script does not report its reads and commands.
inline constexpr feature_level exact_watch = 3;              // A change of another key may fail a watching transaction.
inline constexpr feature_level prefix_cursors = 3;           // A SCAN cursor holds a whole hash.
inline constexpr feature_level long_strings = 3;             // A string grows to 16 MiB at most.
inline constexpr feature_level staged_imports = 3;           // An imported command must fit into one entry.
inline constexpr feature_level ltrim_always_changes = 3;     // An LTRIM that removes nothing is no change.
inline constexpr feature_level subscription_holders = 3;     // The channel table gives a node no holder number.
inline constexpr feature_level sentinel_announcements = 3;   // Nodes announce no Sentinel address and no absent nodes.

// Level 4, release 0.5.                                        Below this level:
inline constexpr feature_level redis_7_2 = 4;                // Results are those of Redis 7.0, where 7.2 differs.
inline constexpr feature_level strict_memory_budget = 4;     // RENAME may exceed the budget. Sessions store refusals.
inline constexpr feature_level cache_limit = 4;              // `memory_report::cache_limit` does not cap a cache.
inline constexpr feature_level stored_memory_limit = 4;      // A restart forgets CONFIG SET maxmemory.
inline constexpr feature_level no_touch = 4;                 // Entries cannot carry CLIENT NO-TOUCH.
inline constexpr feature_level copy_with_due_fields = 4;     // An imported COPY omits the fields that are due.
inline constexpr feature_level rules_for_later_commands = 4; // ACL SETUSER drops rules for commands that Troupe lacks.
inline constexpr feature_level events_at_master = 4;         // Every node treats all keyspace events as its own.

// Level 5, release 0.6.                                        Below this level:
inline constexpr feature_level whole_transactions = 5;       // A limit fails one command, and its transaction goes on.
inline constexpr feature_level replies_that_fit = 5;         // A scan or a stream's read fails at the limit of a reply.

// Level 6, release 0.7.                                        Below this level:
inline constexpr feature_level hashed_score_maps = 6;        // The order of ZSCAN may differ between replicas.
inline constexpr feature_level bounded_trials = 6;           // A trial that only checks limits may copy any amount.
inline constexpr feature_level whole_stream_reads = 6;       // A stream's read without COUNT or BLOCK may be cut.

// Level 7, release 0.9.                                        Below this level:
inline constexpr feature_level clock_offsets = 7;            // A `node` whose log began with elapsed time keeps that time.
inline constexpr feature_level client_handles = 7;           // A handle from `connect` gets no session.
inline constexpr feature_level user_kills = 7;               // CLIENT KILL USER cannot be sent through the log.
inline constexpr feature_level user_patches = 7;             // A change of one user hashes and sends all users.
inline constexpr feature_level skipped_waiters = 7;          // A changed key runs the command of each blocked client.
inline constexpr feature_level foreseen_work = 7;            // A command is refused only once it has done too much work.

} // namespace feature
// clang-format on

} // namespace troupe
