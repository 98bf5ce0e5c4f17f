/// \file
/// What a node knows of itself as a server: its settings, and what it has counted.
#pragma once

#include "app/connection/upload.hpp"
#include "app/node/access_control.hpp"
#include "app/node/command_statistics.hpp"
#include "app/node/commands.hpp"
#include "app/node/denial_log.hpp"
#include "app/node/latency_events.hpp"
#include "app/node/memory_watch.hpp"
#include "app/node/release_queue.hpp"
#include "app/node/server_settings.hpp"
#include "app/node/slow_log.hpp"
#include "app/node/subcommands.hpp"
#include "app/node/tracking.hpp"
#include "app/store/store_figures.hpp"
#include "messages/membership.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace troupe::resp {

/// Counted since the node began, or since CONFIG RESETSTAT.
struct traffic {
  std::uint64_t connections = 0;
  std::uint64_t refused_connections = 0; ///< There were too many.
  std::uint64_t input_bytes = 0;
  std::uint64_t output_bytes = 0;
};

/// The number by which `command_statistics` knows a command; a subcommand, if there is one, has its own.
[[nodiscard]] inline std::size_t number_of(const command_description& command, const subcommand* its = nullptr) {
  return its != nullptr ? all_commands().size() + static_cast<std::size_t>(its - all_subcommands().data())
                        : command.number;
}

/// Whether Redis promises that it takes little time, however large the data.
[[nodiscard]] inline bool is_fast(std::size_t number) {
  return number < all_commands().size() && all_commands()[number].flags.find("fast") != std::string_view::npos;
}

/// `get`, or `config|get`.
[[nodiscard]] inline std::string name_of_number(std::size_t number) {
  return number < all_commands().size() ? std::string{all_commands()[number].name}
                                        : all_subcommands()[number - all_commands().size()].full_name();
}

/// CLIENT PAUSE: commands are not taken before these times.
struct pause {
  instant all_until;
  instant writes_until;
};

/// All clients of the node share it.
struct node_records {
  explicit node_records(server_settings present = server_settings{}) : settings{std::move(present)} {}

  /// What INFO tells of the keys that have expired: not those before CONFIG RESETSTAT.
  [[nodiscard]] std::uint64_t expired_keys() const { return figures ? figures->expired_keys() - expired_before : 0; }
  /// Whether commands that may need more memory would be refused.
  [[nodiscard]] bool is_memory_full() const { return memory.is_full(figures && figures->is_full()); }
  /// Whether large values may go in pieces. The first release cannot read those, so a cluster that could still go back
  /// to it writes none. And a value waits in its client's input meanwhile, which must leave room for others.
  [[nodiscard]] bool allows_uploads() const {
    return !is_input_scarce
        && (members.cluster_id != 0 || members.version > 0 || (figures && figures->has_new_forms()));
  }
  void reset_statistics() {
    statistics.reset();
    seen = {};
    expired_before += expired_keys();
  }

  server_settings settings;
  command_statistics statistics{all_commands().size() + all_subcommands().size()};
  access_control access;
  denial_log denials;
  slow_log slow;
  latency_events latency;
  memory_watch memory;
  release_queue dropped;
  std::uint64_t log_window_bytes = 0; ///< Of the peer's log, as it said last: not counted against `memory.most()`.
  traffic seen;
  recent_requests requests;
  bool is_input_scarce = false;                           ///< The input of all clients takes over half of its bound.
  std::shared_ptr<const commands::store_figures> figures; ///< What the node's replica holds; null: nobody says.
  std::uint64_t expired_before = 0;
  std::shared_ptr<tracking_table> tracked = std::make_shared<tracking_table>(); ///< Which clients cache what.
  instant present; ///< When the node last looked at the clock: once for all that comes together.
  pause paused;
  std::size_t monitors = 0; ///< Clients that hear what others ask.
  bool may_have_remote_members = false;
  membership members; ///< Committed.
  [[nodiscard]] std::size_t voters() const { return members.ids().incoming.size(); }
  std::string run_id;            ///< 40 hexadecimal digits, others each time the node starts.
  std::string_view io = "epoll"; ///< How the event loop reads and writes sockets.
};

} // namespace troupe::resp
