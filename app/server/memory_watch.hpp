/// \file
/// Measures a node's memory, and renews the budget of the groups that it leads.
#pragma once

#include "app/health/memory_status.hpp"
#include "app/node/node_state.hpp"
#include "app/server/eviction_watch.hpp"
#include "app/server/server_events.hpp"
#include "app/server/store_upkeep.hpp"
#include "app/server/timers.hpp"
#include "messages/memory_account.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::resp {

/// Below feature level 3 there is no budget, only a mark. An unsharded leader sets it by its own memory, and a sharded
/// node reports to the leaders of its groups.
class memory_watch {
public:
  /// All arguments must outlive it.
  memory_watch(const gauges& measures, node_state& node, timers& alarms, store_upkeep& upkeep, eviction_watch& eviction,
               server_output& out)
      : gauges_{measures}, node_{node}, timers_{alarms}, upkeep_{upkeep}, eviction_{eviction}, out_{out} {}

  /// Returns whether `maxmemory` has changed since the last `begin_check`.
  [[nodiscard]] bool has_new_limit() const { return node_.settings.now().max_memory != limit_; }
  /// Sets the timer for the next check.
  /// The check ends once the stores' statistics and the peer's status have both arrived.
  void begin_check();
  void note_statistics();
  void note_status();
  /// Returns whether a check is due at once, because writers have taken much of the budget since the last one.
  [[nodiscard]] bool note_shrinking(const memory_account& account);

  /// Returns whether a check is due at once, because a move has begun that needs a reservation. Call it for each view.
  [[nodiscard]] bool note_moves();

  /// Replaces the other nodes' reports.
  void receive(const event::memory_reported& others);
  /// Takes group 0's leader, and renews.
  void note_leader(peer_id leader);
  /// Logs new limits for each group that needs them. Call it when leaders, the level or reports have changed.
  void renew();

  /// Returns an `OOM` reply with the node whose limit decides. Returns nothing if `error` needs no more words.
  [[nodiscard]] std::string explain(std::string_view error);

private:
  struct known_group {
    std::uint64_t id = 0;
    store_id store = root_store; ///< Takes the group's `memory` entries.
    bool is_led = false;
    std::vector<peer_id> voters = {}; ///< Those whose memory counts.
  };
  struct sent_limits {
    memory_limits limits;
    instant at;
  };

  void measure();
  [[nodiscard]] memory_report make_report() const;
  void update_guard();
  void log_settings(const memory_report& own, bool is_limit_new);
  void follow_policy();
  void update_fullness(const memory_report& own, bool is_limit_new);
  /// Returns the large shards of which this node gets a copy, by the numbers of their moves.
  [[nodiscard]] std::map<std::uint64_t, shard_id> arrivals() const;
  void reserve_for_moves(memory_report& own);
  [[nodiscard]] std::int64_t granted_budget() const;
  [[nodiscard]] std::vector<known_group> groups() const;
  [[nodiscard]] memory_account account_of(std::uint64_t group) const;
  [[nodiscard]] bool has_measured(std::uint64_t group) const;
  [[nodiscard]] std::vector<memory_report> reports_of(const known_group& group) const;
  void renew(const known_group& group);

  const gauges& gauges_;
  node_state& node_;
  timers& timers_;
  store_upkeep& upkeep_;
  eviction_watch& eviction_;
  server_output& out_;

  std::uint64_t limit_ = 0;   ///< `maxmemory`, in bytes; 0: none.
  bool is_limit_new_ = false; ///< Nothing was measured against it yet.
  peer_id leader_ = nobody;
  std::optional<instant> began_at_; ///< The first check.

  bool awaits_statistics_ = false;
  bool awaits_status_ = false;
  bool is_report_urgent_ = false;
  bool has_warned_of_level_ = false;
  bool is_short_ = false;                     ///< As last logged.
  std::vector<memory_note> notes_;            ///< Likewise.
  std::optional<std::string> cause_;          ///< For `explain`, until the next report.
  bool is_full_ = false;                      ///< By its own memory.
  sharding::budget_changed shards_budget_;    ///< The last one.
  std::uint64_t last_arrival_ = 0;            ///< The highest move that `note_moves` has seen.
  std::map<std::uint64_t, sent_limits> sent_; ///< By group.
};

} // namespace troupe::resp
