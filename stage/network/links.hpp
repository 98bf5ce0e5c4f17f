/// \file
/// What nodes in the simulator see of each other's processes, as production's links report it.
///
/// The network of packets knows no connections. Here there are two between any two nodes that have spoken, one dialed
/// by each: the machine of a process that is killed closes them, and refuses new ones; a machine that vanishes does
/// nothing. What a connection says travels as its messages do, behind them where order is kept, and not on a way that
/// is cut.
#pragma once

#include "messages/sighting.hpp"
#include "stage/network/packet_network.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>

namespace troupe {

/// What links of the simulator need to know of nodes, and whom they tell.
struct link_surroundings {
  stage_runtime& runtime;
  packet_network& network;
  std::function<std::uint64_t(peer_id)> boot_of; ///< Which start its process is of; 0: there is none.
  std::function<bool(peer_id)> stands_still;     ///< Its process answers nobody.
  std::function<void(peer_id observer, const link_sighting&)> tell;
};

class stage_links {
public:
  explicit stage_links(link_surroundings around) : around_{std::move(around)} {}

  /// A process begins.
  void began(peer_id id);
  /// A message has arrived, before it is heard: so there is a link.
  void carried(peer_id from, peer_id to);
  /// The process has ended, and its machine lives.
  void killed(peer_id id);
  /// Something on the way, such as a firewall that starts again, closes all connections of a node. They are dialed
  /// again.
  void reset(peer_id id);

private:
  /// What an observer knows of another node.
  struct view {
    std::uint64_t boot = 0;
    bool inward = false;
    bool outward = false;
    instant dials_again{};
  };

  [[nodiscard]] view& of(peer_id observer, peer_id remote) { return views_[{observer, remote}]; }
  void open_inward(peer_id observer, peer_id remote);
  void open_outward(peer_id observer, peer_id remote, std::uint64_t boot, instant dialed_at);
  void dial(peer_id observer, peer_id remote);
  /// Both connections, as far as the observer has any with that boot of the other.
  void close(peer_id observer, peer_id remote, std::uint64_t boot);

  link_surroundings around_;
  std::map<std::pair<peer_id, peer_id>, view> views_;
  std::set<peer_id> refuse_; ///< Machines without the process.
};

} // namespace troupe
