/// \file
/// Finds a third node that carries this node's messages around a cut link.
#pragma once

#include "troupe/types.hpp"

#include <chrono>
#include <map>
#include <set>
#include <utility>

namespace troupe::sharding {

/// Each node reports whose frames arrive over their own links. A link is *direct* while both ends receive over it.
class relay_routes {
public:
  /// A link counts as cut after this silence. Nodes report once a second.
  static constexpr auto longest_silence = std::chrono::milliseconds{1500};

  struct changes {
    bool needs_report = false;  ///< The other nodes must learn of a link, or of a relay.
    std::set<peer_id> rerouted; ///< Operations take another way to these nodes. What was sent may be lost.
  };

  explicit relay_routes(peer_id self) : self_{self} {}

  /// Called when a message arrives over the link from `node`.
  void note_direct(peer_id node, instant now);
  /// Called when a frame of `node` arrives through `relay`.
  void note_relayed(peer_id node, peer_id relay, instant now);
  /// Takes the `senders` that `node` has reported.
  void note_senders(peer_id node, const std::set<peer_id>& senders);
  /// Called when the link from `node` has closed.
  void disconnect(peer_id node);
  /// Counts silent links as cut.
  void tick(instant now);

  /// Returns the nodes whose links to this one work, and this node.
  [[nodiscard]] std::set<peer_id> senders() const;
  [[nodiscard]] bool is_direct(peer_id node) const;
  /// Returns the relay for frames to `node`; `nobody` if the link is direct, or there is no relay.
  [[nodiscard]] peer_id relay_for_frames(peer_id node) const;
  /// Likewise for operations. They take only a way that the node's frames have proven, because a change repeats them.
  [[nodiscard]] peer_id relay_for_operations(peer_id node) const;
  /// Returns the nodes that need no relay, if this node needs one.
  [[nodiscard]] std::set<peer_id> better_connected() const;
  [[nodiscard]] changes take_changes() { return std::exchange(changes_, {}); }

private:
  struct link {
    bool is_receiving = false;
    instant received_at{};
    peer_id relayed_by = {}; ///< The relay of the node's last frame, unless that is old.
    instant relayed_at{};
    std::set<peer_id> senders = {};
    peer_id for_frames = {};
    peer_id for_operations = {};
  };

  [[nodiscard]] peer_id find_relay(peer_id node, const link& to) const;
  void choose_relays();

  peer_id self_;
  std::map<peer_id, link> links_;
  changes changes_;
};

} // namespace troupe::sharding
