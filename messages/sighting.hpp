/// \file
/// What a node's links see of the process of another node. No CAF.
#pragma once

#include "troupe/types.hpp"

#include <cstdint>

namespace troupe {

/// There are two links between two nodes: each dials the other.
enum class link_sight : std::uint8_t {
  outward_open,   ///< This node has dialed the other, and believes it.
  outward_closed, ///< The other side has closed that link. It is dialed again at once.
  inward_open,    ///< The other has dialed this node, and is believed.
  inward_closed,  ///< The other side has closed that link.
  refused         ///< Nobody answers where the other node was dialed again.
};

/// Links say only what the other side has done: that nothing is heard of it, or that a link was ended here, is no
/// sight.
struct link_sighting {
  peer_id peer;
  link_sight what = link_sight::refused;
  std::uint64_t boot = 0;  ///< Of an open link: counts the starts of the other node.
  duration dial_time = {}; ///< Of an open outward link: how long it took to open. It grows with the distance.
};

} // namespace troupe
