/// \file
/// The file `interface` of a data directory. It keeps a replicated actor and a durable peer off each other's data.
///
/// A replicated actor raises the feature level, and a durable peer supports only level 1. So one start of the wrong
/// program would lock the peer out for good. A state machine of the program's own may take over any directory.
#pragma once

#include "persistence/data_directory.hpp"
#include "troupe/state_machine.hpp"

#include <string>

namespace troupe {

/// The program that starts on a directory. With neither part it is a sharded node without a state machine of its own.
struct starting_program {
  const state_machine* machine = nullptr;
  bool is_durable_peer = false;
};

/// Throws `storage_error` if `directory`, whose identity is `noted`, belongs to another interface. Writes nothing.
void check_interface(file_system& files, const std::string& directory, const data_directory::content& noted,
                     const starting_program& program);

/// Records the interface, durably unless the disk is full. A directory that only nodes have used needs no record.
void record_interface(file_system& files, const std::string& directory, const starting_program& program);

} // namespace troupe
