/// \file
/// What a node reports of its own replicas without asking the cluster, and what it sets for them.
#pragma once

#include "app/kv/databases.hpp"
#include "app/store/room_request.hpp"
#include "messages/memory_account.hpp"

#include <array>
#include <cstdint>
#include <map>
#include <vector>

namespace troupe::commands {

/// The sums over a node's stores, as of the last entries that they have applied.
struct store_statistics {
  std::array<std::uint64_t, kv::databases::count> keys{};
  std::array<std::uint64_t, kv::databases::count> expiring{}; ///< Keys with a deadline.
  std::uint64_t expired_keys = 0;                             ///< Since the stores were last asked.
  std::uint64_t changes = 0;          ///< Keys written to, as `rdb_changes_since_last_save` counts them.
  bool has_new_forms = false;         ///< `changes` begins anew with these: see `store::forget_old_changes`.
  std::int64_t last_backup = 0;       ///< When it was completed, in milliseconds since 1970; 0 if none was.
  bool is_importing = false;          ///< An import is under way, so clients cannot write.
  std::uint64_t watched_keys = 0;     ///< The rows of `kv::watch_table`.
  std::uint64_t session_bytes = 0;    ///< An estimate for client sessions (sessions.hpp).
  std::uint64_t script_bytes = 0;     ///< Of scripts and libraries.
  std::uint64_t kept_reply_bytes = 0; ///< Of the large replies that data groups keep.
  std::uint64_t scripts = 0;
  std::uint64_t functions = 0;
  std::uint64_t libraries = 0;
  std::uint64_t live_bytes = 0;                             ///< See `kv::record::live_bytes`.
  bool is_saving = false;                                   ///< A snapshot or move shares the values of some store.
  std::vector<memory_account> accounts = {};                ///< Of each of the node's replicas.
  std::vector<replica_size> replicas = {};                  ///< Without those of data groups that have no limits yet.
  std::array<double, kv::databases::count> deadline_sums{}; ///< In milliseconds since 1970.
  std::vector<room_request> room_requests = {};             ///< Some may have lapsed.
  // Since the stores were last asked:
  std::uint64_t evicted_keys = 0;
  std::uint64_t hits = 0;
  std::uint64_t misses = 0;
  std::uint64_t skipped_scripts = 0;              ///< Their precondition was not the store's state.
  std::vector<kv::read_sample> read_samples = {}; ///< Group 0's.
  bool has_abandoned_snapshot = false;            ///< For lack of memory.

  std::map<std::uint32_t, std::uint64_t> arrived_bytes = {}; ///< By shard: see `hosted_shard::arrived_bytes`.
  std::vector<std::uint64_t> shard_bytes = {};               ///< By shard: its part of `live_bytes`.

  std::uint64_t blocking_keys = 0;       ///< Keys that clients are blocked on.
  std::uint64_t group_blocking_keys = 0; ///< Those among them with a blocked XREADGROUP.
  std::uint64_t dropped_parts = 0;       ///< Of data that the appliers have yet to free.
};

/// Nothing that is replicated depends on these.
///
/// The gateway sends new options through the peer, ahead of its next operations. So the store has them before it
/// executes the first operation of a caching client.
struct replica_options {
  kv::encoding_limits encodings; ///< For OBJECT ENCODING.
  bool reports_changes = false;  ///< Whether the store is to report `keys_changed`,
  std::uint64_t node = 0;        ///< and for which node's clients.
  bool counts_frequency = false; ///< See `kv::use_meter`.
  /// The share for the sources of EVAL, and that for Lua's states. It counts while the node leads.
  std::uint64_t script_cache_bytes = kv::script_catalog::most_bytes;
  friend bool operator==(const replica_options&, const replica_options&) = default;
};

} // namespace troupe::commands
