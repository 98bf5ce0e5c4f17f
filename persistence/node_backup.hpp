/// \file
/// The backup of an embedded cluster: a snapshot file (snapshot_file.hpp) that belongs to no node.
#pragma once

#include "persistence/file_system.hpp"
#include "troupe/state_machine.hpp"
#include "troupe/storage.hpp"

#include <map>
#include <string>

namespace troupe {

/// Throws if `path` is empty, or names something that exists.
void require_new_backup_path(file_system& files, const std::string& path);

/// Writes a snapshot's content durably. The file gets its name only when it is whole.
/// With `keeps_margin`, it throws as `require_margin` does.
void write_node_backup(file_system& files, const std::string& path, const snapshot_mark& mark, chunk_source& content,
                       bool keeps_margin = false);

/// Executes `node::restore`.
log_index restore_node_backup(file_system& files, const std::string& path,
                              const std::map<peer_id, std::string>& members, const std::string& cluster,
                              const state_machine* program);

} // namespace troupe
