/// \file
/// Monitors: a replicated actor learns when the sender of a request is gone. See `handler_context::monitor`.
#pragma once

#include "troupe/types.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>

namespace troupe {

/// Why a monitor has ended. The actor's node is the host that has received its request. Never renumbered.
enum class down_reason : std::uint8_t {
  exited,         ///< The actor has exited, or a remote actor's connection has closed.
  node_silent,    ///< The leader has had no reply from its node for the monitor's time. The actor may still run.
  node_restarted, ///< Its node has started again. A remote actor may still run.
};

/// The command that ends a monitor. A state with monitors lists it among its `timers`.
struct monitor_down {
  std::string name; ///< Of the monitor.
  down_reason reason = down_reason::exited;
  std::string text; ///< For `exited`: CAF's exit reason in words, at most 200 bytes.
};

auto inspect(auto& f, monitor_down& x) {
  return f(x.name, x.reason, x.text);
}

// The rest is for the node.

/// Names an actor in the log.
struct sender_id {
  peer_id node;
  std::uint64_t start = 0;                                               ///< Differs for each start of the node.
  std::uint64_t actor = 0;                                               ///< Counts that start's senders.
  friend auto operator<=>(const sender_id&, const sender_id&) = default; // NOLINT(modernize-use-nullptr)
};

/// A command of a node that ends monitors. It is harmless to repeat.
struct down_notice {
  down_reason reason = down_reason::exited;
  sender_id about;          ///< The actor, the silent node, or the node's new start.
  std::int64_t silence = 0; ///< For how many microseconds the node has been silent.
  std::string text = {};
};

/// The monitors of an `agenda`.
class monitor_table {
public:
  struct monitor {
    sender_id sender;
    std::int64_t silence = 0; ///< Microseconds.
  };

  /// One entry may end all of them, so their number is bounded.
  static constexpr std::size_t most_monitors = 100'000;

  /// Sets a monitor, or replaces it. Returns false at the bound.
  bool set(const std::string& name, const monitor& what);
  bool erase(std::string_view name);
  /// Removes the next monitor that `notice` ends, and returns its name.
  [[nodiscard]] std::optional<std::string> take(const down_notice& notice);

  [[nodiscard]] const std::map<std::string, monitor, std::less<>>& all() const { return all_; }
  /// Returns the shortest silence that ends a monitor, for each node that has any.
  [[nodiscard]] std::map<peer_id, std::int64_t> shortest_silences() const;

private:
  [[nodiscard]] const std::string* find(const down_notice& notice) const;

  std::map<std::string, monitor, std::less<>> all_;
  std::set<std::pair<sender_id, std::string>> by_sender_;
  std::set<std::tuple<peer_id, std::int64_t, std::string>> by_silence_;
};

} // namespace troupe
