/// \file
/// The clients of a program with versions or monitors. They are actors at production's ports, and exit now and then.
#pragma once

#include "actors/port/port.hpp"

#include <map>
#include <memory>
#include <set>

namespace troupe {

class stage_world;

class stage_ports {
public:
  explicit stage_ports(stage_world& world) : world_{world} {}

  /// A life of the node has begun.
  void open(peer_id id);
  /// From now on, each node has a port, whatever its program.
  void open_all();
  /// Returns a new port at a node. Only one with the default `reads` reports its senders' exits.
  [[nodiscard]] node_port_actor spawn(peer_id id, const read_policy& reads);
  /// Sends an operation from that client's present actor at a node.
  void send(unsigned client, peer_id id, operation_id number, call what);

  void note_command(operation_id number, const command& what);
  /// Takes the monitors behind the newest entry that any node has applied.
  void note_monitors(const monitor_table& table);
  /// Checks that a notice is true (W8).
  void check(const command& what, const down_notice& notice);
  /// L17: a healed quorum ends the monitors of all actors that are gone, and no others.
  void demand_downs(const std::set<peer_id>& healed);

private:
  struct sender {
    caf::actor handle;      ///< Null once it has exited.
    std::uint64_t life = 0; ///< Of its node.
  };

  [[nodiscard]] std::optional<sender_id> find_overdue(const std::set<peer_id>& healed, duration timeout) const;

  stage_world& world_;
  std::map<peer_id, node_port_actor> ports_;
  bool are_all_open_ = false;
  std::map<std::pair<peer_id, unsigned>, std::shared_ptr<sender>> present_;
  std::map<operation_id, std::shared_ptr<sender>> by_operation_;
  std::map<sender_id, std::shared_ptr<sender>> by_id_;
  std::vector<monitor_table::monitor> monitors_;
  std::set<peer_id> replying_; ///< Nodes that are known to reply to the leader,
  log_index replying_from_;    ///< behind this entry.
};

} // namespace troupe
