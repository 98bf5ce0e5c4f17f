/// \file
/// The shard controller (lab 4A): replicated state in group 0 that says where shards are wanted, and opens their moves.
#pragma once

#include "actors/shards/map/repair_entries.hpp"
#include "messages/shard_map.hpp"

#include <deque>

namespace troupe::sharding {

/// Begins every command and query for the controller. All others of group 0 are the program's.
inline constexpr std::string_view controller_prefix = "\xff\xfeSH";

inline constexpr std::string_view map_has_changed = "the shard map has changed meanwhile";

using member_list = std::vector<group_member>;

/// A `shard_change` whose nodes are named with their disks.
struct change_command {
  shard_change::kind what = shard_change::kind::rebalance;
  std::vector<group_id> groups = {};
  std::vector<group_member> nodes = {};
  shard_id shard = 0;
  std::uint32_t replicas = 0; ///< Counts for the first rebalance only.
  /// If given, the change is refused unless this is the newest configuration's number.
  std::optional<std::uint64_t> based_on = {};
  bool pins = false; ///< Of a move: see `placement_notes::pinned`.
};

/// A whole configuration, as the planner has chosen it.
struct shard_plan {
  std::uint64_t based_on = 0; ///< It is refused unless this is the newest configuration's number.
  std::uint32_t replicas = 0;
  std::vector<member_list> groups;   ///< The joined ones. Those that do not exist are created.
  std::vector<std::uint32_t> wanted; ///< By shard: an index into `groups`.
  placement_notes notes;
};

/// Appends a plan. Nothing may follow it: see `put_notes`.
void put_plan(std::string& out, const shard_plan& plan);
[[nodiscard]] shard_plan take_plan(number_reader& in);

[[nodiscard]] std::string encode(const shard_plan& plan);
[[nodiscard]] std::string encode(const change_command& change);
[[nodiscard]] bool is_plan(std::string_view command);
/// Returns the command that ends an open move. It does nothing if the move has ended already.
[[nodiscard]] std::string close_command(shard_id shard, std::uint64_t move, bool has_moved);
/// These two encode the commands of `feature::unsafe_recovery`.
[[nodiscard]] std::string encode(const give_up_command& command);
[[nodiscard]] std::string close_command(shard_id shard, std::uint64_t move, salvage_end how);
[[nodiscard]] std::string map_query(std::optional<std::uint64_t> number = {});
/// Reads the answer to a change, or to `map_query`.
[[nodiscard]] shard_result read_result(std::string_view answer);

// Two refusals of a rebalance, with their remedies.
[[nodiscard]] std::string too_few_nodes(std::uint32_t replicas, std::size_t nodes);
[[nodiscard]] std::string rebalance_under_way(const shard_map& map);

/// Returns `wanted` with counts at most one apart. It moves the fewest shards, and breaks ties by id.
[[nodiscard]] std::vector<group_id> balanced(std::vector<group_id> wanted, const std::set<group_id>& joined);

class controller {
public:
  static constexpr std::size_t kept_configurations = 1000;

  explicit controller(std::uint32_t shards);
  /// Starts from an existing map, for a dry run.
  explicit controller(shard_map map) : map_{std::move(map)} {}

  /// Both take content that begins with `controller_prefix`, and return the answer. They refuse malformed content.
  [[nodiscard]] std::string apply(std::string_view content);
  [[nodiscard]] std::string query(std::string_view content) const;

  [[nodiscard]] const shard_map& map() const { return map_; }
  [[nodiscard]] std::string save() const;
  /// Throws `std::runtime_error` if `save` did not write these bytes.
  [[nodiscard]] static controller load(std::string_view bytes);

private:
  // Each returns why it refuses, or changes the map and returns nothing.
  [[nodiscard]] std::string execute(const change_command& change);
  [[nodiscard]] std::string place(const shard_plan& plan);
  [[nodiscard]] std::string rebalance(const change_command& change);
  [[nodiscard]] std::string create(const change_command& change);
  [[nodiscard]] std::string move(const change_command& change);
  [[nodiscard]] std::string remove(const change_command& change);

  /// Creates the group unless one has these members.
  [[nodiscard]] group_id group_with(const member_list& members);
  void close(shard_id shard, std::uint64_t move, bool has_moved);
  void open_moves();

  shard_map map_;
  std::deque<shard_configuration> earlier_; ///< Oldest first.
  std::map<group_id, shard_id> last_moved_; ///< By source. Its shards take turns, so a dead target blocks no other.
};

} // namespace troupe::sharding
