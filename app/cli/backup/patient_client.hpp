/// \file
/// The connection of `backup` and `restore`. It goes on when the cluster has no leader for a moment, or a node dies.
#pragma once

#include "app/cli/status_over_http.hpp"
#include "app/cli/tool_client.hpp"

#include <string>
#include <utility>
#include <vector>

namespace troupe::backup {

/// The server knows no leader, or not what became of a command: asked again, it may well answer.
[[nodiscard]] inline bool is_no_leader(const resp_reply& why) {
  return outcome_of(why) == try_outcome::refused || outcome_of(why) == try_outcome::uncertain;
}

/// Asks again for as long as `timeout` allows: so only for what may be carried out twice.
class patient_client {
public:
  patient_client(const endpoint_list& at, const server_access& access, duration timeout)
      : nodes_{connection_to(at, access, timeout)}, timeout_{timeout}, access_{access} {}

  [[nodiscard]] resp_reply ask(const std::vector<std::string>& words) { return ask_all({words}).front(); }
  /// One answer for each command. Sends all of them again if one of them was not answered. The last answers are given
  /// if that time is over.
  [[nodiscard]] std::vector<resp_reply> ask_all(const cluster_connection::command_list& commands) {
    return call(commands, true).replies;
  }
  /// Like `ask_all`, and also returns whether an earlier try may have run.
  [[nodiscard]] cluster_connection::result ask_all_repeatedly(const cluster_connection::command_list& commands) {
    return call(commands, true);
  }

  /// Sends the commands once, on the present connection. The caller repeats only those that have failed.
  [[nodiscard]] std::vector<resp_reply> try_all(const cluster_connection::command_list& commands, duration timeout) {
    return nodes_.present_connection().call_all(commands, timeout);
  }

  /// For what may not be carried out twice: asks again only if it certainly was not.
  [[nodiscard]] resp_reply ask_once(const std::vector<std::string>& words) {
    return call({words}, false).replies.front();
  }

  /// Queues the commands behind MULTI and discards them, so that none runs. Returns the node's reply to each, or no
  /// replies if it refuses MULTI.
  [[nodiscard]] std::vector<resp_reply> queue_and_discard(cluster_connection::command_list commands) {
    auto& connection = nodes_.present_connection();
    if (!ask({"MULTI"}).is_ok()) {
      connection.close();
      return {};
    }
    commands.push_back({"DISCARD"});
    auto answers = connection.call_all(commands, timeout_); // Never on a new connection, where they would run.
    if (!answers.back().is_ok())
      connection.close();
    answers.pop_back();
    return answers;
  }

  /// What is asked from now on is asked of this database.
  void use(unsigned database) { nodes_.select(database); }

  /// Returns whether an address has turned out to be an HTTP port.
  [[nodiscard]] bool has_met_http() const { return has_met_http_; }

private:
  /// At a node's HTTP port, every answer is an error that says so.
  [[nodiscard]] cluster_connection::result call(const cluster_connection::command_list& commands, bool repeats) {
    auto result = call_past_logins(nodes_, commands, policy(repeats), timeout_);
    auto& answers = result.replies;
    if (!answers.empty() && answers.front().is_lost() && answers.front().text == resp_client::other_protocol)
      if (const auto refusal =
              call_over_http(result.from, access_, http_use::none, {}, instant::clock::now() + timeout_)) {
        answers.assign(answers.size(), *refusal);
        has_met_http_ = true;
      }
    return result;
  }

  /// A frozen node is not left behind with a command: it could delete a restored key when it wakes.
  [[nodiscard]] retry_policy policy(bool repeats) const {
    return {.repeats = repeats, .waits_for_nodes = nodes_.has_connected(), .leaves_slow_nodes = false};
  }

  cluster_connection nodes_;
  duration timeout_;
  server_access access_;
  bool has_met_http_ = false;
};

} // namespace troupe::backup
