/// \file
/// The file `interface` of a data directory. It keeps other programs off the data of a replicated actor or a durable
/// peer.
///
/// Another program may raise the feature level, or write snapshots of its own. So one start of the wrong program would
/// lock the right one out for good.
#pragma once

#include "persistence/data_directory.hpp"
#include "troupe/state_machine.hpp"

#include <string>
#include <string_view>

namespace troupe {

// The file holds one of these.
inline constexpr std::string_view peer_interface = "durable peer";
inline constexpr std::string_view actor_interface = "replicated actor";
inline constexpr std::string_view node_interface = "node";

/// The program that starts on a directory. With neither part it is a sharded node without a state machine of its own.
struct starting_program {
  const state_machine* machine = nullptr;
  bool is_durable_peer = false;
  bool is_embedded = true; ///< False for the server.
};

/// Returns what the file holds for that program.
[[nodiscard]] std::string_view interface_of(const starting_program& program);

/// Throws `storage_error` if `directory`, whose identity is `noted`, belongs to another interface. Writes nothing.
void check_interface(file_system& files, const std::string& directory, const data_directory::content& noted,
                     const starting_program& program);

/// Records the interface, durably unless the disk is full. The server records none.
void record_interface(file_system& files, const std::string& directory, const starting_program& program);

/// Returns the recorded interface. That is empty if the file is missing or damaged.
[[nodiscard]] std::string read_interface(file_system& files, const std::string& directory);

/// Gives the directory `to` the `program_records` of the directory `from`, as far as that has them.
void copy_program_records(file_system& files, const std::string& from, const std::string& to);

} // namespace troupe
