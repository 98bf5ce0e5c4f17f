/// \file
/// What a node says of itself through `TROUPE STATUS`, read back.
#pragma once

#include "actors/client/resp_client.hpp"
#include "app/cli/server_access.hpp"

#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace troupe {

struct follower_status {
  peer_id id;
  log_index match;
  std::uint64_t lag = 0; ///< Entries of the leader's log that it is not known to have.
  bool connected = false;
  bool can_vote = true; ///< As far as it has told this leader.
};

struct node_status {
  peer_id id;
  std::string version;
  std::string role;
  term_number term;
  peer_id leader; ///< `nobody` if the node knows none.
  log_index commit;
  log_index applied;
  log_index last;
  log_index log_start; ///< Entries up to here are forgotten: the log begins behind it.
  log_index snapshot;
  std::uint64_t snapshot_bytes = 0;
  bool is_disk_full = false;
  std::string disk_full_cause;
  bool can_vote = true;                   ///< False: its log is to be repaired first.
  std::vector<follower_status> followers; ///< Only from a leader.
  std::string waits_for;                  ///< Why its cluster is not founded yet; empty once it is.
  std::string tls;                        ///< Its modes and when its certificate expires; empty without TLS.
  std::string tls_warning;                ///< Empty unless that is soon.
  std::string clients;                    ///< Its remote clients, in words. Empty if it serves none.
  std::string members;                    ///< Their ids, with the roles of those that are no voters.
  feature_level level = 1;                ///< In force.
  feature_level promised_level = 1;
  feature_level supported_level = 1;
  bool is_embedded = false; ///< The node runs in a program that uses the library.
  std::string program = {}; ///< The version of an embedding program, in words. Empty if it knows only one.
  peer_id not_upgraded;     ///< A member that is not known to support that level; `nobody` if all do.
  std::int64_t time_ahead_ms = 0;
  std::vector<std::pair<peer_id, std::int64_t>> clocks_off; ///< How many milliseconds each is ahead.
  std::optional<std::uint64_t> age_ms;
  std::string json; ///< As the node said it.
};

/// Reads the JSON of a node. Nothing if it is not what a node says.
[[nodiscard]] std::optional<node_status> read_status(const std::string& json);

/// As a table for people, with the numbers of the JSON.
[[nodiscard]] std::string status_table_text(const node_status& status);

/// Why there is no status.
struct no_status {
  bool reached = false; ///< Something answered, but not with a status.
  std::string why;

  /// Returns whether the node is there, but this user may not see its status.
  [[nodiscard]] bool is_forbidden() const { return why.starts_with("NOPERM"); }
};

/// Returns a line for `troupe status` if `error` refuses the password of `default`, and otherwise an empty text.
/// A node cannot name that conflict itself: it would confirm its own password to a client that has not logged in.
[[nodiscard]] std::string ignored_password_hint(const server_access& access, std::string_view error);

/// Reads the reply to `TROUPE STATUS`.
[[nodiscard]] std::variant<node_status, no_status> status_in(const resp_reply& reply);

/// Asks the node at the other end of `client`.
[[nodiscard]] std::variant<node_status, no_status> ask_status(resp_client& client, duration timeout);

/// Returns "full", or the field `disk_full_cause` if that names another cause than lack of space.
[[nodiscard]] std::string full_disk_word(const std::string& cause);

} // namespace troupe
