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

  /// CAF's log and metrics show this name, so a program can filter by "troupe.*".
  [[nodiscard]] const char* name() const override { return "troupe.actor"; }

protected:
  /// Ends the actor's own work, in the place of `on_exit`. Then come `before_down`, the messages to its monitors, and
  /// `after_down`.
  virtual void on_end() {}
  virtual void before_down() {}
  virtual void after_down() {}

  /// Follows `make_behavior`.
  virtual void after_start() {}
  /// Precedes the handling of each message. At the actor's end, it is called for each message that still waits.
  virtual void note_sender(const caf::strong_actor_ptr& /*sender*/) {}
  /// Returns whether it has handled the message, which CAF then does not see.
  virtual bool take_directly(caf::mailbox_element& /*message*/) { return false; }
  virtual void after_message() {}

  /// Returns where the actor runs if `message` wakes it. CAF's clock sends without a context.
  [[nodiscard]] Context* context_for(const caf::mailbox_element& message, Context* sender) const {
    if (home_of_replies_ != nullptr && message.mid.is_response() && sender != nullptr && sender != home_)
      return home_of_replies_;
    return home_ != nullptr ? home_ : sender;
  }

  // Senders read these three on their own threads. So only a constructor sets them.
  Context* home_ = nullptr;            ///< If set, the actor runs there, whoever sends to it.
  Context* home_of_replies_ = nullptr; ///< If set, replies of actors that run elsewhere wake it there.
  void (*on_arrival_)(const caf::scheduled_actor&, caf::mailbox_element_ptr&) = nullptr; ///< It may replace a message.

  bool has_direct_handlers_ = false;
};

} // namespace troupe::seam
