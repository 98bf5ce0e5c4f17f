/// \file
/// What each node's links know: who it is, whom it has met, and who the members are. They judge as in production.
#pragma once

#include "actors/link/hello.hpp"
#include "actors/members/messages.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

class stage_world;

class stage_identities {
public:
  explicit stage_identities(stage_world& world);

  /// All nodes have started, and meet before anything goes wrong, as nodes do that were once set up together.
  void meet(const membership& founders);
  /// A life of the node has begun, with those levels.
  void begins(peer_id id, node_levels levels);
  void ends(peer_id id);
  /// The node, which is down, has an empty disk and a ticket.
  void invite(peer_id id, const membership& members, std::string ticket);
  /// The node, which is down, is the only founder of a new cluster.
  void found_anew(peer_id id, const membership& founder);
  void lose_ticket(peer_id id) { of(id).ticket.clear(); }
  void note_promise(peer_id id, feature_level level) { of(id).identity->levels.promised = level; }

  /// The node's links adopt these members, if they are newer.
  void adopt(peer_id id, const membership& members);
  /// The node's links send their members to its peer.
  void send_members(peer_id id);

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
    members_listener listener; ///< Of this life.
  };

  [[nodiscard]] const node_links& at(peer_id id) const { return nodes_[id.value() - 1]; }
  [[nodiscard]] node_links& of(peer_id id) { return nodes_[id.value() - 1]; }
  void receive_members(peer_id id, const membership& members);
  void refuse(peer_id from, peer_id to, const hello& words, const refusal_notice& notice);
  void wear_out(peer_id impostor);
  void receive_late(peer_id from, peer_id to);

  stage_world& world_;
  std::vector<node_links> nodes_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, bool> belief_; ///< By the ids and lives of both ends.
};

} // namespace troupe
