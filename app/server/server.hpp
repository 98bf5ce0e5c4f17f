/// \file
/// All clients of a node: what lies between the bytes on their connections and the batches that the peer is given. No
/// CAF, no sockets, no clock.
#pragma once

#include "actors/link/log_throttle.hpp"
#include "app/server/clock_entries.hpp"
#include "app/connection/conversation.hpp"
#include "app/connection/outbox.hpp"
#include "app/server/server_events.hpp"
#include "app/server/transfer_pace.hpp"

#include <chrono>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::resp {

/// How long a client waits for what only the peer knows, before it hears that it cannot be told.
inline constexpr auto status_deadline = std::chrono::seconds{5};

/// How long a client takes nothing, while its commands wait for that, before it is taken for one that sends all of its
/// commands first.
inline constexpr auto patience_with_readers = std::chrono::milliseconds{100};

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
};

/// A client that is there.
struct client_connection {
  client_connection(client_identity who, std::uint64_t at, const client_limits& limits, request_batcher& batcher,
                    surroundings& around)
      : line{at}, core{std::move(who), limits, batcher, around} {}

  [[nodiscard]] std::uint64_t id() const { return core.about().who.id; }

  std::uint64_t line; ///< What its connection is called outside.
  conversation core;
  outbox replies;
  transfer_pace pace;
  const char* room_end = nullptr; ///< Of its input buffer, when `pace_input` last saw it.
  std::size_t input_bytes = 0;    ///< Of its input, as counted in the sum of all.
  std::size_t output_bytes = 0;   ///< Of its conversation, as counted in the sum of all.
  bool is_read = true;            ///< Bytes are wanted from it.
  bool is_watched = false;        ///< Its commands wait until it takes its replies.
  bool has_taken = false;         ///< It has taken some of them since it is watched.
  bool is_waiting = false;        ///< For elements, as counted in the sum of all.
  bool touched = false;           ///< Something was said to it since it was last tended.
  std::optional<instant> alarm;   ///< When it is to be woken.
  bool leaving = false;           ///< It has been told its last word.
  bool silent = false;            ///< It has ended its input.
};

/// The core of a gateway: each client's conversation, and the batches that they fill together. Production runs it over
/// sockets, the simulator over its own connections.
///
/// Under load a batch is under way, and new operations gather behind it; otherwise they go at once. Each connection is
/// served once for all answers of a step. If the peer is lost, what it was given is uncertain, and all else is refused.
class server final : private surroundings {
public:
  /// `measures` must outlive it.
  server(const server_limits& limits, const gauges& measures)
      : limits_{limits}, gauges_{&measures}, batcher_{limits.gather} {}
  server(const server&) = delete;
  server& operator=(const server&) = delete;

  /// `what` is anything that has a `handle` below. The next step reuses the output's memory.
  [[nodiscard]] server_output& step(const auto& what, instant now) {
    begin_step(now);
    if constexpr (!requires { what.client; })
      handle(what);
    else if (auto* one = find(what.client))
      handle(what, *one);
    return out_;
  }

  /// Null if it is gone.
  [[nodiscard]] client_connection* find(std::uint64_t id);
  /// How many clients wait for elements.
  [[nodiscard]] std::size_t waiting() const { return waiting_; }
  /// The node's settings, and what it has counted.
  [[nodiscard]] node_records& records() override { return records_; }
  /// How many clients are there.
  [[nodiscard]] std::size_t size() const { return connections_.size(); }
  /// Batches that the peer has and has not wholly answered.
  [[nodiscard]] std::size_t open_batches() const { return batcher_.open_batches(); }

private:
  void handle(const event::connected& client);
  void handle(const event::received& input, client_connection& from);
  void handle(event::written report, client_connection& by);
  void handle(event::input_ended, client_connection& of);
  void handle(const event::hung_up& end, client_connection& one);
  void handle(const event::dismiss& order, client_connection& whom) { dismiss(whom, order.error); }
  void handle(const event::member_reply& answer, client_connection& to);
  void handle(event::founding news) { waits_for_ = news.waits_for; }
  void handle(event::watch_memory);
  void handle(event::learn_users);
  void handle(event::no_status);
  void handle(event::peer_lost);
  void handle(event::stop);
  void handle(server_due due);
  void handle(const submission_accepted& m);
  void handle(const submission_answered& m);
  void handle(const submission_refused& m);
  void handle(const node_status& status);
  /// What the node's own replica says of clients that wait, and of entries that are wanted.
  void handle(const commands::waiting_news& news);

  void begin_step(instant now);
  void emit(auto action) { out_.actions.emplace_back(std::move(action)); }
  void look_at_slow_readers();
  void wake();
  void submit_gathered();
  void forget(client_connection& one);
  void dismiss(client_connection& whom, std::string_view error);
  void log_end(const client_connection& one, std::string_view why, action::log::kind level = action::log::warn);

