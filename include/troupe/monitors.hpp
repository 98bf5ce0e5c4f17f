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
#include <utility>
#include <vector>

namespace troupe {

/// Why a monitor has ended. Never renumbered. The actor's node is the host that has received its request.
/// For a request through `connect`, the handle takes the place of that node, and a change of hosts ends nothing.
enum class down_reason : std::uint8_t {
  exited,         ///< The actor has exited, or a remote actor's connection has closed, or its handle has ended.
  node_silent,    ///< The leader has had no sign of its node for the monitor's time. The actor may still run.
  node_restarted, ///< Its node has started again, or a restore has ended its handle's session. The actor may still run.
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
  peer_id node;                                                          ///< `nobody` for a client with a session.
  std::uint64_t start = 0;                                               ///< That session, or the node's start.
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
  /// The same for the next monitor of that session, or of any session.
  [[nodiscard]] std::optional<std::string> take_of_session(std::optional<std::uint64_t> session);
  [[nodiscard]] bool has_session(std::uint64_t session) const { return shortest_silence(session).has_value(); }

  [[nodiscard]] const std::map<std::string, monitor, std::less<>>& all() const { return all_; }
  /// Returns the shortest silence that ends a monitor, for each node that has any.
  [[nodiscard]] std::map<peer_id, std::int64_t> shortest_silences() const;

  /// Sessions are too many for such a list.
  struct session_changes {
    bool is_whole = false; ///< This table is new, so no other session has a monitor.
    /// The shortest silence of each session; nothing if it has no monitor left.
    std::vector<std::pair<std::uint64_t, std::optional<std::int64_t>>> silences = {};
  };
  /// Returns the changes since the last call.
  [[nodiscard]] session_changes take_session_changes();

private:
  [[nodiscard]] const std::string* find(const down_notice& notice) const;
  [[nodiscard]] std::optional<std::string> take(const std::string* name);
  [[nodiscard]] std::optional<std::int64_t> shortest_silence(std::uint64_t session) const;

  std::map<std::string, monitor, std::less<>> all_;
  std::set<std::pair<sender_id, std::string>> by_sender_;
  std::set<std::tuple<sender_id, std::int64_t, std::string>> by_silence_; ///< The id names only a node or a session.
  std::set<std::uint64_t> changed_sessions_;
  bool is_new_ = true;
};

} // namespace troupe
