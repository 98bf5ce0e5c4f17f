/// \file
/// What is outside of a server: the connections of its clients, and its peer.
#pragma once

#include "actors/port/request_batcher.hpp"
#include "app/commands/waiting_calls.hpp"
#include "app/resp/server_settings.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <string_view>

namespace troupe::resp {

struct client_connection;
struct member_command;
struct session;

/// Sockets and actors, or what stands for them. Each call is carried out at once, and nothing of it comes back to the
/// server before that has returned to its caller.
class outside {
public:
  virtual ~outside() = default;

  /// Now, on the monotonic clock.
  [[nodiscard]] virtual instant now() const = 0;
  /// Milliseconds since 1970.
  [[nodiscard]] virtual std::int64_t unix_time() const = 0;
  /// Bytes that the process takes up, to be compared with `bound`.
  [[nodiscard]] virtual std::uint64_t memory_in_use(std::uint64_t /*bound*/) { return 0; }
  /// The log is told whether memory is full: it takes up `used` bytes, and `bound` is set.
  virtual void memory_changed(bool /*is_full*/, std::uint64_t /*used*/, std::uint64_t /*bound*/) {}
  /// This node, since it was started: clients that wait are called by it in the log.
  [[nodiscard]] virtual commands::node_start home() const { return {}; }
  /// Whether all members of the cluster know today's commands.
  [[nodiscard]] virtual bool knows_all_commands() const { return true; }
  /// Microseconds since 1970, as exact as the clock is.
  [[nodiscard]] virtual std::int64_t unix_microseconds() const { return 1000 * unix_time(); }
  /// CONFIG SET has changed something.
  virtual void settings_changed(const server_settings&) {}
  /// A line for the node's log.
  virtual void log(std::string_view) {}
  /// For the node's log, too: see `surroundings`.
  virtual void audit(const session&, std::span<const std::string_view> /*command*/, bool /*is_allowed*/) {}
  virtual void log_failed_login(const session&) {}

  // -- a client's connection -----------------------------------------------------------------------------------------

  /// It may have something to take (`outbox::hand_over`); how much of it went out is heard by `server::hear_taken`.
  virtual void say(client_connection& to) = 0;
  /// Its bytes are wanted, or not for now.
  virtual void listen(const client_connection& to, bool wanted) = 0;
  /// Whether it has sent bytes that nobody has read yet.
  [[nodiscard]] virtual bool has_unread_input(const client_connection& of) = 0;
  /// `server::look_at_waiting` is to be called after `patience_with_readers`.
  virtual void look_later() = 0;
  /// The last word is said, and perhaps not out yet: its conversation is over or dismissed. Once.
  virtual void last_word_said(const client_connection& to) = 0;
  /// That word is out, and the client has not ended its input. Returns whether its connection stays for the client to
  /// see that; if not, `part_from` follows.
  [[nodiscard]] virtual bool last_word_out(const client_connection& to) = 0;
  /// Ends the connection at once; the connection is gone afterwards. `why` is empty if nothing is wrong.
  virtual void part_from(const client_connection& whom, std::string_view why) = 0;

  /// `server::wake` is to be called then. Once more does no harm.
  virtual void wake_at(instant when) = 0;

  // -- the peer ------------------------------------------------------------------------------------------------------

  /// A batch goes to the peer.
  virtual void hand_in(request_batcher::submission batch) = 0;
  /// `server::submit_gathered` is to be called behind whatever has arrived by now.
  virtual void remind() = 0;
  /// The peer is asked for its state. `server::hear_status` or, after `status_deadline`, `hear_no_status` follows.
  virtual void ask_state() = 0;
  /// The peer leads, and is to hand that over: to this member, or to any if it is `nobody`.
  virtual void hand_over(peer_id /*to*/) {}
  /// `server::hear_member_reply` follows, unless this returns false.
  virtual bool change_members(std::uint64_t /*client*/, const member_command&) { return false; }
};

} // namespace troupe::resp
