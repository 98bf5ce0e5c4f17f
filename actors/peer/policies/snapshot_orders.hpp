/// \file
/// The messages with which a node's program orders a snapshot, or borrows a view of the state for a backup.
#pragma once

#include "messages/application.hpp"
#include "messages/snapshots.hpp"

#include <memory>
#include <string>

namespace troupe {

/// `from` receives the replies of a submitted query. The answer is the leader's term and read index, each a u64.
struct ask_read_index {
  actor_address from;
};

/// Ends with `order_ended`, unless the peer has ended. Each order blocks a thread, which bounds their number.
struct order_snapshot {
  actor_address from;
  log_index at_least = {}; ///< The state includes this entry, and all that the peer knows to be committed.
  /// The sender reads the view itself, and then sends `view_returned`. Until then the peer takes no other view.
  bool borrows_view = false;
};

struct order_ended {
  actor_address to;
  std::string trouble = {};                          ///< Empty after a success.
  std::shared_ptr<const state_machine> machine = {}; ///< Outlives the view, even if the node stops.
  write_snapshot content = {};                       ///< Has only its mark, unless the view is borrowed.
};

struct view_returned {};

} // namespace troupe
