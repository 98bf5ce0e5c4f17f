/// \file
/// A client that goes on when a cluster has no leader for a moment, or the connection is lost.
#pragma once

#include "actors/link/endpoint.hpp"
#include "app/cli/resp_client.hpp"
#include "app/cli/server_access.hpp"

#include <optional>
#include <string>
#include <vector>

namespace troupe::backup {

/// The server knows no leader, or not what became of a command: asked again, it may well answer.
[[nodiscard]] bool is_no_leader(const resp_reply& why);

/// Asks again for as long as `patience` allows: so only for what may be carried out twice.
class patient_client {
public:
  patient_client(endpoint to, server_access access, duration patience);

  [[nodiscard]] resp_reply ask(const std::vector<std::string>& words) { return ask_all({words}).front(); }
  /// One answer for each command. Sends all of them again if one of them was not answered. The last answers are given
  /// if patience is over.
  [[nodiscard]] std::vector<resp_reply> ask_all(const std::vector<std::vector<std::string>>& commands);

  /// For what may not be carried out twice: asks again only if it certainly was not.
  [[nodiscard]] resp_reply ask_once(const std::vector<std::string>& words);

  /// Queues the commands behind MULTI and discards them, so that none runs. Returns the node's reply to each, or no
  /// replies if it refuses MULTI.
  [[nodiscard]] std::vector<resp_reply> queue_and_discard(std::vector<std::vector<std::string>> commands);

  /// What is asked from now on is asked of this database.
  void use(unsigned database);

private:
  /// Empty, or why not.
  std::optional<resp_reply> open(instant until);

  endpoint to_;
  server_access access_;
  duration patience_;
  unsigned database_ = 0;
  resp_client client_;
  bool has_connected_ = false;
};

} // namespace troupe::backup
