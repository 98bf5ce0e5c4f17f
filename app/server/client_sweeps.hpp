/// \file
/// The walks that a server makes over all its connections. Each takes as many turns of the loop as it needs.
#pragma once

#include "app/server/client_registry.hpp"

#include <cstdint>
#include <optional>

namespace troupe::resp {

/// Applies changed users to all connections, and closes idle and vanished ones.
/// Also closes those that fill the kernel's memory. A walk stops when the time slice is over.
class client_sweeps {
public:
  /// All arguments must outlive this object.
  client_sweeps(node_state& node, client_registry& clients, timers& alarms, const gauges& measures)
      : node_{node}, clients_{clients}, timers_{alarms}, gauges_{measures} {}

  /// Ends the connections of deleted users, if the users have changed.
  /// A connection also applies the users by itself, before its next command.
  void update_logins();
  /// Sets `timer_kind::idle`, if the setting `timeout` is on.
  void schedule_idle_check();
  /// Closes the clients that are idle for longer than `timeout`. Call it when that timer fires.
  void close_idle();
  /// Checks the clients with pending output, and no others. Call it when `timer_kind::output` fires.
  void close_vanished();
  /// Closes clients whose sockets hold much, if sockets cause a shortage. Call it after each measurement of the guard.
  void close_full_sockets();

  /// Returns whether a walk has stopped before its end. `resume` is to follow in the next turn.
  [[nodiscard]] bool is_unfinished() const { return next_login_ || next_idle_ || next_watched_ || next_socket_; }
  void resume();

private:
  template <class Visit>
  [[nodiscard]] std::optional<std::uint64_t> walk(std::uint64_t from, Visit visit);
  void resume_logins();
  void resume_idle();
  void resume_watched();
  void resume_sockets();

  node_state& node_;
  client_registry& clients_;
  timers& timers_;
  const gauges& gauges_;
  std::int64_t excess_socket_bytes_ = 0; ///< What the walk over the sockets has yet to free.
  std::int64_t full_socket_bytes_ = 0;   ///< That walk closes the sockets that hold this much.
  bool counts_input_ = false;            ///< It is the second walk, since unsent output did not explain the excess.
  std::uint64_t logins_generation_ = 0;  ///< The generation of users that the last walk began with.
  // The client at which each unfinished walk resumes.
  std::optional<std::uint64_t> next_login_;
  std::optional<std::uint64_t> next_idle_;
  std::optional<std::uint64_t> next_watched_;
  std::optional<std::uint64_t> next_socket_;
};

} // namespace troupe::resp
