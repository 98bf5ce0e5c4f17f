/// \file
/// Executes `node::snapshot`, and the backups of nodes and durable peers, on the caller's thread.
#pragma once

#include "actors/peer/handles.hpp"
#include "persistence/file_system.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace troupe {

inline constexpr auto no_backup_on_host =
    "a group on a group_host has no backup, since no restore could found it; export its state with reads";

/// Returns the snapshot's index once it is durable. Throws `std::runtime_error`.
log_index snapshot_now(const peer_actor& peer);

/// Returns the backup's index once its file is durable. Throws `std::runtime_error`, or what the state's view throws.
log_index back_up_now(const peer_actor& peer, file_system& files, const std::string& data_directory,
                      const std::string& path);

struct backup_stream {
  log_index last; ///< The last entry that the backup holds.
  /// The bytes of its file. The peer takes no snapshot while this exists. Read and destroy it on the opening thread.
  std::unique_ptr<chunk_source> bytes;
};

/// Begins a backup that goes to no file of this host. This call and the reading throw as `back_up_now` does.
[[nodiscard]] backup_stream open_backup(const peer_actor& peer);

/// Records in the directory that a backup of this node is complete now. Throws `io_error`, unless the disk is full.
void record_backup(file_system& files, const std::string& data_directory);

/// Returns the recorded time in seconds since 1970; nothing before the first backup. Throws as `read_record` does.
[[nodiscard]] std::optional<std::int64_t> time_of_last_backup(file_system& files, const std::string& data_directory);

} // namespace troupe
