/// \file
/// All that lies between the bytes of a node's clients and the batches for its stores. No CAF, no sockets, no clock.
#pragma once

#include "app/connection/dispatch.hpp"
#include "app/health/memory_holders.hpp"
#include "app/server/client_log.hpp"
#include "app/server/client_registry.hpp"
#include "app/server/client_sweeps.hpp"
#include "app/server/eviction_watch.hpp"
#include "app/server/group_client.hpp"
#include "app/server/held_replies.hpp"
#include "app/server/memory_watch.hpp"
#include "app/server/report_watch.hpp"
#include "app/server/server_events.hpp"
#include "app/server/shard_watch.hpp"
#include "app/server/store_upkeep.hpp"
#include "app/server/timers.hpp"
#include "app/server/trim_schedule.hpp"
#include "app/store/replica_events.hpp"

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

namespace troupe::resp {

/// The core of a gateway. It routes each event to its part, and executes what connections want done beyond themselves.
/// Production runs it over sockets, the simulator over its own connections.
///
/// Work for clients stops when its `time_slice` is over. What is left waits in a queue for the loop's next turn.
///
/// If the peer is lost, the operations that it had are uncertain, and all others are refused.
class server {
public:
  /// `measures` must outlive the server.
  server(const server_limits& limits, const gauges& measures) : limits_{limits}, gauges_{measures} {
    node_.slice = time_slice{[&measures] { return measures.turn_time(); }};
    node_.tracked = std::make_shared<tracking_table>(limits.is_sharded);
    if (limits.is_sharded)
      node_.shards = std::make_unique<shard_state>();
  }
  server(const server&) = delete;
  server& operator=(const server&) = delete;

  /// `what` is anything that has a `handle` below. The next step reuses the output's memory.
  [[nodiscard]] server_output& step(const auto& what, instant now) {
    begin_step(now);
    if constexpr (!requires { what.client; })
      handle(what);
    else if (auto* one = clients_.find(what.client))
      handle(what, *one);
    end_step();
    return out_;
  }

  [[nodiscard]] node_state& node() { return node_; }
  [[nodiscard]] const node_state& node() const { return node_; }
  /// Returns null if the client is gone.
  [[nodiscard]] client_connection* find(std::uint64_t id) { return clients_.find(id); }
  /// Returns how many clients are connected.
  [[nodiscard]] std::size_t size() const { return clients_.size(); }
  /// Returns how many clients wait for elements.
  [[nodiscard]] std::size_t blocked() const { return clients_.blocked(); }
  /// Returns what holds the node's memory. The stores' part is as of the last status.
  [[nodiscard]] memory_holders holders() const;
  /// Returns how many batches the peer has and has not wholly answered.
  [[nodiscard]] std::size_t open_batches() const { return submissions_.open_batches(); }
  /// Returns whether the read of an `event::probe` has succeeded within the second before `now`.
  [[nodiscard]] bool can_read(instant now) const { return group_.can_read(now); }

private:
  /// A connection that waits for a time slice.
  struct waiting_turn {
    std::uint64_t client;
    /// The status that it is to receive then, if any. Null: the peer did not answer.
    std::optional<std::shared_ptr<const node_status>> status = {};
  };

  void begin_step(instant now);
  void end_step();

  // From the sockets.
  void handle(const event::connected& client);
  void handle(const event::received& input, client_connection& from);
  void handle(event::written report, client_connection& to);
  void handle(event::input_ended, client_connection& from);
  void handle(const event::hung_up& end, client_connection& one);
  void handle(const event::dismiss& order, client_connection& one);

  // From the node.
  void handle(event::watch_memory);
  void handle(const event::memory_reported& others);
  void handle(event::poll_users);
  void handle(event::probe);
  void handle(event::update_clocks) {}
  void handle(event::stop);
  void handle(event::make_room order) { clients_.make_room(order.most_clients); }
  void handle(server_due due);

  // From the stores.
  void handle(const submission_accepted& m);
  void handle(const submission_answered& m);
  void handle(const submission_refused& m);
  void handle(const sharding::shard_outcomes& m);
  void receive_outcomes(const auto& message);
  void receive(const operation_outcome& ended);
  void receive_error(operation_outcome ended);
  void receive_follow_up(const operation_outcome& ended);
  void receive_with_commands(operation_outcome ended);
  void resume_receiver();

