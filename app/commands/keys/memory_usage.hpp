/// \file
/// How much memory a key takes.
#pragma once

#include "app/kv/record.hpp"

#include <cstdint>

namespace troupe::commands {

/// Returns what MEMORY USAGE reports for the key, in bytes.
[[nodiscard]] std::uint64_t memory_bytes_of(const kv::record& one);

} // namespace troupe::commands
