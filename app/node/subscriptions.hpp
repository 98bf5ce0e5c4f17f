/// \file
/// The channels and patterns of one client. They are local to its node, and carry only Sentinel's events.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::resp {

struct sentinel_event {
  enum kind : std::uint8_t { sdown, switch_master } what;
  std::string message;
};

/// Returns whether a Redis Sentinel has this channel, or one that matches this pattern.
[[nodiscard]] bool is_sentinel_subscription(std::string_view name, bool is_pattern);

/// Appends the header of a message of `count` elements: a push in RESP3, and an array in RESP2.
void append_push_header(std::string& out, std::size_t count, bool resp3);

class subscriptions {
public:
  static constexpr std::size_t most = 64; ///< Channels and patterns together.
  static constexpr std::size_t most_name_bytes = 64;

  struct subscription {
    std::string name;
    bool is_pattern = false;
    std::bitset<2> events; ///< The kinds of `sentinel_event` that it receives.
  };

  /// Does nothing if the subscription exists. The caller checks the limits.
  void add(std::string_view name, bool is_pattern);
  void remove(std::string_view name, bool is_pattern);

  [[nodiscard]] bool empty() const { return all_.empty(); }
  [[nodiscard]] const std::vector<subscription>& all() const { return all_; }
  [[nodiscard]] bool contains(std::string_view name, bool is_pattern) const;
  [[nodiscard]] std::size_t patterns() const;
  /// Returns an upper bound of their memory.
  [[nodiscard]] std::size_t bytes() const { return all_.capacity() * (sizeof(subscription) + most_name_bytes); }
  /// Returns one message for each subscription that receives the event. As in Redis, the channel's comes first.
  [[nodiscard]] std::string messages_for(const sentinel_event& event, bool resp3) const;

private:
  std::vector<subscription> all_;
};

} // namespace troupe::resp
