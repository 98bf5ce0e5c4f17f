/// \file
/// The channels and patterns that one client has asked for. `channel_hub` decides from which message on they count.
#pragma once

#include "app/kv/message_feed.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::resp {

using kv::channel_kind;

/// Returns the kind of names that a command takes, such as `punsubscribe` or `spublish`.
[[nodiscard]] channel_kind channel_kind_of(std::string_view command);

/// Appends the header of a message of `count` elements: a push in RESP3, and an array in RESP2.
void append_push_header(std::string& out, std::size_t count, bool resp3);

/// Returns an estimate of a node's memory for one subscription.
[[nodiscard]] std::size_t subscription_bytes(channel_kind kind, std::string_view name);

/// What a command has changed, as kv/channel_table.hpp encodes it. Its reply waits until that has taken effect.
struct subscription_changes {
  std::vector<std::string> all;
  bool needs_log = false; ///< False if the client has nothing but channels of Sentinel.
};

class subscriptions {
public:
  // The limits for all kinds together.
  static constexpr std::size_t most = 131'072;
  static constexpr std::size_t most_name_bytes = std::size_t{8} << 20;

  /// Does nothing if the subscription exists. The caller checks the limits.
  /// `is_local`: it is only for Sentinel's events, whatever its name.
  void add(channel_kind kind, std::string_view name, bool is_local = false);
  void remove(channel_kind kind, std::string_view name);
  void remove_all();
  /// Makes the reply wait for the messages that were published before the command.
  void fence() { has_changes_ = true; }
  /// The same for a client that has no subscriptions in the log.
  void fence_in_log() { has_changes_ = needs_log_ = true; }
  /// Makes the reply wait until the cluster has this value of a `kv::cluster_settings`.
  void set_for_cluster(std::string_view name, std::string_view value);

  /// Returns whether the present command's reply has to wait. `take_changes` is to follow then.
  [[nodiscard]] bool has_changes() const { return has_changes_; }
  /// `confirm` is to follow, once they have taken effect.
  [[nodiscard]] subscription_changes take_changes();
  void confirm();
  [[nodiscard]] bool awaits_confirmation() const { return unconfirmed_ > 0; }

  [[nodiscard]] bool empty() const { return order_.empty(); }
  /// Returns whether the client has subscriptions, or waits for a confirmation.
  [[nodiscard]] bool is_in_use() const { return !empty() || awaits_confirmation(); }
  [[nodiscard]] std::size_t size() const { return order_.size(); }
  [[nodiscard]] std::size_t count(channel_kind kind) const { return counts_[position_of(kind)]; }
  [[nodiscard]] bool contains(channel_kind kind, std::string_view name) const;
  /// Returns the names of one kind, the oldest first.
  [[nodiscard]] std::vector<std::string> names(channel_kind kind) const;
  [[nodiscard]] std::size_t name_bytes() const { return name_bytes_; }
  /// Returns an estimate of this object's memory.
  [[nodiscard]] std::size_t bytes() const { return name_bytes_ + 96 * size(); }

private:
  [[nodiscard]] static std::size_t position_of(channel_kind kind) {
    return kind == channel_kind::plain ? 0 : kind == channel_kind::pattern ? 1 : 2;
  }

  std::map<std::string, std::uint64_t> order_; ///< By `kv::subscription_key`.
  std::vector<std::string> changes_;
  std::uint64_t added_ = 0;
  std::size_t name_bytes_ = 0;
  std::array<std::uint32_t, 3> counts_{};
  std::uint32_t unconfirmed_ = 0;
  bool has_changes_ = false;
  bool needs_log_ = false; ///< Stays while `is_in_use`, so that one client's changes keep their order.
};

} // namespace troupe::resp
