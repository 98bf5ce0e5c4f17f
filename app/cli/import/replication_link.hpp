/// \file
/// The connections to the source: one as its replica, and one that asks for its offset.
#pragma once

#include "app/cli/import/import_step.hpp"
#include "app/cli/import/source_master.hpp"
#include "app/cli/import/source_pause.hpp"
#include "app/cli/import/spool.hpp"
#include "app/cli/options/program_options.hpp"

#include <functional>

namespace troupe::importing {

/// What INFO reports of a source.
struct source_status {
  std::string history;
  std::string former_history; ///< Its replication id before its last restart or promotion.
  std::int64_t offset = 0;
  std::int64_t former_end = 0;  ///< The first offset that it does not share with `former_history`.
  bool has_lost_master = false; ///< It is a replica whose link is down, so it may lack writes.
  bool is_failing_over = false; ///< FAILOVER holds its clients' writes back.
  std::optional<endpoint> replica_of = {};
  std::string topology = {};           ///< See `source_cluster::topology`.
  std::vector<endpoint> replicas = {}; ///< Importers do not count.
  pause_state pause = pause_state::pending;
};

/// Returns an empty text if `info` lacks the field.
[[nodiscard]] std::string field_of_info(const std::string& info, const std::string& name);

/// Returns nothing unless `info` has a replication offset.
[[nodiscard]] std::optional<source_status> status_in_info(const std::string& info);

/// Failures throw `backup::given_up`, or `must_begin_again` if the source cannot continue its stream.
class replication_link {
public:
  /// Receives a line for the operator.
  using listener = std::function<void(const std::string&)>;

  /// `settings` must outlive this object. `notify` is called when the connection breaks or returns.
  replication_link(const import_settings& settings, source_master master, listener notify);

  /// Returns all masters of the Redis Cluster that the source belongs to; else only the source.
  [[nodiscard]] std::vector<source_master> find_masters();

  /// Waits up to `--timeout` for the status. Refuses a node of a Redis Cluster whose slots move.
  /// Refuses a replica if `needs_master`.
  [[nodiscard]] source_status require_status();
  /// Returns nothing if the source does not reply soon. Refuses the same sources.
  /// Only `checks_pause` sets `source_status::pause`.
  [[nodiscard]] std::optional<source_status> status(bool checks_pause = false);

  /// Writes the source's RDB file to `file`. Returns the offset at which its stream follows.
  /// Calls `progress` at least once a second.
  [[nodiscard]] std::int64_t fetch_rdb(spool& file, const listener& progress);
  /// Continues the stream behind `from`. Returns once the source has agreed.
  void resume(const source_position& from);

  /// Moves what has arrived into `stream`, and reconnects if need be. Waits up to `wait` if there is nothing.
  /// Call it at least every few seconds: the source drops a silent replica.
  void receive(duration wait);
  /// Reports to the source that the cluster has committed all up to `offset`.
  void acknowledge(std::int64_t offset);

  /// Returns whether this run or an earlier one has followed a master here.
  [[nodiscard]] bool needs_master() const { return needs_master_; }
  void expect_master() { needs_master_ = true; }

  [[nodiscard]] const source_master& master() const { return master_; }
  [[nodiscard]] spool& stream() { return stream_; }
  [[nodiscard]] const std::string& history() const { return history_; }
  [[nodiscard]] bool is_connected() { return socket().is_open(); }

private:
  [[nodiscard]] resp_client& socket() { return replica_.present_connection(); }
  [[noreturn]] void fail(const resp_reply& why) const;
  /// Checks the source's role and slots, and adds the topology. `nodes` is its reply to CLUSTER NODES, if it has any.
  [[nodiscard]] source_status checked(source_status status, const resp_reply& nodes);
  /// Returns the master's announced name if that leads to it, and otherwise its address.
  [[nodiscard]] endpoint reachable_address(const source_master& master) const;
  [[nodiscard]] source_cluster cluster_in(const resp_reply& nodes) const;
  [[nodiscard]] resp_reply ask(const std::vector<std::string>& command);
  [[nodiscard]] source_status read_info();
  /// Connects, and returns the first line of the reply to PSYNC as a status or error.
  [[nodiscard]] resp_reply ask_for_stream(const std::string& history, std::int64_t first);
  /// Appends to `unread_`. Returns false if the connection has ended, or was silent for `--timeout`.
  [[nodiscard]] bool read_more();
  /// Skips the empty lines by which a busy source shows that it lives.
  [[nodiscard]] resp_reply read_line();
  void reconnect();
  void keep(std::string_view bytes);

  const import_settings& settings_;
  source_master master_;
  listener notify_;
  std::function<void()> while_waiting_; ///< Only while the RDB file is fetched.
  cluster_connection replica_;
  cluster_connection observer_;
  pause_probe pause_;
  spool stream_;
  std::string unread_; ///< Of the reply to PSYNC.
  std::string history_;
  bool is_in_redis_cluster_ = false;
  bool needs_master_ = !master_.slots.all();
  std::int64_t received_ = 0; ///< The offset of the last byte in `stream_`.
  std::int64_t acknowledged_ = 0;
  instant acknowledged_at_{};
  instant received_at_{};
  std::optional<instant> broken_at_;
};

} // namespace troupe::importing
