/// \file
/// A node in the simulator: the production actors of one peer or of many groups, over a simulated network and a slow
/// disk, through all its lives.
#pragma once

#include "actors/node.hpp"
#include "actors/shards/shard_actor.hpp"
#include "stage/checkers/safety_checker.hpp"
#include "stage/disk/directory_disk.hpp"
#include "stage/disk/node_disk.hpp"
#include "stage/network/switchboard.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace troupe {

/// What a sharded node needs besides.
struct stage_shard_parts {
  directory_disk* disk = nullptr; ///< The node's own.
  std::function<sharding::setup()> setup;
  /// Returns the model of a replica's log, which is being opened or created.
  std::function<std::shared_ptr<durable_model>(group_id, bool is_new)> model_of;
  /// Spawns the shard actor into `shards`, and returns group 0's actors. So the labs link a node without any of that.
  std::function<peer_troupe(std::optional<sharding::shard_node>& shards, sharding::shard_node_parts, peer_parts root,
                            const membership&, const level_parts&)>
      spawn;
  /// Returns the state machine that takes the place of a data group's own.
  std::function<std::shared_ptr<state_machine>(group_id, const std::shared_ptr<sharding::host>&)> wrap_host;
};

/// What a host of groups needs besides.
struct stage_host_parts {
  struct actors {
    peer_troupe root;
    link_receiver inbox;
    node_actor whole;
  };

  directory_disk* disk = nullptr; ///< The node's own.
  delayed_storage::model_finder model_of;
  /// Spawns the host's actors around group 0's peer. So the labs link a node without any of that.
  std::function<actors(peer_parts root, const membership&, level_parts)> spawn;
};

/// What a node of the simulator is made of. Runtime, network and checker must outlive it.
struct stage_node_parts {
  stage_runtime& runtime;
  switchboard& network;
  safety_checker& checker;
  peer_id self;
  group_id group;
  configuration members;
  /// `seed` is drawn anew for each life.
  peer_options options;
  std::unique_ptr<node_disk> disk;
  sync_latency latency;
  dice chance;
  /// Hears each committed command as it is delivered.
  std::function<void(const applied_command&)> on_command;
  /// Hears each snapshot that takes the place of commands.
  std::function<void(const installed_snapshot&)> on_snapshot = {};
  /// Makes the state machine of each life around the one that delivers to `on_command`; if empty, it is that one.
  std::function<std::shared_ptr<state_machine>(std::shared_ptr<state_machine> delivering)> machine = {};
  /// Hears that the node ended itself, and why. If empty, that is a broken promise.
  std::function<void(const std::string& why)> on_end = {};
  /// With it, the peer is that of group 0, and each start needs `known` members.
  std::optional<stage_shard_parts> shards = {};
  /// Returns a service that handles each command and snapshot behind the hooks above, and replies to the applier.
  std::function<caf::actor()> next_service = {};
  /// The applier delivers `applied_commands`, and so `next_service` gets them. Not with `machine`.
  bool takes_batches = false;
  /// Tells its actors from those of another cluster's node with the same id.
  std::size_t cluster = 0;
  /// With it, the peer is that of the catalog, and each start needs `known` members.
  std::optional<stage_host_parts> host = {};
};

class stage_node {
public:
  explicit stage_node(stage_node_parts parts);

  /// Puts a history on the disk before the first life.
  void preload(hard_state vote, std::vector<entry_batch> log);

  /// Makes the actors and sets them going. The node must not be alive. For the arguments, see `make_peer`.
  void start(const std::optional<membership>& known = {}, const level_parts& levels = {});
  /// Makes the actors, silent: they wait for `begin`.
  void make(const std::optional<membership>& known = {}, const level_parts& levels = {});
  void begin_playing();
  /// The power goes. Without `loses_power`, only the process of a node with many groups ends.
  void crash(bool loses_power = true);

  /// This life and all later ones get a link to a node that `members` did not name.
  void introduce(peer_id other);
  /// Sets `takes_batches` for the next lives.
  void take_batches(bool takes) { parts_.takes_batches = takes; }

  /// Whether all actors of this life have ended and its store is nobody's any more, though the node was not crashed.
  [[nodiscard]] bool is_over() const;

  [[nodiscard]] bool alive() const { return life_.has_value(); }
  [[nodiscard]] peer_id id() const { return parts_.self; }
  [[nodiscard]] process_id process() const { return {parts_.self, parts_.cluster}; }
  [[nodiscard]] const peer_options& options() const { return parts_.options; }
  [[nodiscard]] const peer_actor& peer() const { return life_->actors.peer; }
  /// What links and operators send to: the node's switch, or else the peer.
  [[nodiscard]] link_receiver inbox() const { return life_->inbox ? life_->inbox : link_receiver{peer()}; }
  [[nodiscard]] node_actor handle() const { return life_->whole ? life_->whole : node_actor{peer()}; }
  /// Null unless the node is alive and sharded.
  [[nodiscard]] const sharding::shard_node* shards() const {
    return life_ && life_->shards ? &*life_->shards : nullptr;
  }
  /// The links of this life, which a switch gets with the members. Empty unless the node has many groups.
  [[nodiscard]] const std::map<peer_id, raft_actor>& links_of_shards() const { return life_->links_of_shards; }
  /// The `group_member::since` of a sharded node's last start.
  [[nodiscard]] std::uint64_t since() const { return since_; }
  [[nodiscard]] const applier_actor& applier() const { return life_->actors.applier; }
  [[nodiscard]] const caf::strong_actor_ptr& service() const { return life_->service; }
  [[nodiscard]] const persister_actor& persister() const { return life_->actors.persister; }
  /// The course's Start() and GetState(). Nothing from a node that is not alive, or was stopped.
  [[nodiscard]] std::optional<start_reply> begin_agreement(shared_bytes command);
  [[nodiscard]] std::optional<peer_state> state();
  /// The course's Snapshot(): may be called while the service is being told something.
  void take_snapshot(log_index index, std::string state);
  [[nodiscard]] disk_valve& valve() { return *valve_; }
  [[nodiscard]] const durable_model& disk() const { return *model_; }
  /// The models of all its logs: that one, and those of its replicas of data groups.
  [[nodiscard]] std::map<group_id, const durable_model*> logs() const;
  /// A fault has taken the disk: what the next life lacks is no loss.
  void forgive();
  /// Whether the disk lies about syncs, or did until the power went last.
  void doubt(bool doubts);

private:
  struct life {
    peer_troupe actors;
    caf::strong_actor_ptr service;
    std::shared_ptr<delayed_storage> storage;
    std::optional<sharding::shard_node> shards = {};
    std::map<peer_id, raft_actor> links_of_shards = {};
    link_receiver inbox = {};
    node_actor whole = {};
  };

  void make_with_switch(peer_parts root, const membership& known, const level_parts& levels, life& made);
  [[nodiscard]] std::shared_ptr<storage> open_replica(group_id group, std::unique_ptr<two_step_storage> log,
                                                      bool is_new);
  void end_all_actors();

  stage_node_parts parts_;
  std::shared_ptr<durable_model> model_;
  std::shared_ptr<disk_valve> valve_;
  std::optional<life> life_;
  std::map<group_id, std::shared_ptr<durable_model>> replica_models_; ///< Deleted ones too.
  std::vector<std::weak_ptr<delayed_storage>> replica_stores_;        ///< Of this life.
  std::uint64_t since_ = 0;
  bool is_doubted_ = false;
};

} // namespace troupe
