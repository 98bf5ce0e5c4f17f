/// \file
/// The server's side of one Raft group: its batches, its status, and the operations that the node submits by itself.
#pragma once

#include "actors/port/request_batcher.hpp"
#include "app/node/node_state.hpp"
#include "app/node/status.hpp"
#include "app/server/clock_entries.hpp"
#include "app/server/server_events.hpp"
#include "app/server/timers.hpp"

#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <vector>

namespace troupe::resp {

/// Connections encode their operations straight into `batcher`. Under load a batch is under way, and new operations
/// gather behind it; otherwise they go at once.
class group_client {
public:
  /// All arguments must outlive it.
  group_client(const server_limits& limits, const gauges& measures, node_state& node, timers& alarms,
               server_output& out)
      : batch_wait_{limits.batch_wait}, gauges_{measures}, node_{node}, timers_{alarms}, out_{out},
        batcher_{limits.gather} {}

  [[nodiscard]] request_batcher& batcher() { return batcher_; }
  [[nodiscard]] const request_batcher& batcher() const { return batcher_; }
  /// Submits the batches that may go now. The peer must be there.
  void submit_batches();

  /// Submits an entry whose answer nobody needs.
  void submit_unanswered(std::string_view entry) { submit_own(operation::command, entry, 0); }

  /// Returns whether these operations are the node's own, and no client's.
  [[nodiscard]] static bool is_own(const operation_run& run) { return run.client == 0 || run.client >= first_own_id; }
  void receive_own_answers(const request_batcher::delivery& delivered);
  void receive_own_refusal(const operation_run& run);

  /// One request to the peer serves all clients that want its status.
  void fetch_status(std::uint64_t client);
  /// Ends that request, and returns the clients that it was for. Null: the peer did not answer.
  /// `input_bytes` is what the input of all clients takes up.
  [[nodiscard]] std::vector<std::uint64_t> receive_status(const peer_state* peer, std::size_t input_bytes);
  /// The peer has stopped. Returns the clients whose status was not requested yet.
  [[nodiscard]] std::vector<std::uint64_t> lose_peer();

  /// Submits the entry that ends a departed client's blocking commands, and repeats it until it is applied.
  void submit_departure(std::uint64_t client, std::string entry);
  void repeat_departure(std::uint64_t client);

  /// The store needs an entry from this time on: see `commands::entry_due`.
  void set_entry_due(std::int64_t unix_time);
  void check_clock();

  /// Applies `maxmemory`. As the leader, writes to the log whether memory is full.
  void check_memory(std::size_t input_bytes);

  /// Asks the leader for the users, and reports the version that this node enforces. Goes on asking until a leader has
  /// answered, and for as long as the cluster has any users.
  void poll_users();
  [[nodiscard]] bool has_unreported_users() const { return node_.access.table().version() > reported_users_; }

  /// Submits a linearizable read, as a client of this node would. Does nothing if one is under way or very recent.
  void probe();
  /// Returns whether the last such read has succeeded, within the second before `now`.
  [[nodiscard]] bool can_read(instant now) const;

private:
  // The clients under which the node submits operations whose end it needs. Client 0 is for all others.
  static constexpr auto first_own_id = std::numeric_limits<std::uint64_t>::max() - 3;
  static constexpr auto users_id = first_own_id;
  static constexpr auto memory_id = first_own_id + 1;
  static constexpr auto probe_id = first_own_id + 2;
  static constexpr auto departures_id = first_own_id + 3; ///< The sequence number is the client that is gone.

  void submit_next(operation what, instant& waits_until, timer_kind timer);
  void submit_own(operation way, std::string_view content, std::uint64_t id, std::uint64_t sequence = 0);
  void request_status();
  void tick_if_due();
  void submit_memory_entry(std::size_t input_bytes);
  void schedule_users_poll();
  void end_probe(std::optional<instant> succeeded_at);

  duration batch_wait_;
  const gauges& gauges_;
  node_state& node_;
  timers& timers_;
  server_output& out_;
  request_batcher batcher_;
  instant commands_wait_until_; ///< See `server_limits::batch_wait`.
  instant queries_wait_until_;

  std::vector<std::uint64_t> status_wanted_;    ///< The clients for the next request.
  std::vector<std::uint64_t> status_requested_; ///< The clients of the request under way.
  bool awaits_status_ = false;
  bool is_leader_ = false; ///< By the last status.

  std::map<std::uint64_t, std::string> departures_; ///< The entries that are not applied yet, by client.
  clock_entries clock_;
  bool clock_awaits_status_ = false;
  bool memory_awaits_status_ = false;
  duration memory_check_time_{};          ///< How long the last measurement took.
  std::optional<instant> users_asked_at_; ///< While the query is under way.
  std::uint64_t reported_users_ = 0;      ///< The version in the last query.
  bool is_probing_ = false;
  std::optional<instant> probed_at_; ///< When the last probe ended, if it succeeded.
};

} // namespace troupe::resp
