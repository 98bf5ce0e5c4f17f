/// \file
/// What `seam::actor` calls of the actor that derives from it.
#pragma once

#include <caf/all.hpp>

namespace troupe::seam {

/// `Context` is where an actor runs.
template <class Base, class Context>
class actor_hooks : public Base {
public:
  using Base::Base;

protected:
  /// Ends the actor's own work, in the place of `on_exit`. Then come `before_down`, the messages to its monitors, and
  /// `after_down`.
  virtual void on_end() {}
  virtual void before_down() {}
  virtual void after_down() {}

  /// Follows `make_behavior`.
  virtual void after_start() {}
  /// Returns whether it has handled the message, which CAF then does not see.
  virtual bool take_directly(caf::mailbox_element& /*message*/) { return false; }
  virtual void after_message() {}

  // Senders read these two on their own threads. So only a constructor sets them.
  Context* home_ = nullptr; ///< If set, the actor runs there, whoever sends to it.
  void (*on_arrival_)(const caf::scheduled_actor&, caf::mailbox_element_ptr&) = nullptr; ///< It may replace a message.

  bool has_direct_handlers_ = false;
};

} // namespace troupe::seam
