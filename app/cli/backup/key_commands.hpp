/// \file
/// The commands that make a key of a backup.
#pragma once

#include "app/cli/backup/rdb_reader.hpp"

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

namespace troupe::backup {

using words = std::vector<std::string>;

/// Larger values are written in parts, each about as long: one huge command would hold up all others.
inline constexpr std::size_t part_bytes = std::size_t{256} << 10;

/// Whether the key is made by one command, which may be sent again if nobody knows what became of it.
[[nodiscard]] bool is_small(const rdb_key& key);

/// That command, for a small one.
[[nodiscard]] words command_for(const rdb_key& key);

/// For a large one: gives out its commands, the first of which removes what there is, until `send` returns false.
void each_command_for(const rdb_key& key, const std::function<bool(words)>& send);

/// What a node refuses about it because of its size; empty if it takes it. `argument_bytes`: the most that a key, an
/// item or a string may have.
[[nodiscard]] std::string too_large(const rdb_key& key, std::size_t argument_bytes);

} // namespace troupe::backup
