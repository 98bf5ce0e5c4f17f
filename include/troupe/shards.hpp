/// \file
/// A node of a cluster whose state is split into shards. Each shard is a state machine of its own. Several Raft groups
/// hold the shards, and shards move between them while they serve. See docs/concepts/shards.md. Includes no CAF.
#pragma once

#include "troupe/node.hpp"
#include "troupe/shard_map.hpp"

#include <optional>

namespace troupe {

/// Makes the state machines of shards. Any thread calls it, several at a time.
class shard_factory {
public:
  virtual ~shard_factory() = default;

  /// Returns an empty state machine. It gets the same commands wherever it lives: `command::index` counts the shard's
  /// own commands, and `term` is 0. `level` is the highest at which a node has sent it a command, and at least 2.
  /// Neither `level` nor `leader_time` ever falls. It can have no agenda and no state on disk.
  [[nodiscard]] virtual std::shared_ptr<state_machine> make(shard_id shard) = 0;

  /// Takes the place of `state_machine::needs_evaluation` for all shards.
  [[nodiscard]] virtual bool needs_evaluation(std::string_view /*content*/) const { return false; }

  /// A command or query, with the machine that is about to get it.
  struct upcoming {
    const state_machine* machine;
    std::string_view content;
  };
  /// A hint, on the thread that applies. Each machine gets one operation at a time, so this is the place to load what
  /// several need into the processor's cache. It must change nothing.
  virtual void prefetch(std::span<const upcoming> /*next*/) const {}

  /// Returns whether a command only reads, and may be submitted again in place of a lost reply. It then takes effect
  /// after later commands of its node. Must depend on `content` alone. From feature level 3 on, no group keeps its
  /// reply, and only the leader gets it with `command::is_awaited`. Every replica awaits all other commands.
  [[nodiscard]] virtual bool is_repeatable(std::string_view /*content*/) const { return false; }

  /// These two take the place of `state_machine`'s for all shards. The first also holds for the node's own machine.
  /// After the cluster's switch, a shard switches ahead of its next command, or of a query that needs the version.
  [[nodiscard]] virtual program_version highest_program_version() const { return 1; }
  [[nodiscard]] virtual program_version needed_program_version(std::string_view /*content*/) const { return 1; }
};

inline constexpr std::uint32_t most_shards = 4096;
inline constexpr std::size_t longest_zone_name = 63;

/// These options must be equal on all nodes of a cluster, except for `zone`.
struct shard_options {
  /// From 1 to `most_shards`. It is fixed at founding, and a node with another number is refused.
  std::uint32_t shards = 256;
  /// The members of each group that a rebalance creates. It is fixed by the first rebalance.
  std::uint32_t replicas = 3;
  /// The cluster places its shards by itself: when it is founded, when a disk was replaced, and in repairs.
  bool places_groups = true;
  /// A replaced group is deleted once it has been empty for so long. Until then it answers late retries.
  duration deletes_after = std::chrono::minutes{1};
  /// The nodes of one zone may fail together, so a group's members come from different zones. If it is empty, this node
  /// is a zone of its own. It has at most `longest_zone_name` bytes, and counts from feature level 3 on.
  std::string zone = {};
  /// Other nodes take the replicas of a node that has been silent for so long. Nothing: never.
  /// It is positive, and counts from feature level 3 on. The value at group 0's leader decides.
  std::optional<duration> repair_after = std::chrono::minutes{10};
};

/// Every node is a member of group 0, which holds the shard map. All members of `node` concern that group.
/// `change_members` refuses to remove a node that holds shards: drain it first. `snapshot` and `backup` throw.
class sharded_node : public node {
public:
  /// Starts a node as `node` does, at feature level 2 or higher. Each replica of a data group adds two threads, and
  /// three segments of log. `machine` runs in group 0 and may be null. It can have no state on disk, and its commands
  /// must not begin with the bytes `FF FE 53 48`.
  sharded_node(node_config config, const shard_options& options, std::shared_ptr<shard_factory> factory,
               std::shared_ptr<state_machine> machine = nullptr);

  using node::read;
  using node::submit;
  using node::submit_all;

  /// Submits a command to a shard, wherever that lives. It runs at most once, also across moves and failovers.
  /// This node's commands for one shard take effect in their order. Throws `std::out_of_range` for an unknown shard.
  [[nodiscard]] std::future<outcome> submit(shard_id shard, std::string command);
  void submit(shard_id shard, std::string command, node_callback<outcome> then);

  /// Submits commands to one shard, as `node::submit_all` does. Throws as `submit` does.
  [[nodiscard]] std::future<std::vector<outcome>> submit_all(shard_id shard, std::vector<std::string> commands);
  void submit_all(shard_id shard, std::vector<std::string> commands, node_callback<std::vector<outcome>> then);

  /// Asks a shard one query, linearizably. Throws as `submit` does.
  [[nodiscard]] std::future<outcome> read(shard_id shard, std::string query);
  void read(shard_id shard, std::string query, node_callback<outcome> then);

  /// Changes where shards are wanted. Returns within about `options.client_deadline`, before they have moved.
  [[nodiscard]] shard_result change_shards(const shard_change& change);

  /// Reads the map linearizably, with the configuration `number` or else the newest. The newest 1,000 are kept.
  [[nodiscard]] shard_result read_map(std::optional<std::uint64_t> number = {});
};

} // namespace troupe
