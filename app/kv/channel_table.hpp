/// \file
/// How many clients of each node subscribe to what: a part of the replicated state. See docs/decisions/0025-pubsub.md.
///
///     opcode::subscriptions | node, start, number as u64, and one byte: is it the first? | { change }
///
/// A change is `+` or `-` and a `subscription_key`; or `=`, the name of a cluster setting, a blank and its value.
#pragma once

#include "app/kv/cluster_settings.hpp"
#include "app/kv/message_feed.hpp"
#include "app/kv/trie.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::commands {
struct compiled_patterns;
}

namespace troupe::kv {

/// Appends the opcode and the first argument. A first entry replaces all that the table has of its node.
void append_subscriptions_head(std::string& out, const subscriptions_id& id, bool is_first);

/// Each `feed` below may be null. Times are the store's, in milliseconds.
class channel_table {
public:
  /// A node's subscriptions end this long after its last entry.
  static constexpr std::int64_t lease = 6000;

  /// Executes the content of `opcode::subscriptions`. A repeat only renews the lease, and an entry out of turn does
  /// nothing. Returns false, and changes nothing, if `content` is malformed.
  bool apply(std::string_view content, std::int64_t now, message_feed* feed);
  /// Drops the nodes whose lease has ended.
  void expire(std::int64_t now, message_feed* feed) {
    if (next_due_ != 0 && now > next_due_) [[unlikely]]
      drop_silent(now, feed);
  }
  /// Returns when the next lease ends; 0 if no node has one.
  [[nodiscard]] std::int64_t next_due() const { return next_due_; }
  void set_time_back(std::int64_t step);

  /// Returns how many clients of all nodes have this subscription.
  [[nodiscard]] std::uint64_t subscribers(channel_kind kind, std::string_view name) const;
  /// Calls `see(name, subscribers)` for each name of a kind that has any.
  template <class F>
  void walk(channel_kind kind, F see) const {
    (kind == channel_kind::pattern ? patterns_ : channels_).walk_from(0, [&](std::uint64_t, const record& row, bool) {
      if (row.key().front() == static_cast<char>(kind))
        see(row.key().substr(1), sum_of(row.value()));
      return true;
    });
  }
  [[nodiscard]] std::uint64_t patterns() const { return patterns_.size(); }
  /// A cache for PUBLISH. Any change of the patterns empties it.
  [[nodiscard]] std::shared_ptr<const commands::compiled_patterns>& compiled() { return compiled_; }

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
  [[nodiscard]] channel_table fork();

private:
  struct node_row {
    subscriptions_id last;
    std::int64_t lease_end = 0;
  };

  [[nodiscard]] static std::uint64_t sum_of(std::string_view counts);
  [[nodiscard]] trie& trie_of(std::string_view key);
  void change(std::uint64_t node, std::string_view what);
  void add_to_count(std::uint64_t node, std::string_view key, std::int64_t delta);
  void put_node(const node_row& row);
  void drop(std::uint64_t node, message_feed* feed);
  void drop_silent(std::int64_t now, message_feed* feed);
  void find_next_due();

  // By `subscription_key`: { node | count } as u64, in order of the nodes. The row `t` has their sums.
  trie channels_; ///< Also `n` and a node: start | number | lease end. And `o` and a setting's name: its value.
  trie patterns_;
  // These follow from the tries.
  std::map<std::uint64_t, node_row> nodes_;
  cluster_settings settings_;
  std::int64_t next_due_ = 0;
  std::shared_ptr<const commands::compiled_patterns> compiled_;
  bool have_settings_changed_ = false;
};

} // namespace troupe::kv
