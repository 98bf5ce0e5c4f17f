/// \file
/// The nodes of a sharded cluster in the simulator. All of them learn a committed change of members at once.
#pragma once

#include "actors/members/messages.hpp"
#include "actors/shards/shard_actor.hpp"
#include "stage/network/links.hpp"
#include "stage/shards/shard_ledger.hpp"
#include "stage/shards/sharded_disk.hpp"

#include <list>

namespace troupe {

struct sharded_cluster_options {
  std::uint64_t nodes = 3;
  std::uint64_t voters = 3; ///< Of group 0. The other nodes are its learners.
  shard_options shards = {.shards = 10};
  peer_options peer = {};
  sharding::move_limits moves = {};
  std::size_t part_bytes = std::size_t{1} << 20;
};

class sharded_cluster {
public:
  /// Starts all nodes. Their ids count from 1.
  sharded_cluster(std::uint64_t seed, const sharded_cluster_options& options);
  ~sharded_cluster();
  sharded_cluster(const sharded_cluster&) = delete;
  sharded_cluster& operator=(const sharded_cluster&) = delete;

  [[nodiscard]] stage_runtime& runtime() { return runtime_; }
  [[nodiscard]] packet_network& network() { return network_; }
  [[nodiscard]] stage_links& links() { return links_; }
  [[nodiscard]] shard_ledger& ledger() { return ledger_; }
  [[nodiscard]] const membership& roster() const { return roster_; }

  [[nodiscard]] bool is_alive(peer_id id) const { return nodes_.at(id).life.has_value(); }
  /// Starts a member that is down. It stays down if its disk is full or ruined.
  void start(peer_id id);
  /// The node's machine loses power.
  void crash(peer_id id);
  /// The node's process ends. Its machine keeps what was written, and closes the links.
  void kill(peer_id id);
  void set_paused(peer_id id, bool is_paused);
  void set_clock_error(peer_id id, duration error) { nodes_.at(id).clock_error = error; }
  [[nodiscard]] sharded_disk& disk(peer_id id) { return *nodes_.at(id).disk; }
  /// Returns whether the node's disk must be replaced: a start has refused it, or its lie has lost data unnoticed.
  [[nodiscard]] bool is_ruined(peer_id id) const { return nodes_.at(id).is_ruined; }

  /// Asks the leader of group 0 to hand over.
  void transfer_root(peer_id to);
  /// Moves the shards off the node and removes it, as `troupe member remove` does.
  script remove(peer_id id);
  /// Invites an empty disk for the node, until that is accepted: as a replacement, or anew after `remove`.
  /// Ends when the disk has joined.
  script join_new_disk(peer_id id);

  /// Submits an operation at a node that is alive. `then` gets the result of `shard_ledger::end`, also after a crash.
  void submit(peer_id at, const lab_operation& asked, std::function<void(std::optional<std::string>)> then);
  /// The result appears once a node that is alive has answered.
  [[nodiscard]] std::shared_ptr<std::optional<shard_result>> ask(peer_id at, const sharding::ask_controller& question);

  /// Returns what the node has last reported to its program; null if it has reported nothing since its start.
  [[nodiscard]] std::shared_ptr<const sharding::shard_view> view(peer_id id) const { return nodes_.at(id).view; }
  /// Returns the node that has last sent entries of `group`; `nobody` if none has.
  [[nodiscard]] peer_id leader_of(group_id group) const;
  /// Returns the state machine of a node's replica; null if there is none.
  [[nodiscard]] std::shared_ptr<sharding::host> host_at(peer_id id, group_id group) const;
  [[nodiscard]] std::size_t replicas_on_disk(peer_id id) const;
  /// Returns how often a node has ended itself after a failed sync.
  [[nodiscard]] std::uint64_t failed_syncs() const { return failed_syncs_; }

private:
  struct running_parts {
    sharding::shard_node shards;
    peer_actor root;
    caf::actor program; ///< Receives views and committed members.
  };
  struct node {
    uuid disk_id;
    std::uint64_t since = 0;
    std::uint64_t boot = 0;
    std::uint64_t sender = 0; ///< Counts all starts and crashes of the cluster.
    sharded_disk* disk = nullptr;
    bool has_log = false;
    bool is_ruined = false;
    bool is_paused = false;
    std::set<group_id> replicas; ///< All that have ever sent a message from this disk.
    std::map<group_id, std::weak_ptr<sharding::host>> hosts;
    duration clock_error{};
    std::shared_ptr<const sharding::shard_view> view;
    std::optional<running_parts> life;
  };

  void give_new_disk(peer_id id);
  /// Throws as a start does.
  void spawn_node(peer_id id);
  [[nodiscard]] peer_parts root_parts(peer_id id);
  void stop(peer_id id, bool loses_power);
  [[nodiscard]] caf::actor spawn_program(peer_id id);
  [[nodiscard]] link_surroundings surroundings_of_links();
  void send_links(peer_id id);
  void note_roster(const membership& committed);
  void check_message(const peer_message& message);
  [[nodiscard]] peer_id any_alive(peer_id but);

  sharded_cluster_options options_;
  std::list<sharded_disk> disks_; ///< Replaced ones too: the actors of stopped nodes run out on them.
  stage_runtime runtime_;
  dice chance_;
  packet_network network_{runtime_, chance_.fork()};
  stage_links links_;
  shard_ledger ledger_{runtime_.judge(), options_.shards.shards};
  membership roster_;
  std::map<peer_id, node> nodes_;
  std::map<group_id, std::map<term_number, peer_id>> leaders_;
  std::map<group_id, std::vector<group_member>> group_members_;
  std::uint64_t senders_ = 0;
  std::uint64_t failed_syncs_ = 0;
  bool has_ended_ = false;
};

} // namespace troupe
