/// \file
/// The backup of an embedded cluster: a snapshot file (snapshot_file.hpp) that belongs to no node.
///
/// A node's backup holds a snapshot's content. A durable peer's has the magic "TROUPLOG". Its header has the position
/// of the service's snapshot, or index 0 without one. Its content, little-endian:
///
///     u64 index of the last entry | u64 bytes of the snapshot's content | that content | batches up to the last entry
///     batch: u64 term | i64 log time | u32 count | u32 checksum | u32 bytes | payload (entry.hpp)
#pragma once

#include "persistence/file_system.hpp"
#include "troupe/state_machine.hpp"
#include "troupe/storage.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

enum class backup_kind : std::uint8_t { node, durable_peer };

/// Returns the kind of a file that begins with these bytes; nothing if it is no embedded cluster's.
[[nodiscard]] std::optional<backup_kind> backup_kind_of(std::string_view first_bytes);

/// Returns what a durable peer's content has before the snapshot.
[[nodiscard]] std::string encode_peer_backup_head(log_index last, std::uint64_t snapshot_bytes);
/// Appends a batch as a durable peer's content has it.
void put_backup_batch(std::string& out, const entry_batch& batch);

/// Throws if `path` is empty, or names something that exists.
void require_new_backup_path(file_system& files, const std::string& path);

/// Writes a backup's content durably. The file gets its name only when it is whole.
/// With `keeps_margin`, it throws as `require_margin` does.
void write_node_backup(file_system& files, const std::string& path, const snapshot_mark& mark, chunk_source& content,
                       bool keeps_margin = false, backup_kind kind = backup_kind::node);

/// Returns the bytes of the same file, piece by piece.
[[nodiscard]] std::unique_ptr<chunk_source> backup_file_bytes(backup_kind kind, const snapshot_mark& mark,
                                                              std::shared_ptr<chunk_source> content);

/// Checks all bytes of a backup, and returns the index of its last entry. Throws `std::runtime_error`.
log_index check_backup(file_system& files, const std::string& path, backup_kind kind);

/// Executes `node::restore`.
log_index restore_node_backup(file_system& files, const std::string& path,
                              const std::map<peer_id, std::string>& members, const std::string& cluster,
                              const state_machine* program);

/// Executes `durable_peer::restore`.
log_index restore_peer_backup(file_system& files, const std::string& path,
                              const std::map<peer_id, std::string>& members, const std::string& cluster);

} // namespace troupe
