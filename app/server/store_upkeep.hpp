/// \file
/// The entries that a node writes by itself, for each store.
#pragma once

#include "app/connection/submissions.hpp"
#include "app/node/node_state.hpp"
#include "app/server/timers.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::resp {

/// There are three such entries:
///
/// * `tick`, by the store's leader. Only an entry can expire keys or put held elements back, and no client may write.
/// * `memory`, by the store's leader. By its limits or its OOM flag, every replica refuses the same commands.
/// * The end of a departed client's blocking commands, by that client's node.
class store_upkeep {
public:
  /// Ticks go in rounds, at most this often. A store that its last tick has left with due work does not wait.
  static constexpr auto between_ticks = std::chrono::milliseconds{100};

  /// All arguments must outlive it.
  store_upkeep(node_state& node, timers& alarms, submissions& to) : node_{node}, timers_{alarms}, submissions_{to} {}

  /// A shard's new leader doubts it.
  void set_leading(store_id store, bool leads);
  [[nodiscard]] bool leads(store_id store) { return record_of(store).leads; }
  /// The node does not know the store's OOM flag and its next deadline. The next `set_full` finds out.
  void doubt(store_id store) { record_of(store).is_doubtful = true; }

  /// Logs the store's OOM flag, if this node leads the store and the flag differs.
  void set_full(store_id store, bool is_full);
  /// Called when this node's replica has applied an OOM flag.
  void note_mark(store_id store, bool is_full);
  /// Submits a `memory` entry with limits. Its sender finds out by itself whether it was lost.
  void submit_limits(store_id store, std::string_view entry) { submit(store, {}, entry); }

  /// See `commands::entry_due`.
  void set_due(store_id store, std::int64_t unix_time);
  /// Call at `timer_kind::tick`, and when the stores' time has jumped.
  void submit_ticks();

  /// Submits the entry, and repeats it until it is applied.
  void submit_departure(store_id store, std::uint64_t client, const std::string& entry);
  /// Call at `timer_kind::departure`.
  void repeat_departures();

  /// Takes the outcomes of `own_tick`, `own_oom_flag` and `own_departure`.
  void receive(const operation_outcome& ended);

private:
  struct record {
    bool leads = false;
    bool is_doubtful = false;
    bool oom_flag = false;
    std::optional<bool> submitted_oom_flag;
    // In milliseconds since 1970:
    std::int64_t due = 0;        ///< 0: no tick is needed, or one is under way.
    std::int64_t ticked_due = 0; ///< What the last tick was for,
    std::int64_t ticked_at = 0;  ///< and when it was submitted.
  };
  using departure = std::pair<store_id, std::uint64_t>;

  record& record_of(store_id store) { return stores_.at(store == root_store ? shard_count : store); }
  void submit(store_id store, operation_tag tag, std::string_view entry);
  void publish_oom_flag(store_id store);
  [[nodiscard]] instant tick_time(const record& of) const;
  void wake_at(instant at);

  node_state& node_;
  timers& timers_;
  submissions& submissions_;
  std::array<record, shard_count + 1> stores_{}; ///< By shard. The last is group 0's.
  instant next_round_ = instant::min();
  instant wakes_at_ = instant::max();
  std::map<departure, std::string> departures_; ///< The entries that are not applied yet.
  std::vector<departure> refused_;
};

} // namespace troupe::resp
