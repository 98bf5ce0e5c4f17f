/// \file
/// What goes into `server::step` beside the peer's messages, and what comes out.
#pragma once

#include "actors/link/tickets.hpp"
#include "actors/port/request_batcher.hpp"
#include "actors/shards/map/shard_view.hpp"
#include "actors/shards/routing/routed.hpp"
#include "app/health/memory_report.hpp"
#include "app/node/client_state.hpp"
#include "app/node/memory_guard.hpp"
#include "app/protocol/limits.hpp"
#include "app/server/pending_output.hpp"
#include "app/store/replica_events.hpp"
#include "messages/feature_level.hpp"
#include "messages/timer_slack.hpp"

#include <map>
#include <memory>
#include <optional>
#include <variant>

namespace troupe::resp {

/// How long a client waits for the peer's status before it gets an error.
inline constexpr auto status_deadline = std::chrono::seconds{5};

/// What the clients of a node may take up.
struct server_limits {
  client_limits each;
  gateway_limits together;
  gather_limits gather;
  /// A small batch waits for the answer to the batch before it, at most this long after that one left. Each batch costs
  /// messages and a sync on every node, so fewer of them serve more clients. With nothing under way, none waits.
  duration batch_wait{};
  /// A connection stays open behind its last reply: closing it on unread bytes would reset it, and lose that reply.
  bool lingers = true;
  bool is_sharded = false;
  /// A client with pending output is closed once its machine has been silent for this long. 0: never.
  duration vanished_after{};
};

/// A timer that the server has asked for.
struct server_due {
  enum kind : std::uint8_t {
    submit, ///< Comes behind all that has arrived by now, so that this goes as one batch.
    slow_readers,
    next_turn, ///< Comes when the other actors and the sockets have had their turn.
    alarm
  } what = submit;
};

/// An event that names a `client` who is gone does nothing.
namespace event {

/// The client's id must be new. Actions name its connection by `line`.
struct connected {
  client_identity who;
  std::uint64_t line = 0;
};
struct received {
  std::uint64_t client;
  std::string_view bytes;
  bool has_certificate = false;
};
struct written {
  std::uint64_t client;
  std::size_t bytes;
};
/// No more bytes will come. The client still gets its replies.
struct input_ended {
  std::uint64_t client;
};
/// What the client has asked for keeps its place, and is answered to nobody.
struct hung_up {
  std::uint64_t client;
  std::string_view trouble = {};
};
/// The client gets the error behind its replies, and its connection ends.
struct dismiss {
  std::uint64_t client;
  std::string_view error;
};
struct members_changed {
  std::uint64_t client;
  change_result result;
};
struct level_decided {
  std::uint64_t client;
  level_outcome outcome;
};
struct watch_memory {};  ///< From now on the leader writes to the log whether memory is full.
struct poll_users {};    ///< The node asks for the users before any client needs them.
struct probe {};         ///< Somebody wants to know whether the node can serve reads.
struct update_clocks {}; ///< Brings `node_state`'s times up to date, as every event does.
struct no_status {};     ///< The peer did not report its status in time.
struct peer_lost {};
/// The recent reports of the other nodes. Those that are silent, or install a snapshot of group 0, are missing.
struct memory_reported {
  std::map<peer_id, memory_report> reports;
};
struct leader_changed {
  peer_id leader; ///< `nobody` if none is known.
  term_number term = {};
};
/// Another client is about to connect. The oldest that have not logged in are closed, if that makes room for it.
struct make_room {
  std::size_t most_clients;
};
struct stop {}; ///< Each connection ends behind the replies to what the node has read from it.

} // namespace event

namespace action {

/// Names a part of `server_output::bytes`. `event::written` reports how much of it went out.
struct write {
  std::uint64_t line;
  std::size_t from;
  std::size_t count;
};
struct read {
  std::uint64_t line;
  bool is_wanted;
  bool is_little = false; ///< The client has not logged in: each read is to bring a few KiB at most.
};
/// The client gets no further reply. Those it has may not be out yet.
struct last_reply {
  std::uint64_t line;
  bool has_input_ended;
  bool is_hurried; ///< It is dismissed, or has not logged in. Others may take any time to read, as after `QUIT`.
};
/// All replies are out. The connection stays, so that the client can read them.
struct end_output {
  std::uint64_t line;
};
/// The server has forgotten that client. `why` is empty if nothing is wrong.
struct close {
  std::uint64_t line;
  std::string_view why;
};
struct set_timer {
  server_due due;
  duration after;
  timer_slack slack = {};
};
/// A `node_status` is to follow, or `event::no_status` after `status_deadline`.
/// The node's `store_statistics` come before that, unless an applier is too busy.
struct ask_state {};
/// The report is to come back as an event of group 0, behind the events that the stores have sent so far.
struct report_behind_stores {
  commands::shard_reported report;
};
struct configure_stores {}; ///< `node_state::replica_options` has changed.
struct hand_over {
  sharding::transfer_order of_groups;
};
/// `event::members_changed` is to follow.
struct change_members {
  std::uint64_t client;
  std::shared_ptr<const prepared_change> change;
};
/// `event::level_decided` is to follow.
struct raise_level {
  std::uint64_t client;
  feature_level level;
};
/// `event::members_changed` is to follow. Its ticket is the new configuration's number.
struct change_shards {
  std::uint64_t client;
  shard_change change;
};
struct apply_settings {}; ///< CONFIG SET has changed something.
struct log {
  /// `audit` is written at every level that CONFIG SET can choose.
  enum kind : std::uint8_t { info, warn, audit } level;
  std::string text;
};

} // namespace action

struct server_output {
  /// To be executed in this order. A submission goes to the peer, and all of `sharding` to the shard actor.
  std::vector<
      std::variant<action::write, request_batcher::submission, action::set_timer, action::read, action::last_reply,
                   action::end_output, action::close, action::ask_state, action::hand_over, action::change_members,
                   action::raise_level, action::apply_settings, action::configure_stores, action::log,
                   action::change_shards, sharding::shard_batch, sharding::shard_notice, sharding::budget_changed,
                   action::report_memory, kill_evaluation, action::report_behind_stores>>
      actions;
  std::vector<char> bytes;

  void add(auto one) { actions.emplace_back(std::move(one)); }
  [[nodiscard]] std::string_view bytes_of(action::write part) const { return {&bytes[part.from], part.count}; }
};

/// What a server may measure during a step. Nothing here changes anything.
class gauges {
public:
  virtual ~gauges() = default;
  /// Returns the time since 1970.
  [[nodiscard]] virtual std::int64_t unix_microseconds() const = 0;
  /// Returns whether the client has sent bytes that nobody has read yet.
  [[nodiscard]] virtual bool has_unread_input(std::uint64_t line) const = 0;
  /// Returns the unsent bytes that the kernel holds for the client, and on request the unread ones with them.
  [[nodiscard]] virtual std::int64_t socket_bytes(std::uint64_t /*line*/, bool /*with_input*/) const { return 0; }
  /// Returns nothing if the kernel holds no output for the client.
  [[nodiscard]] virtual std::optional<pending_output> output_of(std::uint64_t /*line*/) const { return std::nullopt; }
  /// Returns how long the event loop's turn has lasted.
  [[nodiscard]] virtual duration turn_time() const { return {}; }
  [[nodiscard]] virtual system_memory measure_memory() const { return {}; }
  /// Does one `heap_trimmer::step`. Returns nothing while more steps follow, and then how long the last one took.
  [[nodiscard]] virtual std::optional<duration> trim_heap(std::uint64_t /*needed_bytes*/) const { return duration{}; }
};

} // namespace troupe::resp
