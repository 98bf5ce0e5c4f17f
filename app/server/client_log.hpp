/// \file
/// The lines that a node logs about its clients.
#pragma once

#include "actors/support/log_throttle.hpp"
#include "app/connection/connection.hpp"
#include "app/server/server_events.hpp"
#include "app/store/replica_events.hpp"

#include <set>
#include <string>
#include <string_view>

namespace troupe::resp {

/// Lines that anybody can cause come once a minute for each host and reason.
class client_log {
public:
  /// Both must outlive the log.
  client_log(const node_state& node, server_output& out) : node_{node}, out_{out} {}

  void audit(const client_identity& who, const client_action::audit& entry);
  void failed_login(const client_identity& who);
  /// Logs each option once. `option` must not be a client's own text.
  void ignored(const std::string& option);
  void skipped_scripts(std::uint64_t count);
  void script_limit(const commands::script_limit_hit& hit);
  void debug_message(std::string_view text);
  /// Logs nothing if `why` is empty.
  void client_ended(const connection& ended, std::size_t input_bytes, std::string_view why,
                    action::log::kind level = action::log::warn);

private:
  const node_state& node_;
  server_output& out_;
  log_throttle throttle_;
  log_throttle audit_throttle_; ///< Of refused administration.
  log_throttle script_throttle_;
  std::set<std::string> ignored_;
};

} // namespace troupe::resp
