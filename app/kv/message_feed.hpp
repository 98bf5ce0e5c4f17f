/// \file
/// The messages that entries have published, on their way from a replica to its own node.
#pragma once

#include "troupe/shared_bytes.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace troupe::kv {

/// The three kinds of subscription. Each has its own names.
enum class channel_kind : char { plain = 'c', pattern = 'p', sharded = 's' };

/// No channel or pattern is longer.
inline constexpr std::size_t most_channel_bytes = std::size_t{64} << 10;

/// Returns the kind's letter and the name. Tables of subscriptions have such keys.
[[nodiscard]] inline std::string subscription_key(channel_kind kind, std::string_view name) {
  return std::string(1, static_cast<char>(kind)).append(name);
}

/// Identifies an entry of `opcode::subscriptions`.
struct subscriptions_id {
  std::uint64_t node = 0;
  std::uint64_t start = 0; ///< Drawn at each start of the node.
  std::uint64_t number = 0;
  bool operator==(const subscriptions_id&) const = default;
};

/// In the order of the log.
struct message_feed {
  struct message {
    std::string key;   ///< The channel's `subscription_key`.
    shared_bytes body; ///< The channel and the payload, as two bulk strings.
  };
  /// A node's changes of subscriptions count from here on.
  struct marker {
    subscriptions_id entry;
  };
  /// The store has dropped a node's subscriptions.
  struct dropped {
    subscriptions_id last;
  };
  /// A snapshot has replaced the state, so messages may be missing here.
  struct gap {};

  void publish(channel_kind kind, std::string_view channel, std::string_view payload);

  std::vector<std::variant<message, marker, dropped, gap>> items;
  std::size_t bytes = 0; ///< An estimate of the memory for the messages.
};

} // namespace troupe::kv
