/// \file
/// All clients of a node: what lies between the bytes on their connections and the batches that the peer is given. No
/// CAF, no sockets, no clock.
#pragma once

#include "app/resp/clock_entries.hpp"
#include "app/resp/conversation.hpp"
#include "app/resp/outbox.hpp"
#include "app/resp/outside.hpp"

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
};

/// A client that is there.
struct client_connection {
  client_connection(client_identity who, std::int64_t at, const client_limits& limits, request_batcher& book,
                    surroundings& around)
      : line{at}, core{std::move(who), limits, book, around} {}

  [[nodiscard]] std::uint64_t id() const { return core.about().who.id; }

  std::int64_t line; ///< What its connection is called outside.
  conversation core;
  outbox replies;
  std::size_t input_bytes = 0;  ///< Of its input, as counted in the sum of all.
  std::size_t output_bytes = 0; ///< Of its conversation, as counted in the sum of all.
  bool is_read = true;          ///< Bytes are wanted from it.
  bool is_watched = false;      ///< Its commands wait until it takes its replies.
  bool has_taken = false;       ///< It has taken some of them since it is watched.
  bool touched = false;         ///< Something was said to it since it was last tended.
  std::optional<instant> alarm; ///< When it is to be woken.
  bool leaving = false;         ///< It has been told its last word.
  bool silent = false;          ///< It has ended its input.
};

/// The core of a gateway: conversations (conversation.hpp) over one book of batches. Production's gateway runs it over
/// sockets, the simulator over bytes that come as chance has it.
///
/// Under load a batch is under way, and what comes gathers behind it; else it goes at once. Answers and refusals find
/// their conversations, and each connection is tended once for all of them. A peer that is lost leaves what it was
/// given uncertain; everything else, and all that comes later, is answered with an error at once.
class server final : private surroundings {
public:
  /// `around` must outlive it.
  server(const server_limits& limits, outside& around);
  server(const server&) = delete;
  server& operator=(const server&) = delete;

  // -- connections ---------------------------------------------------------------------------------------------------
  // A connection may be gone when one of these returns.

  /// A client has come on a connection that is called `line` outside. Its id must be new.
  client_connection& let_in(client_identity who, std::int64_t line = 0);
  /// Null if it is not there (any more).
  [[nodiscard]] client_connection* find(std::uint64_t id);
  /// Bytes of a client. Those of one that has been told its last word are dropped.
  void hear(client_connection& from, std::string_view bytes);
  /// Its connection has taken `bytes` of what it was handed.
  void hear_taken(client_connection& by, std::size_t bytes);
  /// Some clients send all of their commands before they read. While such a one is not read from, neither side would go
  /// on: its replies are kept instead, as long as those of all clients take less than half of their bound.
  void look_at_waiting();
  /// No more bytes will come. It may still listen: what it has asked for is answered before its connection ends.
  void hear_end(client_connection& of);
  /// The node ends: each connection ends behind the replies to what the node has read from it.
  void part_from_all();
  /// It has hung up. What it has asked for keeps its place, and is answered to nobody.
  void forget(const client_connection& whom);
  /// Says an error, behind the replies that it waits for, and ends its connection.
  void dismiss(client_connection& whom, std::string_view error);
  /// `outside::wake_at` has come due.
  void wake();
  /// Ends the command of a client that waits for elements, as if its time were over or with an error. False if no such
  /// client waits.
  bool unblock(std::uint64_t id, bool with_error) override;
  /// How many clients wait for elements.
  [[nodiscard]] std::size_t waiting() const;
  /// From now on the log is told whether memory is full: for nodes that can tell how much they take up.
  void watch_memory();
  /// The node's settings, and what it has counted.
  [[nodiscard]] node_records& records() override { return records_; }
  /// How many clients are there.
  [[nodiscard]] std::size_t size() const { return connections_.size(); }

  // -- the peer ------------------------------------------------------------------------------------------------------

  /// Submits what has gathered: `outside::remind` has come due.
  void submit_gathered();
  void hear_accepted(const submission_accepted& m);
  void hear_answers(const submission_answered& m);
  void hear_refusal(const submission_refused& m);
  /// The peer's state, as far as clients may know it.
  void hear_status(const node_status& status);
  /// It was not told in time.
  void hear_no_status();
  /// Asks for the users until a leader has answered, so that no later client has to wait for that.
  void learn_users();
  void hear_member_reply(std::uint64_t client, std::string_view reply);
  /// What the node's own replica says of clients that wait, and of entries that are wanted.
  void hear_news(const commands::waiting_news& news);
  /// Why the cluster is not founded yet; empty once it is.
  void hear_of_founding(std::string waits_for) { waits_for_ = std::move(waits_for); }
  /// There is no peer any more.
  void lose_peer();
  /// Batches that the peer has and has not wholly answered.
  [[nodiscard]] std::size_t open_batches() const { return batcher_.open_batches(); }

private:
  [[nodiscard]] instant now() const override { return outside_->now(); }
  [[nodiscard]] std::int64_t unix_time() const override { return outside_->unix_time(); }
  [[nodiscard]] bool knows_all_commands() const override { return outside_->knows_all_commands(); }
  [[nodiscard]] commands::node_start home() const override { return outside_->home(); }
  [[nodiscard]] std::int64_t unix_microseconds() const override { return outside_->unix_microseconds(); }
  bool change_members(std::uint64_t client, const member_command& command) override {
    return has_peer_ && outside_->change_members(client, command);
  }
  void hand_over(peer_id to) override { outside_->hand_over(to); }
  void log(std::string_view line) override { outside_->log(line); }
  void audit(const session& of, std::span<const std::string_view> command, bool is_allowed) override {
    outside_->audit(of, command, is_allowed);
  }
  void log_failed_login(const session& of) override { outside_->log_failed_login(of); }
  void settings_changed() override;
  [[nodiscard]] std::string client_list(const client_filter& which) const override;
  std::size_t end_clients(const client_filter& which, std::uint64_t asker) override;
  void pause_changed() override;
  void tell_monitors(std::string_view line) override;
  bool pass_message(std::uint64_t id, std::string_view message) override;

  [[nodiscard]] std::string_view waits_for() const override { return waits_for_; }

  void tend(client_connection& one);
  void tend_touched();
  void watch(client_connection& one);
  client_connection* touch(std::uint64_t id);
  void count(client_connection& one, std::size_t input_bytes, std::size_t output_bytes);
  [[nodiscard]] client_connection& holder_of_most(std::size_t client_connection::*bytes);
  [[nodiscard]] bool make_room(const client_connection& present);
  void take_leave(client_connection& one);
  void part_from(const client_connection& one, std::string_view why);

  [[nodiscard]] std::vector<std::uint64_t> ids_of(const client_filter& which) const;
  void tell_changes(const commands::waiting_news& news);
  void tell_invalidation(std::uint64_t id, const invalidation& what);
  void look_at_time();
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
  /// No command of a client has this number: answers to the ones it has left behind may come later than it went.
  static constexpr auto farewell_sequence = std::numeric_limits<std::uint64_t>::max() / 2;
  /// Whom answers to entries are for that say whether memory is full.
  static constexpr auto memory_teller = pause_alarm;

  server_limits limits_;
  outside* outside_;
  node_records records_;
  request_batcher batcher_;
  std::unordered_map<std::uint64_t, client_connection> connections_; ///< By id.
  std::vector<std::uint64_t> touched_;
  std::vector<std::uint64_t> watched_;
  std::size_t input_bytes_ = 0;              ///< Sum over the connections.
  std::size_t output_bytes_ = 0;             ///< Sum over the connections.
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
