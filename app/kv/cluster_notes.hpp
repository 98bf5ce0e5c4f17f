/// \file
/// What `troupe import`, `troupe backup` and the nodes of a sharded cluster record in the replicated state.
#pragma once

#include "app/kv/trie.hpp"

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

namespace troupe::kv {

/// How far the last import has come. See docs/decisions/0030-import.md.
struct import_state {
  std::uint64_t run = 0;     ///< The only importer whose steps count. It never falls.
  std::uint64_t step = 0;    ///< That run's last step.
  bool is_following = false; ///< No key expires, and clients cannot write.
  std::string position = {}; ///< The importer's own text for its place in the source.
  std::string failure = {};  ///< The error that has ended the last step halfway; else empty.
};

/// What a shard reports of its changes. See docs/decisions/0042-reports-of-shards.md.
struct shard_reports {
  /// An entry with more bytes of keys, or of events, reports a gap instead.
  static constexpr std::size_t most_bytes = std::size_t{4} << 20;

  std::uint32_t events = 0;           ///< The flags of `notify-keyspace-events`,
  std::uint64_t events_version = 0;   ///< as of this `settings_changed::version`.
  std::set<std::uint64_t> nodes = {}; ///< Those that have caching clients.
};

inline constexpr std::string_view import_refuses_writes =
    "READONLY an import is under way, so clients cannot write; end it with troupe import --finish";

class cluster_notes {
public:
  [[nodiscard]] const import_state& last_import() const { return import_; }
  [[nodiscard]] bool is_importing() const { return import_.is_following; }
  void set_import(import_state state);

  /// Returns the store's time when the last backup was completed, in milliseconds since 1970; 0 if none was.
  [[nodiscard]] std::int64_t last_backup() const { return last_backup_; }
  void set_last_backup(std::int64_t time);

  [[nodiscard]] const shard_reports& reports() const { return reports_; }
  void set_reports(shard_reports wanted);

  /// Returns 0 if nothing was ever recorded.
  [[nodiscard]] std::uint64_t state_hash() const { return 11 * rows_.state_hash(); }
  [[nodiscard]] trie_view view() { return rows_.view(); }
  /// Adds a row of that view. Returns false if it is malformed.
  [[nodiscard]] bool read_row(std::string_view key, std::string_view row);
  /// See `trie::fork`.
  [[nodiscard]] cluster_notes fork(fork_kind of_kind = fork_kind::lasting);

private:
  /// `backup`: u64 time. `import`: the arguments { u64 run, u64 step, u8 is following } | position | failure.
  /// `reports`: u64 events, u64 their version, u64 for each node.
  trie rows_;
  // These follow from the rows.
  import_state import_;
  shard_reports reports_;
  std::int64_t last_backup_ = 0;
};

} // namespace troupe::kv