  // From the peer and the replicas.
  void handle(const sharding::shard_news& news);
  void handle(const evaluation_report& report) { node_.scripts.note(report, peer_id{node_.home.node}, node_.now); }
  void handle(const commands::store_statistics& found);
  void handle(const node_status& status) { deliver_status(&status); }
  void handle(event::no_status) { deliver_status(nullptr); }
  void handle(const event::members_changed& end, client_connection& one);
  void handle(const event::level_decided& end, client_connection& one);
  void handle(event::peer_lost);
  void handle(const commands::replica_events& events);
  void handle(store_id store, commands::marks_changed marks);
  void handle(store_id, const commands::users_changed& change);
  void handle(store_id store, commands::state_replaced);
  void handle(store_id, const commands::keys_changed& change);
  void handle(store_id store, const commands::waiters_changed& change);
  void handle(store_id store, commands::entry_due due) { upkeep_.set_due(store, due.unix_time); }
  void handle(store_id, const commands::account_changed& change);
  void handle(store_id, commands::scripts_changed counts);
  void handle(store_id, const commands::script_limit_hit& hit);
  void handle(store_id store, const commands::shard_reported& report) { reports_.send(store, report); }
  void deliver_reports();

  // Publish and subscribe, and Sentinel: see server_channels.cpp.
  void handle(store_id, const commands::messages_published& published);
  void handle(store_id, const commands::settings_changed& change);
  void handle(event::leader_changed change);
  void handle(const announcements& others);
  [[nodiscard]] bool may_deliver() const {
    return node_.channels.has_work() && !are_channels_sliced_ && !reports_.is_changing_events();
  }
  [[nodiscard]] bool have_channels_work() { return may_deliver() || node_.channels.log().has_next_entry(); }
  void serve_channels();
  void submit_next_changes();
  void submit_changes(std::string_view entry);
  void renew_subscriptions();
  void end_subscribers();
  void update_master();

  // What connections want done.
  void execute(client_action::fetch_status, const client_identity& by);
  void execute(const client_action::change_members& order, const client_identity& by);
  void execute(const client_action::change_shards& order, const client_identity& by);
  void execute(client_action::raise_level order, const client_identity& by);
  void execute(client_action::hand_over order, const client_identity& by);
  void execute(client_action::apply_settings, const client_identity& by);
  void execute(client_action::await_reports order, const client_identity& by);
  void execute(client_action::apply_pause, const client_identity& by);
  void execute(client_action::kill order, const client_identity& by);
  void execute(const client_action::kill_script& order, const client_identity&) { out_.add(kill_evaluation{order.of}); }
  void execute(client_action::unblock order, const client_identity& by);
  void execute(const client_action::push& order, const client_identity& by);
  void execute(const client_action::feed_monitors& order, const client_identity& by);
  void execute(const client_action::log_message& order, const client_identity& by);
  void execute(client_action::log_failed_login, const client_identity& by);
  void execute(const client_action::log_ignored& order, const client_identity&) { log_.ignored(order.option); }
  void execute(const client_action::audit& entry, const client_identity& by);

  void execute_all(const client_actions& actions, const client_identity& by);
  void flush(client_connection& one);
  void flush_touched();
  void queue_turn(client_connection& one);
  void take_turns();
  void limit_input();
  void note_push(client_connection& to, std::size_t bytes);
  void submit();
  void submit_soon();
  void notify_waiters(store_id store);
  void notify(std::uint64_t client, const pending_command::event& what);
  void deliver_status(const node_status* status);
  void send_invalidations(const tracking_table::client_list& clients);
  void update_logins();
  void fire(const timers::timer& due);
  void check_memory();
  void trim_heap();
  void resume_paused();

  server_limits limits_;
  const gauges& gauges_;
  server_output out_;
  node_state node_{all_commands(limits_.is_sharded)};
  timers timers_;
  client_log log_{node_, out_};
  submissions submissions_{limits_.gather, limits_.batch_wait};
  held_replies held_{submissions_};
  group_client group_{node_, timers_, submissions_, out_};
  store_upkeep upkeep_{node_, timers_, submissions_};
  eviction_watch eviction_{node_, upkeep_, submissions_};
  memory_watch memory_{gauges_, node_, timers_, upkeep_, eviction_, out_};
  shard_watch shards_{node_, upkeep_, out_};
  report_watch reports_{node_, timers_, submissions_, out_};
  client_registry clients_{limits_, gauges_, node_, timers_, log_, out_};
  client_sweeps sweeps_{node_, clients_, timers_, gauges_};
  client_connection* receiver_ = nullptr;    ///< Of the last outcome, until it is resumed.
  commands::replica_options stores_options_; ///< As last sent.
  instant rate_counted_at_;                  ///< When calls per second were last counted.
  trim_schedule trims_;
  std::deque<waiting_turn> turns_;
  kv::cluster_settings cluster_settings_; ///< As the replica has reported them.
  bool are_channels_sliced_ = false;      ///< The hub has work left for the next turn.
  bool has_report_outcomes_ = false;
  bool is_turn_due_ = false;   ///< `server_due::next_turn` is on its way.
  bool is_submit_due_ = false; ///< `server_due::submit` is on its way.
};

} // namespace troupe::resp
