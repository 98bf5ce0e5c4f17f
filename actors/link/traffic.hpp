/// \file
/// What a node's links report to its program about themselves. No CAF.
#pragma once

#include "troupe/types.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace troupe {

/// The link that this node dials to `peer`. The counters start with the process.
struct link_traffic {
  peer_id peer;
  bool is_up = false;
  std::uint64_t messages = 0;              ///< Raft's messages and forwarded operations that the link has accepted.
  std::uint64_t bytes = 0;                 ///< Of those messages, with their frames.
  std::uint64_t connects = 0;              ///< How often the link has come up.
  std::optional<duration> silent_for = {}; ///< Nothing if it has never been up.
  std::string trouble = {};                ///< Why it is down; empty if that is not known.
  std::uint64_t breaks = 0;                ///< How often it has come up again, although `peer` had not restarted.
  std::string last_break = {};             ///< Why it last went down.
};

/// The link that another node dials to this one.
struct inbound_link {
  bool is_up = false;
  duration silent_for{};
};

/// Has an entry for each member that has connected since this node started.
struct inbound_links {
  std::map<peer_id, inbound_link> members;
};

/// A link has come up or gone down.
struct health_changed {};

/// A health report, to all other members or from one. Links do not interpret it, and may drop it.
struct health_frame {
  std::string bytes;
  peer_id from = nobody;
};

} // namespace troupe
