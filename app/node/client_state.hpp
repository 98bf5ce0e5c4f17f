/// \file
/// What a node keeps for each of its clients.
#pragma once

#include "app/commands/row.hpp"
#include "app/node/access_control.hpp"
#include "app/node/caching_client.hpp"
#include "app/node/client_filter.hpp"
#include "app/node/subscriptions.hpp"
#include "troupe/client_messages.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace troupe::resp {

struct client_identity {
  std::uint64_t id = 0;      ///< Rises; unique until the node restarts.
  std::string address;       ///< The client's `host:port`.
  std::string local_address; ///< The `host:port` that it connected to.
  instant since;             ///< When it connected.
  client_origin origin = {};
};

/// What a connection publishes after each of its steps, for CLIENT LIST and CLIENT UNBLOCK.
struct client_usage {
  std::size_t input_bytes = 0;
  std::size_t unsent_bytes = 0;
  std::size_t held_bytes = 0; ///< Of replies that wait behind an earlier one.
  std::size_t open_replies = 0;
  std::optional<std::size_t> queued_commands; ///< Nothing outside MULTI.
  std::size_t queued_bytes = 0;
  /// The memory of its transaction, watched keys, tracked prefixes, subscriptions and pending command.
  std::size_t remembered_bytes = 0;
  bool is_blocked = false; ///< By a blocking command, WAIT or DEBUG SLEEP.
  bool waits_for_elements = false;
};

/// What a client has chosen with commands. RESET restores the defaults.
struct client_options {
  std::string name;
  std::string library_name;
  std::string library_version;
  std::uint8_t database = 0;
  bool resp3 = false;
  bool is_muted = false;       ///< CLIENT REPLY OFF.
  unsigned skip_countdown = 0; ///< CLIENT REPLY SKIP: 2 during that command, 1 during the next, which gets no reply.
  bool no_evict = false;
  bool no_touch = false;
  bool reads_replicas = false; ///< READONLY.
  bool wants_only_rdb = false; ///< REPLCONF RDB-ONLY.
  login as;
  std::unique_ptr<caching_client> caching;        ///< CLIENT TRACKING; null if it is off.
  read_policy reads = {read_policy::kind::local}; ///< TROUPE READS.
  bool has_chosen_reads = false;                  ///< It has sent TROUPE READS, so it wants this very node.
};

/// How far CLIENT KILL or LIST has come. It takes several steps among many clients.
struct client_walk {
  std::uint64_t next = 0;
  std::uint64_t last = 0; ///< Clients that connect meanwhile have higher ids, and are spared.
  std::uint64_t matches = 0;
  bool matches_caller = false;
  std::string lines = {}; ///< Of CLIENT LIST.
};

/// A change of the users that a node handler waits for.
struct wanted_user_change {
  std::string entry;
  std::optional<std::string> reply = {}; ///< The entry's, once it holds at all nodes. Or an error.
  std::uint64_t version = 0;             ///< That of the users right after the entry. 0 if it was refused.
};

struct client_state : client_options {
  explicit client_state(client_identity identity) : who{std::move(identity)}, last_active{who.since} {}

  /// Returns whether the command that is being executed gets no reply.
  [[nodiscard]] bool gets_no_reply() const { return is_muted || skip_countdown == 1; }
  /// Returns the client that receives this one's invalidations; 0 if it does so itself, -1 if tracking is off.
  [[nodiscard]] std::int64_t redirect() const {
    return caching ? static_cast<std::int64_t>(caching->mode().redirect) : -1;
  }
  /// Returns whether a node handler is unfinished. It has not replied, and is called again with the same arguments.
  [[nodiscard]] bool has_unfinished_handler() const { return walk || user_change; }
  [[nodiscard]] bool fits(const client_filter& filter) const {
    const auto type = subscribed.empty() ? client_type::normal : client_type::pubsub;
    return !is_killed && filter.fits({who.id, who.address, who.local_address, type, as.user, who.since});
  }

  client_identity who;
  instant last_active;                             ///< The setting `timeout` counts from here.
  const commands::command* last_command = nullptr; ///< Null before the first one.
  client_usage usage;
  subscriptions subscribed;
  std::optional<client_walk> walk;
  std::unique_ptr<wanted_user_change> user_change;
  bool is_closing = false; ///< No further command runs. The connection ends behind the open replies.
  bool is_killed = false;  ///< CLIENT KILL or a channel rule has hit the client. Its connection is about to be closed.
};

} // namespace troupe::resp
