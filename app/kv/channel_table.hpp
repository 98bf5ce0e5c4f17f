/// \file
/// How many clients of each node subscribe to what: a part of the replicated state. See docs/decisions/0025-pubsub.md.
///
///     opcode::subscriptions | node, start, number as u64, and one byte: is it the first? | { change }
///
/// A change is `+` or `-` and a `subscription_key`; or `=`, the name of a cluster setting, a blank and its value.
#pragma once

#include "app/kv/cluster_settings.hpp"
#include "app/kv/message_feed.hpp"
#include "app/kv/pattern_list.hpp"
#include "app/kv/trie.hpp"
#include "messages/features.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::kv {

/// Appends the opcode and the first argument. A first entry replaces all that the table has of its node.
void append_subscriptions_head(std::string& out, const subscriptions_id& id, bool is_first);

/// Each `feed` below may be null. Times are the store's, in milliseconds.
///
/// A node's counts stand under a number, their *holder*. Those of a dropped holder no longer count, and `sweep` removes
/// them in steps. Below feature level 3 the holder is the node, and one entry removes all.
class channel_table {
public:
  /// A node's subscriptions end this long after its last entry.
  static constexpr std::int64_t lease = 6000;

  /// Executes the content of `opcode::subscriptions`. A repeat only renews the lease, and an entry out of turn does
  /// nothing. Returns false, and changes nothing, if `content` is malformed. `level` is the entry's feature level.
  bool apply(std::string_view content, std::int64_t now, message_feed* feed, unsigned level = feature::pubsub);
  /// Drops the nodes whose lease has ended.
  void expire(std::int64_t now, message_feed* feed) {
    if (next_due_ != 0 && now > next_due_) [[unlikely]]
      drop_silent(now, feed);
  }
  /// Removes some counts of dropped holders, in about two milliseconds.
  void sweep() { sweep(sweep_work); }
  /// Returns when the next lease ends; 0 if no node has one. Returns a time long past while `sweep` has work.
  [[nodiscard]] std::int64_t next_due() const { return dropped_.empty() ? next_due_ : 1; }
  void set_time_back(std::int64_t step);

  /// Returns how many clients of all nodes have this subscription.
  [[nodiscard]] std::uint64_t subscribers(channel_kind kind, std::string_view name) const;
  /// Calls `see(name, subscribers)` for each name of a kind that has any.
  template <class F>
  void walk(channel_kind kind, F see) const {
    (kind == channel_kind::pattern ? patterns_ : channels_).walk_from(0, [&](std::uint64_t, const record& row, bool) {
      if (const auto sum = row.key().front() == static_cast<char>(kind) ? sum_of(row.value()) : 0; sum > 0)
        see(row.key().substr(1), sum);
      return true;
    });
  }
  /// Returns how many patterns have subscribers.
  [[nodiscard]] std::uint64_t patterns() const;
  /// Returns the subscribers of all patterns for which `matches(const pattern_list::pattern&)` holds.
  template <class F>
  [[nodiscard]] std::uint64_t subscribers_by_pattern(F matches) const {
    std::uint64_t sum = 0;
    pattern_list_.walk([&](const pattern_list::pattern& each) {
      if (matches(each))
        sum += sum_of(patterns_.find_record(each.key, each.hash)->value());
    });
    return sum;
  }

  [[nodiscard]] const cluster_settings& settings() const { return settings_; }
  /// Returns whether an entry has set any since the last call.
  [[nodiscard]] bool take_settings_changed() { return std::exchange(have_settings_changed_, false); }

  /// Returns 0 if it is empty.
  [[nodiscard]] std::uint64_t state_hash() const { return 5 * channels_.state_hash() + 7 * patterns_.state_hash(); }
  [[nodiscard]] trie_view view_of_channels() { return channels_.view(); }
  [[nodiscard]] trie_view view_of_patterns() { return patterns_.view(); }
  /// Adds a row of either view. Returns false if it is malformed.
  bool read_row(std::string_view key, std::string_view row);
  /// See `trie::fork`.
  [[nodiscard]] channel_table fork(fork_kind of_kind = fork_kind::lasting);

private:
  struct node_row {
    subscriptions_id last;
    std::int64_t lease_end = 0;
    std::optional<std::uint64_t> holder; ///< From level 3 on.
  };
  /// Where the sweep for a holder goes on. Patterns come first.
  struct sweep_place {
    bool is_in_channels = false;
    std::uint64_t hash = 0;
  };

  /// Looking at a row is one unit of work.
  static constexpr std::int64_t removal_work = 16;
  static constexpr std::int64_t sweep_work = 2048 * removal_work;

  [[nodiscard]] std::uint64_t sum_of(std::string_view counts) const;
  [[nodiscard]] trie& trie_of(std::string_view key);
  void change(std::uint64_t holder, std::string_view what);
  void add_to_count(std::uint64_t holder, std::string_view key, std::int64_t delta);
  void put_counts(std::string_view key, std::string_view counts);
  [[nodiscard]] std::uint64_t free_holder(std::uint64_t node) const;
  void put_dropped(std::uint64_t holder, sweep_place place);
  void sweep(std::int64_t work);
  void put_node(const node_row& row);
  void drop(std::uint64_t node, message_feed* feed);
  void drop_silent(std::int64_t now, message_feed* feed);
  void find_next_due();

  // By `subscription_key`: { holder | count } as u64, in order of the holders. `channels_` also has these rows:
  //   `t`                       the holders' sums, in the same form
  //   `n` and a node            start | number | lease end, and from level 3 on | holder
  //   `d` and a dropped holder  its `sweep_place`, as two u64
  //   `o` and a setting's name  its value
  trie channels_;
  trie patterns_;
  // These follow from the tries.
  std::map<std::uint64_t, node_row> nodes_;
  std::map<std::uint64_t, sweep_place> dropped_;
  pattern_list pattern_list_;
  cluster_settings settings_;
  std::int64_t next_due_ = 0; ///< The end of the next lease.
  bool have_settings_changed_ = false;
};

} // namespace troupe::kv