  // What conversations ask for.
  [[nodiscard]] instant now() const override { return records_.present; }
  [[nodiscard]] std::int64_t unix_time() const override { return unix_microseconds() / 1000; }
  [[nodiscard]] bool knows_all_commands() const override { return gauges_->knows_all_commands(); }
  [[nodiscard]] commands::node_start home() const override { return gauges_->home(); }
  [[nodiscard]] std::int64_t unix_microseconds() const override { return gauges_->unix_microseconds(); }
  bool change_members(std::uint64_t client, const member_command& command) override;
  void hand_over(peer_id to) override { emit(action::hand_over{to}); }
  void log(std::string_view line) override;
  void audit(const session& of, std::span<const std::string_view> command, bool is_allowed) override;
  void log_failed_login(const session& of) override;
  bool unblock(std::uint64_t id, bool with_error) override;
  void settings_changed() override;
  [[nodiscard]] std::string client_list(const client_filter& which) const override;
  std::size_t end_clients(const client_filter& which, std::uint64_t asker) override;
  void pause_changed() override;
  void tell_monitors(std::string_view line) override;
  bool pass_message(std::uint64_t id, std::string_view message) override;

  [[nodiscard]] std::string_view waits_for() const override { return waits_for_; }

  void tend(client_connection& one);
  void tend_touched();
  void hand_over_replies(client_connection& one);
  [[nodiscard]] bool is_paced(const client_connection& one) const;
  void count_transfer(client_connection& one, std::size_t bytes);
  void pace_input(client_connection& from, std::size_t bytes);
  void watch(client_connection& one);
  client_connection* touch(std::uint64_t id);
  void count(client_connection& one, std::size_t input_bytes, std::size_t output_bytes);
  [[nodiscard]] client_connection& holder_of_most(std::size_t client_connection::*bytes);
  [[nodiscard]] bool make_room(const client_connection& present);
  void take_leave(client_connection& one);
  void part_from(client_connection& one, std::string_view why);

  [[nodiscard]] std::vector<std::uint64_t> ids_of(const client_filter& which) const;
  void tell_changes(const commands::waiting_news& news);
  void tell_invalidation(std::uint64_t id, const invalidation& what);
  void return_soon();
  void resume_all();
  void end_idle();
  void set_alarm(client_connection& one);
  void ask_for_alarm();
  void say_farewell(std::uint64_t id, const std::string& entry);
  void look_at_clock();
  void hear_role(bool is_leader);
  void look_at_memory();
  void tell_of_memory();
  void release_later(const std::vector<kv::dropped_string>& strings);
  void release_pages();
  void follow_users();
  void ask_for_users();
  void ask_for_users_later();

  void submit_soon();
  void submit_batches();
  void submit_next(operation what, instant& waits_until, std::uint64_t alarm);
  void refuse(const operation_run& run, refusal why);
  void abandon_batches();

  [[nodiscard]] bool await_status(client_connection& one);
  void ask_state();
  void tell_no_status(const std::vector<std::uint64_t>& whom);

  /// Alarms that are no client's.
  static constexpr std::uint64_t clock_alarm = 0;
  static constexpr auto pause_alarm = std::numeric_limits<std::uint64_t>::max();
  static constexpr auto idle_alarm = pause_alarm - 1;
  static constexpr auto memory_alarm = pause_alarm - 2;
  static constexpr auto commands_alarm = pause_alarm - 3;
  static constexpr auto queries_alarm = pause_alarm - 4;
  static constexpr auto users_alarm = pause_alarm - 5; ///< Also whom the answers to that query are for.
  static constexpr auto release_alarm = pause_alarm - 6;
  /// No command of a client has this number: answers to the ones it has left behind may come later than it went.
  static constexpr auto farewell_sequence = std::numeric_limits<std::uint64_t>::max() / 2;
  /// Whom answers to entries are for that say whether memory is full.
  static constexpr auto memory_teller = pause_alarm;

  server_limits limits_;
  const gauges* gauges_;
  server_output out_;
  log_throttle said_;
  log_throttle refusals_said_; ///< Of administration.
  node_records records_;
  request_batcher batcher_;
  std::unordered_map<std::uint64_t, client_connection> connections_; ///< By id.
  std::vector<std::uint64_t> touched_;
  std::vector<std::uint64_t> watched_;
  std::size_t input_bytes_ = 0;              ///< Sum over the connections.
  std::size_t output_bytes_ = 0;             ///< Sum over the connections.
  std::size_t waiting_ = 0;                  ///< Sum over the connections: 10,000 are too many to count each second.
  std::vector<std::uint64_t> status_wanted_; ///< Who will be told next time.
  std::vector<std::uint64_t> status_asked_;  ///< Whom the question under way is for.
  std::string waits_for_;                    ///< To be founded.
  std::vector<std::uint64_t> ending_;        ///< CLIENT KILL: their connections end when the present client was heard.
  instant counted_at_;                       ///< When calls per second were last counted.
  std::set<std::pair<instant, std::uint64_t>> alarms_; ///< When who is to be woken; or one of the alarms of its own.
  std::set<instant> wake_ups_;                         ///< Those that were asked for and are not over.
  /// What the log is still to hear of clients that are gone.
  std::map<std::uint64_t, std::string> farewells_;
  instant commands_wait_until_; ///< See `server_limits::batch_wait`.
  instant queries_wait_until_;
  clock_entries clock_;
  bool wants_role_ = false;          ///< The clock has to know whether this node leads.
  bool is_leader_ = false;           ///< As the peer said last.
  bool wants_memory_ = false;        ///< What the process takes up is looked at when the peer has said what it is.
  duration memory_cost_{};           ///< How long that took the last time.
  std::uint64_t users_followed_ = 0; ///< The generation that all connections go by.
  bool polls_users_ = false;
  bool has_peer_ = true;
  bool is_asking_ = false;
  bool submit_is_due_ = false;
};

} // namespace troupe::resp
