/// \file
/// The walks that a server makes over all its connections. Each takes as many turns of the loop as it needs.
#pragma once

#include "app/server/client_registry.hpp"

#include <cstdint>
#include <optional>

namespace troupe::resp {

/// Applies changed users to all connections, and closes idle ones. A walk stops when the time slice is over.
class client_sweeps {
public:
  /// All arguments must outlive this object.
  client_sweeps(node_state& node, client_registry& clients, timers& alarms)
      : node_{node}, clients_{clients}, timers_{alarms} {}

  /// Ends the connections of deleted users, if the users have changed.
  /// A connection also applies the users by itself, before its next command.
  void update_logins();
  /// Sets `timer_kind::idle`, if the setting `timeout` is on.
  void schedule_idle_check();
  /// Closes the clients that are idle for longer than `timeout`. Call it when that timer fires.
  void close_idle();

  /// Returns whether a walk has stopped before its end. `resume` is to follow in the next turn.
  [[nodiscard]] bool is_unfinished() const { return next_login_ || next_idle_; }
  void resume();

private:
  template <class Visit>
  [[nodiscard]] std::optional<std::uint64_t> walk(std::uint64_t from, Visit visit);
  void resume_logins();
  void resume_idle();

  node_state& node_;
  client_registry& clients_;
  timers& timers_;
  std::uint64_t logins_generation_ = 0; ///< The generation of users that the last walk began with.
  // The client at which each unfinished walk resumes.
  std::optional<std::uint64_t> next_login_;
  std::optional<std::uint64_t> next_idle_;
};

} // namespace troupe::resp
