/// \file
/// A state machine's effects, which are messages to the outside, and its timers. See docs/develop/state-machines.md.
#pragma once

#include "troupe/monitors.hpp"
#include "troupe/shared_bytes.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace troupe {

class client_sessions;

/// A message for the outside, emitted by a committed command.
struct effect {
  /// Counts from 1, and is equal on all nodes. A repeat has the same id. See `agenda::id_floor` for the only gaps.
  std::uint64_t id = 0;
  shared_bytes content;
};

/// A state machine's unacknowledged effects and its timers. Keep one as a member, return it from
/// `state_machine::effects_and_timers`, and change it only in `apply`. The node saves, restores and hashes it.
/// All times are log time: microseconds, like `command::leader_time`.
class agenda {
public:
  struct timer {
    std::int64_t due = 0;
    std::string command;
  };

  /// What an effect counts towards `peer_options::effect_bytes` besides its content.
  static constexpr std::size_t effect_overhead_bytes = 64;

  /// Returns the time of the last applied entry. In `apply` that is the command's time.
  [[nodiscard]] std::int64_t now() const { return now_; }

  /// Adds an effect, and returns its id. The leader hands it to its receiver at least once, and in order.
  std::uint64_t emit(std::string content);

  /// Sets the timer `name`, or replaces it. `apply` gets `command` once, before the first entry at or after `due`.
  /// A `due` that has passed counts as one microsecond from now.
  void set_timer(std::string name, std::int64_t due, std::string command);
  /// Returns whether that timer was set.
  bool cancel_timer(std::string_view name);

  /// Returns the effects whose acknowledgement is not applied yet, oldest first.
  [[nodiscard]] const std::deque<effect>& effects() const { return effects_; }
  [[nodiscard]] const std::map<std::string, timer, std::less<>>& timers() const { return timers_; }
  /// Returns the id of the last effect ever emitted, or 0.
  [[nodiscard]] std::uint64_t last_effect() const { return last_effect_; }
  /// Returns 0 until the cluster is restored or recovered. New effects then get ids above this number.
  /// It is the time of that restore in microseconds since 1970, so no counter of the old cluster has reached it.
  [[nodiscard]] std::uint64_t id_floor() const { return id_floor_; }

  // The rest is for the node, and for tests that stand in for it.

  /// Returns a replicated actor's monitors.
  [[nodiscard]] monitor_table& monitors() { return monitors_; }
  [[nodiscard]] const monitor_table& monitors() const { return monitors_; }

  /// Returns the sessions of a replicated actor's clients. The first call changes `encode`, and needs feature level 7.
  [[nodiscard]] client_sessions& sessions();
  /// Null before that call.
  [[nodiscard]] const client_sessions* sessions_if_any() const { return sessions_.table.get(); }

  /// The node stores the floor itself, so `encode` and `checksum` leave it out.
  void set_id_floor(std::uint64_t floor) { id_floor_ = floor; }
  /// Moves the time forward to `time`. Idle sessions end.
  void advance_to(std::int64_t time);
  /// Removes the first timer that is due, and returns its command. Timers with equal times go by name.
  /// After a restore, the command that ends all sessions comes first.
  [[nodiscard]] std::optional<std::string> take_due();
  [[nodiscard]] std::optional<std::int64_t> next_due() const;
  /// Drops all effects up to `id`.
  void acknowledge(std::uint64_t id);
  [[nodiscard]] std::size_t effect_bytes() const { return effect_bytes_; }

  /// Returns the agenda as bytes, which are never empty.
  [[nodiscard]] std::string encode() const { return encode(true); }
  [[nodiscard]] static std::optional<agenda> decode(std::string_view bytes);
  /// Returns 0 until it has a timer, a monitor, sessions or a first effect.
  /// So adding an agenda changes no state hash.
  [[nodiscard]] std::uint32_t checksum() const;

private:
  /// Copies its table as a value.
  struct owned_sessions {
    owned_sessions();
    owned_sessions(const owned_sessions& other);
    owned_sessions(owned_sessions&& other) noexcept;
    owned_sessions& operator=(owned_sessions other) noexcept;
    ~owned_sessions();

    std::unique_ptr<client_sessions> table;
  };

  void add_effect(std::uint64_t id, std::string content);
  [[nodiscard]] bool are_sessions_outdated() const;
  [[nodiscard]] std::string encode(bool has_replies) const;

  std::int64_t now_ = 0;
  std::uint64_t last_effect_ = 0;
  std::uint64_t id_floor_ = 0;
  std::deque<effect> effects_;
  std::size_t effect_bytes_ = 0;
  std::map<std::string, timer, std::less<>> timers_;
  std::set<std::pair<std::int64_t, std::string>> by_due_;
  monitor_table monitors_;
  owned_sessions sessions_;
};

} // namespace troupe
