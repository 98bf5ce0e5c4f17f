/// \file
/// Chooses the keys to evict for the groups that a node leads, and holds back the node's writers when they are faster.
#pragma once

#include "app/connection/submissions.hpp"
#include "app/node/memory_plan.hpp"
#include "app/node/node_state.hpp"
#include "app/server/store_upkeep.hpp"
#include "app/store/eviction.hpp"
#include "messages/memory_account.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

namespace troupe::resp {

/// A group evicts in rounds, while its budget is below its reserve. A round asks each of the group's stores for
/// candidates, chooses the worst of them all, and logs them. A new leader needs nothing from the old one.
class eviction_watch {
public:
  /// All arguments must outlive it.
  eviction_watch(node_state& node, store_upkeep& upkeep, submissions& to)
      : node_{node}, upkeep_{upkeep}, submissions_{to} {}

  /// Call when `node_state::stores` is new.
  void note_statistics();
  /// A replica of this node has reported its account.
  void note_account(const memory_account& account);
  void set_thresholds(std::uint64_t group, const eviction_thresholds& thresholds);
  /// Takes the outcomes of `own_eviction`.
  void receive(const operation_outcome& ended);
  /// Decides whether writers wait: for eviction, or for the data groups' first limits. Call it when the level is new.
  void limit_writers();

  /// Returns whether this node leads the group, and has found nothing to evict in it.
  [[nodiscard]] bool is_exhausted(std::uint64_t group) const;

private:
  struct stored_candidate {
    store_id store = root_store;
    commands::eviction_candidate key;
  };
  struct group_record {
    memory_account account;
    eviction_thresholds thresholds;
    std::uint64_t round = 0; ///< The number of the last one.
    std::size_t awaited = 0; ///< Its operations that have not ended.
    bool is_sampling = false;
    bool has_failed = false; ///< Some operation of the round has, or it has chosen no key.
    bool is_exhausted = false;
    bool is_budget_confirmed = false;    ///< By an entry of this leader.
    int spared_rounds = 0;               ///< In which its last key was not chosen.
    instant next_round = instant::min(); ///< No round begins earlier. One that lasts until then is given up.
    std::uint64_t victims = 0;           ///< The most that the round is to choose.
    std::uint64_t live_bytes = 0;        ///< Of the stores that have answered.
    std::vector<stored_candidate> candidates;
    std::optional<instant> overdrawn_since; ///< Set while it is far past its budget.
    std::int64_t overdrawn_ceiling = 0;     ///< Its `most_growth` then.

    [[nodiscard]] bool needs_eviction() const {
      return account.limits.reserve > 0 && account.budget() < account.limits.reserve
          && account.growth > thresholds.begin;
    }
  };

  /// A time in which writers have outrun eviction.
  struct writer_hold {
    instant began;
    instant last_progress;
    std::int64_t budget = 0; ///< The least of any group, as last seen.
  };

  [[nodiscard]] std::vector<store_id> led_stores(std::uint64_t group) const;
  [[nodiscard]] std::int64_t data_groups() const;
  [[nodiscard]] std::int64_t wanted_budget(const group_record& group) const;
  [[nodiscard]] bool takes_writes(std::uint64_t group) const;
  [[nodiscard]] bool awaits_first_limits();
  [[nodiscard]] bool awaits_renewal(group_record& group) const;
  void begin_round(group_record& group);
  void choose(group_record& group);
  void submit(group_record& group, store_id store, operation way, std::string_view content);

  node_state& node_;
  store_upkeep& upkeep_;
  submissions& submissions_;
  std::map<std::uint64_t, group_record> groups_; ///< Those with a replica at this node.
  std::uint64_t last_round_ = 0;
  std::optional<writer_hold> hold_;
  bool has_first_limits_ = false;           ///< All data groups have them, or writers have waited in vain.
  std::optional<instant> first_limits_due_; ///< Set while writers wait for them.
};

} // namespace troupe::resp
