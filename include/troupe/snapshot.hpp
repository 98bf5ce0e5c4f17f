/// \file
/// Extracts the state of a service or state machine from a stored snapshot.
///
/// A stored snapshot also holds the members and a checksum. Use these functions to inspect the state alone, or to start
/// a service without a peer. Needs no CAF.
#pragma once

#include "troupe/state_machine.hpp"
#include "troupe/storage.hpp"

#include <memory>
#include <string>
#include <string_view>

namespace troupe {

/// The state in a snapshot that a store has opened (`storage::plan_snapshot_read`), chunk by chunk; `read_all` makes
/// one string of it. Throws `std::runtime_error`, here or with a later chunk, if the snapshot is damaged or incomplete.
/// Use none of it before the final, empty chunk.
[[nodiscard]] std::unique_ptr<chunk_source> state_of(std::shared_ptr<snapshot_reader> snapshot);

/// The same for a store in memory. `content` is all that the snapshot's sink was given. Throws `std::runtime_error` if
/// it is damaged or incomplete.
[[nodiscard]] std::string state_in(std::string_view content);

} // namespace troupe
