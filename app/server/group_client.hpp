/// \file
/// What the server asks group 0 by itself: the peer's status, the users, and whether reads are served.
#pragma once

#include "app/connection/submissions.hpp"
#include "app/node/node_state.hpp"
#include "app/server/server_events.hpp"
#include "app/server/timers.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace troupe::resp {

class group_client {
public:
  /// All arguments must outlive it.
  group_client(node_state& node, timers& alarms, submissions& to, server_output& out)
      : node_{node}, timers_{alarms}, submissions_{to}, out_{out} {}

  /// Takes the outcomes of `own_users` and `own_probe`.
  void receive(const operation_outcome& ended);

  /// Does nothing while a request is under way.
  void request_status();
  /// One request to the peer serves all clients that want its status.
  void fetch_status(std::uint64_t client);
  /// Ends that request, and returns the clients that it was for.
  [[nodiscard]] std::vector<std::uint64_t> end_status_request();
  /// The peer has stopped. Returns the clients whose status was not requested yet.
  [[nodiscard]] std::vector<std::uint64_t> lose_peer();

  /// Asks the leader for the users, and reports the version that this node enforces. Goes on asking until a leader has
  /// answered, and for as long as the cluster has any users or the node has clients.
  void poll_users();
  /// Polls if the next poll is due, and else sets `timer_kind::users` for it.
  void poll_users_when_due();
  [[nodiscard]] bool has_unreported_users() const { return node_.access.table().version() > reported_users_; }

  /// Submits a linearizable read, as a client of this node would. Does nothing if one is under way or very recent.
  void probe();
  /// Returns whether the last such read has succeeded, within the second before `now`.
  [[nodiscard]] bool can_read(instant now) const;

private:
  void receive_users(const operation_outcome& ended);
  [[nodiscard]] std::optional<instant> next_user_poll() const;

  node_state& node_;
  timers& timers_;
  submissions& submissions_;
  server_output& out_;

  std::vector<std::uint64_t> status_wanted_;    ///< The clients for the next request.
  std::vector<std::uint64_t> status_requested_; ///< The clients of the request under way.
  bool awaits_status_ = false;
  bool awaits_users_ = false;
  instant users_asked_at_;           ///< When the last query for the users began,
  instant users_answered_at_;        ///< and when the last one ended.
  std::uint64_t reported_users_ = 0; ///< The version in the last query.
  bool is_probing_ = false;
  std::optional<instant> probed_at_; ///< When the last probe ended, if it succeeded.
};

} // namespace troupe::resp
