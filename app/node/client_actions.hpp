/// \file
/// What a command wants done beyond its own connection.
#pragma once

#include "actors/link/tickets.hpp"
#include "actors/shards/map/shard_view.hpp"
#include "troupe/shared_bytes.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace troupe::resp {

namespace client_action {

/// The node's status is to be passed to the connection.
struct fetch_status {};
/// The result is to be passed to the connection.
struct change_members {
  std::shared_ptr<const prepared_change> change;
};
/// Likewise.
struct change_shards {
  shard_change change;
};
/// The outcome is to be passed to the connection.
struct raise_level {
  feature_level level;
};
/// Data groups are to change their leader. This node need not lead them.
struct hand_over {
  sharding::transfer_order of_groups;
};
/// The leader is to kill the script that it has reported so.
struct kill_script {
  evaluation_report of;
};
struct apply_settings {}; ///< CONFIG SET has changed `node_state::settings`.
struct apply_pause {};    ///< `node_state::paused` has changed.

struct kill {
  std::uint64_t client;
};
struct unblock {
  std::uint64_t client;
  bool with_error;
};
/// An invalidation for another client, in its protocol.
struct push {
  std::uint64_t client;
  std::string message;
};
struct feed_monitors {
  shared_bytes line;
};

struct log_message {
  std::string text;
};
/// An option was accepted, and has no effect.
struct log_ignored {
  std::string option;
};
struct log_failed_login {};
struct audit {
  std::string user;
  std::string subcommand; ///< Refusals are throttled by it.
  std::string command;    ///< Without secrets.
  bool is_allowed;
};

/// Has the shards report their changed keys. If the client waits, `reports_arrived` follows those so far.
struct await_reports {
  bool is_waiting = true;
};

} // namespace client_action

/// The server executes them in order, before the connection's next command.
using client_actions =
    std::vector<std::variant<client_action::fetch_status, client_action::change_members, client_action::raise_level,
                             client_action::hand_over, client_action::apply_settings, client_action::apply_pause,
                             client_action::kill, client_action::unblock, client_action::push,
                             client_action::feed_monitors, client_action::log_message, client_action::log_ignored,
                             client_action::log_failed_login, client_action::audit, client_action::change_shards,
                             client_action::kill_script, client_action::await_reports>>;

} // namespace troupe::resp
