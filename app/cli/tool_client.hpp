/// \file
/// How `status`, `member`, `transfer` and `upgrade` choose a node from `--at`, and talk to it.
#pragma once

#include "actors/client/cluster_connection.hpp"
#include "app/cli/node_status.hpp"
#include "app/cli/options/exit_code.hpp"
#include "app/cli/server_access.hpp"
#include "app/cli/status_over_http.hpp"

#include <functional>
#include <string>
#include <variant>
#include <vector>

namespace troupe {

/// Returns a connection to any node of `at`. With several, each gets a share of `timeout` for its first reply.
/// The subcommands never wrap a command in `TROUPE.ONCE`: it would raise the feature level.
[[nodiscard]] cluster_connection connection_to(const endpoint_list& at, const server_access& access, duration timeout);

/// Returns how a subcommand ends that has found no usable node.
[[nodiscard]] exit_code exit_code_of(const no_status& none);

/// Returns whether a node has refused the login. Another may accept it, since each has its own password and TLS mode.
[[nodiscard]] bool is_login_refusal(const resp_reply& reply);

/// Like `cluster_connection::call`, but also moves on from each node that refuses the login.
[[nodiscard]] cluster_connection::result call_past_logins(cluster_connection& nodes,
                                                          const cluster_connection::command_list& commands,
                                                          retry_policy policy, duration timeout);

class tool_client {
public:
  tool_client(const endpoint_list& at, const server_access& access, duration timeout);

  /// Without this call, an HTTP port gives an error at once.
  void allow_http(http_use use = http_use::status) { http_use_ = use; }

  /// Asks the nodes in turn for their status, and stays with the first that knows a leader and `is_preferred`.
  /// Failing that, it takes the one with the most useful reply. Returns that node's status.
  [[nodiscard]] std::variant<node_status, no_status>
  choose(const std::function<bool(const node_status&)>& is_preferred = {});

  /// Sends `command` to the chosen node. If that one has certainly not run it, the others are tried, once each.
  [[nodiscard]] resp_reply call(const std::vector<std::string>& command);

  /// Sends `command` to the nodes in turn, until one does not refuse it or `deadline` has come.
  /// It must be harmless to repeat.
  [[nodiscard]] cluster_connection::result call_any(const std::vector<std::string>& command, instant deadline);

  /// Returns a status for a subcommand that waits. It leaves a node that has had no leader for half its share of
  /// the timeout. Not at once: a hand-over has such a moment, and the next node may hang.
  [[nodiscard]] std::variant<node_status, no_status> poll_status(instant deadline);

  /// Returns the address of the chosen node.
  [[nodiscard]] const endpoint& address() const { return nodes_.addresses()[nodes_.position()]; }
  [[nodiscard]] bool has_connected() const { return nodes_.has_connected(); }

private:
  /// Tries HTTP if the present address does not speak RESP.
  [[nodiscard]] cluster_connection::result try_once(const std::vector<std::string>& command, retries::deadlines until);
  /// Tries each node once, from the chosen one on. If all fail, it stays with the one that has said most.
  [[nodiscard]] cluster_connection::result try_each(const std::vector<std::string>& command,
                                                    std::optional<instant> repeats_until);

  cluster_connection nodes_;
  duration timeout_;
  server_access access_;
  http_use http_use_ = http_use::none;
  std::optional<instant> leaderless_since_; ///< Of the chosen node, by `poll_status`.
};

} // namespace troupe
