/// \file
/// What a connection remembers about its client, and the commands that ask nothing of the cluster.
#pragma once

#include "app/store/waiting_calls.hpp"
#include "app/node/access_control.hpp"
#include "app/node/caching_client.hpp"
#include "app/node/client_filter.hpp"
#include "app/node/commands.hpp"
#include "troupe/client_messages.hpp"

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::resp {

struct member_command;
struct node_records;
struct session;

/// What a conversation may ask of whoever holds all of them.
class surroundings {
public:
  virtual ~surroundings() = default;
  /// Now, on the monotonic clock.
  [[nodiscard]] virtual instant now() const = 0;
  /// Milliseconds since 1970, by this node's clock.
  [[nodiscard]] virtual std::int64_t unix_time() const = 0;
  /// The same in microseconds.
  [[nodiscard]] virtual std::int64_t unix_microseconds() const { return 1000 * unix_time(); }
  /// What all clients of the node share.
  [[nodiscard]] virtual node_records& records() = 0;
  /// A line for the node's log.
  virtual void log(std::string_view) {}
  /// A client has sent an administrative command. Its secrets are already removed.
  virtual void audit(const session&, std::span<const std::string_view> /*command*/, bool /*is_allowed*/) {}
  virtual void log_failed_login(const session&) {}
  /// CONFIG SET has changed something.
  virtual void settings_changed() {}
  /// Whether all members know the commands that releases up to 022c53a do not.
  [[nodiscard]] virtual bool knows_all_commands() const { return true; }
  /// This node, since it was started.
  [[nodiscard]] virtual commands::node_start home() const { return {}; }
  /// The node leads, and is to hand that over: to this member, or to any if it is `nobody`.
  virtual void hand_over(peer_id /*to*/) {}
  /// `conversation::hear_member_reply` follows. False if members cannot be changed here.
  virtual bool change_members(std::uint64_t /*client*/, const member_command&) { return false; }
  /// Why the cluster is not founded yet, and so has no leader; empty once it is.
  [[nodiscard]] virtual std::string_view waits_for() const { return {}; }

  // Other clients. Actions on them take effect after the current client's input is handled.

  /// A line for each that fits, as CLIENT LIST shows them, in order of id.
  [[nodiscard]] virtual std::string client_list(const client_filter& which) const = 0;
  /// Ends the connections of all that fit, but for the one that asks; returns how many there are.
  virtual std::size_t end_clients(const client_filter& which, std::uint64_t asker) = 0;
  /// Ends the command of a client that waits for elements. False if none waits.
  virtual bool unblock(std::uint64_t id, bool with_error) = 0;
  /// `node_records::paused` has changed.
  virtual void pause_changed() = 0;
  /// A line for all that said MONITOR.
  virtual void tell_monitors(std::string_view line) = 0;
  /// A message of RESP3 for another client; one that does not speak that is not told. False if there is no such client.
  virtual bool pass_message(std::uint64_t, std::string_view) { return false; }
};

/// A connection, as its node knows it.
struct client_identity {
  std::uint64_t id = 0;      ///< Rises; unique until the node restarts.
  std::string address;       ///< `host:port` of the client.
  std::string local_address; ///< `host:port` it came to.
  instant since;             ///< When it came.
  client_origin origin = {};
};

/// A client's own settings.
struct session {
  client_identity who;
  std::string name;
  std::string library_name;
  std::string library_version;
  std::uint8_t database = 0;
  bool resp3 = false;
  bool is_muted = false;    ///< CLIENT REPLY OFF.
  unsigned until_heard = 0; ///< CLIENT REPLY SKIP: 2 as of that command, 1 as of the next, which gets no reply.
  login as = {};
  bool is_monitor = false;  ///< It hears what others ask.
  bool is_kept = false;     ///< CLIENT NO-EVICT.
  bool is_leaving = false;  ///< Its connection is to end behind the present reply.
  std::unique_ptr<caching_client> caching = {}; ///< CLIENT TRACKING; null: it is off.
  read_policy reads = {read_policy::kind::local}; ///< TROUPE READS.

  /// Whether the command being carried out gets no reply.
  [[nodiscard]] bool gets_no_reply() const { return is_muted || until_heard == 1; }
};

/// CLIENT GETREDIR: who is told of changes instead of the client; 0: nobody, -1: it does not cache.
[[nodiscard]] inline std::int64_t redirect_of(const session& client) {
  return client.caching ? static_cast<std::int64_t>(client.caching->mode().redirect) : -1;
}

/// Carries out a command that this node answers alone, without knowing the peer's state, and appends the reply in the
/// client's protocol. The command's arity is checked already, and its subcommand's.
void carry_out_locally(session& client, surroundings& around, const command_description& command,
                       std::span<const std::string_view> arguments, std::string& out);

} // namespace troupe::resp
