/// \file
/// One connection to any of several nodes, with its login and its retries. Every node forwards, so none is preferred.
#pragma once

#include "actors/client/resp_client.hpp"
#include "actors/client/retries.hpp"

#include <optional>
#include <string>
#include <vector>

namespace troupe {

/// Returns the AUTH command, or no words if both arguments are empty.
[[nodiscard]] std::vector<std::string> login_command(const std::string& user, const std::string& password);

class cluster_connection {
public:
  using command_list = std::vector<std::vector<std::string>>;

  struct result {
    std::vector<resp_reply> replies; ///< One for each command. A failed login is the reply to all.
    try_outcome outcome = try_outcome::unreachable;
    endpoint from = {};
    bool may_have_run = false; ///< Some try ended without a clear reply.
  };

  /// `addresses` is not empty. `login` may be empty, and `credentials` null. Does not connect yet.
  cluster_connection(std::vector<endpoint> addresses, std::vector<std::string> login,
                     tls::shared_credentials credentials, duration try_timeout);

  /// Pipelines `commands`. While `policy` and `timeout` allow, a failure of one sends all to the next address.
  /// If it gives up, it returns the most informative failure.
  [[nodiscard]] result call(const command_list& commands, retry_policy policy, duration timeout);

  /// Makes one try at the present address, and connects if need be.
  [[nodiscard]] result try_once(const command_list& commands, retries::deadlines until);

  /// Makes that address the present one. `position` counts round the list.
  void move_to(std::size_t position);
  /// Later commands go to this database.
  void select(unsigned database);

  [[nodiscard]] const std::vector<endpoint>& addresses() const { return addresses_; }
  [[nodiscard]] std::size_t position() const { return position_; }
  /// Returns whether any node has ever accepted a connection.
  [[nodiscard]] bool has_connected() const { return has_connected_; }
  /// For commands that must not go to a new connection.
  [[nodiscard]] resp_client& present_connection() { return connection_; }

private:
  /// Returns nothing once the connection is ready, and otherwise the failure.
  [[nodiscard]] std::optional<resp_reply> open(instant deadline);

  std::vector<endpoint> addresses_;
  std::vector<std::string> login_;
  tls::shared_credentials credentials_;
  duration try_timeout_;
  unsigned database_ = 0;
  std::size_t position_ = 0;
  resp_client connection_;
  bool has_connected_ = false;
};

} // namespace troupe
