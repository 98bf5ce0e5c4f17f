/// \file
/// What each node's links know: who it is, whom it has met, and who the members are. They judge as in production.
#pragma once

#include "actors/link/hello.hpp"
#include "actors/members/messages.hpp"
#include "stage/checkers/coverage.hpp"
#include "stage/cluster/node.hpp"
#include "stage/network/packet_network.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

/// Only removed nodes claim it.
inline constexpr term_number term_of_removed{1'000'000};

/// What the links need to know of their nodes, and whom they notify. `stage_world` and `scripted_cluster` supply it.
struct identity_surroundings {
  stage_runtime& runtime;
  verdict& judge;
  packet_network& network;
  dice& chance;
  std::function<stage_node&(peer_id)> node;
  std::function<const directory_disk&(peer_id)> files;
  std::function<std::uint64_t(peer_id)> life;   ///< Counts the node's starts.
  std::function<const membership&()> committed; ///< The newest members that any peer has committed.
  std::function<void(const membership&)> note_committed;
  /// The cluster refuses the node's disk for good.
  std::function<void(peer_id, sometimes mark, const std::string& why)> retire;
  std::function<bool(peer_id)> is_paused = [](peer_id) { return false; };
  std::function<bool(peer_id)> is_impostor = [](peer_id) { return false; }; ///< Its disk was wiped, or is an old copy.
  std::function<bool(peer_id)> has_lied = [](peer_id) { return false; };    ///< About syncs.
};

class stage_identities {
public:
  explicit stage_identities(identity_surroundings around) : around_{std::move(around)} {}

  /// Adds the node with the next id. It knows of these founders, and has met none.
  void add_node(const membership& founders);
  /// All founders have started, and meet before anything goes wrong. `send_members` then notifies their peers.
  void meet(const membership& founders);
  /// A life of the node has begun, with those levels.
  void begins(peer_id id, node_levels levels);
  void ends(peer_id id);
  /// The node, which is down, has an empty disk and a ticket. What is on its ways is lost.
  void invite(peer_id id, const membership& members, std::string ticket);
  /// The node, which is down, is the only founder of a new cluster.
  void found_anew(peer_id id, const membership& founder);
  void lose_ticket(peer_id id) { of(id).ticket.clear(); }
  void note_promise(peer_id id, feature_level level) { of(id).identity->levels.promised = level; }

  /// The node's links adopt these members, if they are newer.
  void adopt(peer_id id, const membership& members);
  /// The node's links send their members to its peer.
  void send_members(peer_id id);

  /// The node's links dial all members, as they do when their peer has nothing to send. A new disk so shows its ticket.
  void dial_members(peer_id id);
  /// The links of each node report to its peer what has changed about the other nodes' levels.
  void report_levels();

  /// Returns whether messages pass between two nodes: each must accept the other's hello.
  bool are_linked(peer_id from, peer_id to);
  /// Returns whether `to` accepts the hello of `from`, which its own dial has found.
  /// A node that is refused for its disk is retired.
  bool believes(peer_id from, peer_id to);
  /// A clone of the running node `original` has booted at another address, and dials `to`. Nobody dials the clone.
  /// Does nothing unless both are alive. If `to` records the clone, I14 fails at the original's next message.
  /// I14 fails at once if `to` would take newer members from the clone.
  void receive_clone(peer_id original, peer_id to);

  /// The node must be alive.
  [[nodiscard]] const link_identity& identity(peer_id id) const { return at(id).identity.value(); }
  [[nodiscard]] std::uint64_t boot_of(peer_id id) const { return at(id).identity ? at(id).identity->boot : 0; }
  [[nodiscard]] const membership& members_at(peer_id id) const { return at(id).members; }
  /// Empty once the members name the node's disk.
  [[nodiscard]] const std::string& ticket(peer_id id) const { return at(id).ticket; }
  [[nodiscard]] bool knows(peer_id id, peer_id other) const { return at(id).book.contains(other); }
  [[nodiscard]] bool all_have_seen_later(peer_id id, std::uint64_t boot) const;
  /// Returns a node that has met a life of `id` which its disk does not know; `nobody` if there is none.
  [[nodiscard]] peer_id who_met_forgotten_life(peer_id id) const;

private:
  struct node_links {
    acquaintances book; ///< Durable, as `members` and `ticket` are.
    membership members;
    std::string ticket;
    std::optional<link_identity> identity;
    std::optional<link_identity> in_last_life;
    members_listener listener;               ///< Of this life.
    std::map<peer_id, level_report> reports; ///< The last ones that its peer got, in this life.
  };

  [[nodiscard]] const node_links& at(peer_id id) const { return nodes_[id.value() - 1]; }
  [[nodiscard]] node_links& of(peer_id id) { return nodes_[id.value() - 1]; }
  [[nodiscard]] std::vector<peer_id> ids() const;
  [[nodiscard]] bool is_alive(peer_id id) const { return around_.node(id).alive(); }
  [[nodiscard]] bool can_reach(peer_id one, peer_id other) const;
  void report_level(peer_id from, peer_id to);
  void receive_members(peer_id id, const membership& members);
  void refuse(peer_id from, peer_id to, const hello& words, const refusal_notice& notice);
  void wear_out(peer_id impostor);
  void receive_late(peer_id from, peer_id to);

  identity_surroundings around_;
  std::vector<node_links> nodes_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, bool> belief_; ///< By the ids and lives of both ends.
};

} // namespace troupe
