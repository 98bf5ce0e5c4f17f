/// \file
/// The connections of a node: moves their output to the sockets, and keeps all of them within the node's bounds.
#pragma once

#include "app/connection/connection.hpp"
#include "app/server/byte_holders.hpp"
#include "app/server/client_log.hpp"
#include "app/server/server_events.hpp"
#include "app/server/timers.hpp"
#include "app/server/transfer_pace.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe::resp {

/// A client that reads nothing for this long, while its commands wait for that, is taken to send all of them first.
inline constexpr auto readers_timeout = std::chrono::milliseconds{100};

/// While all output is over its share of the memory limit, the greediest client may read nothing for this long.
inline constexpr auto over_share_timeout = std::chrono::seconds{1};

/// A connection, and the state of its socket.
struct client_connection {
  client_connection(const event::connected& client, node_state& node, const client_limits& limits, submissions& to)
      : socket{client.line}, core{client.who, node, limits, to} {}

  [[nodiscard]] std::uint64_t id() const { return core.client().who.id; }

  std::uint64_t socket; ///< What actions call its socket.
  connection core;
  transfer_pace pace;
  const char* space_end = nullptr; ///< Of its input buffer, when its input was last paced.
  std::optional<instant> timer;
  instant read_at; ///< When its socket last took output.
  // What the registry's sums count for this client.
  std::size_t input_bytes = 0;
  std::size_t output_bytes = 0;
  std::size_t stranger_bytes = 0; ///< Input and output before the login. They count in neither bound.
  bool is_blocked = false;

  bool is_reading = true;      ///< The socket is being read.
  bool is_slow_reader = false; ///< Its commands wait until it reads its replies.
  bool has_read = false;       ///< It has read some since it became a slow reader.
  bool is_touched = false;     ///< It has to be flushed.
  bool has_last_reply = false; ///< `action::last_reply` is out.
  bool has_input_ended = false;
  bool is_stranger = false; ///< As of the last flush.
  bool is_evicted = false;  ///< Its output was dropped to make room.
  bool awaits_turn = false; ///< It is in the server's queue.
  bool is_watched = false;  ///< It is in `client_registry::watched`.
};

/// What is left to do for a client that is gone.
struct departure {
  client_identity who;
  client_actions actions;    ///< Of commands that ran in the step in which it was closed.
  std::string entry;         ///< Ends its blocking commands. Empty if it had none.
  std::set<store_id> stores; ///< Those that need the entry.
};

/// Whoever calls a connection touches it, and flushes all touched ones at the end of the step.
/// So each connection gets one write, however many answers came for it.
class client_registry {
public:
  /// All arguments must outlive the registry.
  client_registry(const server_limits& limits, const gauges& measures, node_state& node, timers& alarms,
                  client_log& log, server_output& out)
      : limits_{limits}, gauges_{measures}, node_{node}, timers_{alarms}, log_{log}, out_{out} {}

  void add(const event::connected& client, submissions& to);
  /// Returns null if the client is gone.
  [[nodiscard]] client_connection* find(std::uint64_t id);
  /// The same, and marks the client to be flushed.
  client_connection* touch(std::uint64_t id);
  [[nodiscard]] bool has_touched() const { return !touched_.empty(); }
  [[nodiscard]] std::vector<std::uint64_t> take_touched() { return std::exchange(touched_, {}); }

  void receive(client_connection& from, const event::received& input);
  void written(client_connection& to, std::size_t bytes);
  /// Writes the connection's output, and sets its timer and its reading. May close this connection.
  void flush(client_connection& one);
  /// Counts what the connection holds now. Evicts the clients with the most output while all output is over its bound.
  /// Their output is freed at once. They stay until their flush or `close_evicted`, so callers' references hold.
  void recount(client_connection& one);
  /// Bounds input and output by the node's guard, and its memory limit; 0 is none.
  /// Evicts stalled clients while output is over its share. Call it regularly.
  void check_shares(std::uint64_t memory_limit);
  [[nodiscard]] bool has_evicted() const { return !evicted_.empty(); }
  void close_evicted();
  /// See `event::make_room`.
  void make_room(std::size_t most_clients);
  /// Returns the client that holds the most input, if all input together is over its bound. Else null.
  [[nodiscard]] client_connection* excess_input_holder() {
    return input_.sum() > bounds_.input_bytes ? &holder_of_most(input_, &client_connection::input_bytes) : nullptr;
  }
  /// Keeps more replies for slow readers that cannot send any more. Touches them.
  void check_slow_readers();

  /// Returns the clients whose sockets may hold output. The kernel itself watches the idle ones.
  [[nodiscard]] const std::set<std::uint64_t>& watched() const { return watched_; }
  /// Closes a watched client that has vanished. Stops watching one that has taken all output.
  void check_output(client_connection& one);
  /// Sets `timer_kind::output`.
  void schedule_output_check();

  /// Closes the socket at once. `why` is logged, unless it is empty.
  void close(client_connection& one, std::string_view why);
  /// The socket is closed already.
  void hung_up(client_connection& one, std::string_view trouble);
  [[nodiscard]] bool has_departures() const { return !departures_.empty(); }
  [[nodiscard]] std::vector<departure> take_departures() { return std::exchange(departures_, {}); }

  [[nodiscard]] std::size_t size() const { return connections_.size(); }
  /// Returns how many clients wait for elements.
  [[nodiscard]] std::size_t blocked() const { return blocked_; }
  /// Returns the memory for commands that have not run yet, and for clients that have not logged in.
  [[nodiscard]] std::size_t input_bytes() const {
    return input_.sum() + stranger_bytes_ + strangers_.size() * sizeof(client_connection);
  }
  /// Returns the size of all unread replies. A large value that several of them share counts once.
  [[nodiscard]] std::size_t output_bytes() const {
    return output_.sum() - std::min(output_.sum(), node_.repeated.bytes());
  }

private:
  void evict(client_connection& victim);
  void write_output(client_connection& one);
  void watch_output(client_connection& one);
  [[nodiscard]] bool is_paced(const client_connection& one) const;
  void set_timer(client_connection& one, std::optional<instant> at);
  void count(client_connection& one, std::size_t input_bytes, std::size_t output_bytes, bool is_blocked);
  [[nodiscard]] client_connection& holder_of_most(const byte_holders& holders, std::size_t client_connection::*bytes);
  void watch_slow_reader(client_connection& one);
  void finish(client_connection& one);
  void remove(client_connection& one);

  const server_limits& limits_;
  const gauges& gauges_;
  node_state& node_;
  timers& timers_;
  client_log& log_;
  server_output& out_;
  gateway_limits bounds_ = limits_.together; ///< Lowered by the memory limit.
  std::optional<instant> over_share_since_;
  std::unordered_map<std::uint64_t, client_connection> connections_; ///< By id.
  std::vector<std::uint64_t> touched_;
  std::vector<std::uint64_t> slow_readers_;
  std::vector<std::uint64_t> evicted_;
  std::vector<departure> departures_;
  std::set<std::uint64_t> strangers_; ///< Those that have not logged in.
  std::set<std::uint64_t> watched_;
  // Sums over the connections.
  byte_holders input_;
  byte_holders output_;
  std::size_t stranger_bytes_ = 0;
  std::size_t blocked_ = 0;
};

} // namespace troupe::resp
