/// \file
/// The nodes of a sharded cluster in the simulator. All of them learn a committed change of members at once.
#pragma once

#include "actors/members/messages.hpp"
#include "actors/shards/shard_actor.hpp"
#include "persistence/log_storage.hpp"
#include "stage/disk/delayed_storage.hpp"
#include "stage/disk/simulated_disk.hpp"
#include "stage/network/packet_network.hpp"
#include "stage/shards/shard_ledger.hpp"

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
  [[nodiscard]] shard_ledger& ledger() { return ledger_; }
  [[nodiscard]] const membership& roster() const { return roster_; }

  [[nodiscard]] bool is_alive(peer_id id) const { return nodes_.at(id).life.has_value(); }
  /// Each does nothing if the node is in that state already. A crash is a loss of power.
  void start(peer_id id);
  void crash(peer_id id);
  /// The node's shard actor handles nothing for so long, while its peers go on.
  void pause(peer_id id, duration span);
  void set_clock_error(peer_id id, duration error) { nodes_.at(id).clock_error = error; }
  [[nodiscard]] disk_valve& valve(peer_id id) { return *nodes_.at(id).valve; }
  /// Gives the node an empty disk, as an operator would, once that is accepted. Ends when that has joined.
  script replace_disk(peer_id id);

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
    std::shared_ptr<simulated_disk> disk;
    std::shared_ptr<disk_valve> valve = std::make_shared<disk_valve>();
    std::map<group_id, std::shared_ptr<durable_model>> models;
    std::set<group_id> replicas; ///< All that have ever sent a message from this disk.
    std::vector<std::weak_ptr<delayed_storage>> stores;
    std::map<group_id, std::weak_ptr<sharding::host>> hosts;
    duration clock_error{};
    std::shared_ptr<const sharding::shard_view> view;
    std::optional<running_parts> life;
  };

  void give_new_disk(peer_id id);
  [[nodiscard]] std::shared_ptr<storage> open_log(peer_id id, group_id group, const std::string& path,
                                                  const log_options& options);
  [[nodiscard]] caf::actor spawn_program(peer_id id);
  void send_links(peer_id id);
  void note_roster(const membership& committed);
  void check_message(const peer_message& message);
  [[nodiscard]] peer_id any_alive(peer_id but);

  sharded_cluster_options options_;
  stage_runtime runtime_;
  dice chance_;
  packet_network network_{runtime_, chance_.fork()};
  shard_ledger ledger_{runtime_.judge(), options_.shards.shards};
  membership roster_;
  std::map<peer_id, node> nodes_;
  std::vector<std::shared_ptr<simulated_disk>> old_disks_; ///< The actors of crashed nodes run out on these.
  std::map<group_id, std::map<term_number, peer_id>> leaders_;
  std::map<group_id, std::vector<group_member>> group_members_;
  std::uint64_t senders_ = 0;
  bool has_ended_ = false;
};

} // namespace troupe
