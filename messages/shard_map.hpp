/// \file
/// The shard map as entries, snapshots and replies hold it (numbers.hpp), and the name of a sharded cluster.
#pragma once

#include "messages/numbers.hpp"
#include "troupe/shard_map.hpp"

#include <optional>

namespace troupe {

void put_members(std::string& out, const std::vector<group_member>& members);
[[nodiscard]] std::vector<group_member> take_members(number_reader& in);

void put_repair(std::string& out, const group_repair& repair);
[[nodiscard]] group_repair take_repair(number_reader& in);

/// Returns the shards as "0-84,90".
[[nodiscard]] std::string as_ranges(const std::set<shard_id>& shards);
[[nodiscard]] std::string ranges_owned_by(const shard_map& map, group_id group);

void put_configuration(std::string& out, const shard_configuration& configuration);
[[nodiscard]] shard_configuration take_configuration(number_reader& in);

/// Writes nothing for empty notes, as release 0.3 does. So they must stand last.
void put_notes(std::string& out, const placement_notes& notes);
[[nodiscard]] placement_notes take_notes(number_reader& in);

/// Leaves the notes out.
void put_map(std::string& out, const shard_map& map);
/// Returns nothing if the bytes are malformed.
[[nodiscard]] std::optional<shard_map> take_map(number_reader& in);

/// Returns the name that identities, hellos and tickets hold: "troupe with 256 shards". So a node or a release with
/// another number of shards is refused as one of another cluster. With 0 shards it is the plain name.
[[nodiscard]] std::string name_with_shards(std::string_view cluster, std::uint32_t shards);
/// Returns the number of shards in such a name; 0 if it has none.
[[nodiscard]] std::uint32_t shards_in_name(std::string_view cluster);
/// Returns the name that the user has given, also for a cluster of hosts (host_name.hpp).
[[nodiscard]] std::string name_without_shards(std::string_view cluster);

} // namespace troupe
