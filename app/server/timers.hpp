/// \file
/// The timers of a server. Few real timers serve all of them, since a real one cannot be cancelled.
#pragma once

#include "app/server/server_events.hpp"

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <set>

namespace troupe::resp {

/// Timers that are due at the same instant fire in this order.
enum class timer_kind : std::uint8_t {
  tick,          ///< A store may need an entry that moves its time.
  client,        ///< A pending command, or a pause in a large value. One for each client.
  departure,     ///< The entries that clients are gone are submitted again.
  users,         ///< The leader is asked for the users again.
  batch,         ///< A small batch has waited long enough.
  no_master,     ///< The node has had no leader for `sentinel::timeout`.
  subscriptions, ///< The node's entry of subscriptions is repeated, or its lease renewed.
  memory,        ///< The memory in use is measured.
  trim,          ///< Free memory goes back to the system.
  idle,          ///< Idle clients are closed.
  output,        ///< Clients with pending output are checked.
  reports,       ///< `report_watch` has waited long enough.
  pause,         ///< CLIENT PAUSE may be over.
};

class timers {
public:
  struct timer {
    instant at;
    timer_kind kind;
    std::uint64_t client = 0;
    auto operator<=>(const timer&) const = default; // NOLINT(modernize-use-nullptr): clang-tidy 14 errs.
  };

  /// Sets or moves the one timer of a kind.
  void set(timer_kind kind, instant at);
  void cancel(timer_kind kind);

  /// Adds or removes a timer of one client.
  void add(const timer& one);
  void remove(const timer& one) { all_.erase(one); }

  /// Removes and returns the first timer that is due. Call it until it returns nothing, whenever a real timer fires.
  [[nodiscard]] std::optional<timer> pop_due(instant now);

  /// Returns the real timer to start, unless one is running that fires soon enough.
  /// The memory timer is left out: it has a real timer of its own, which may be late.
  [[nodiscard]] std::optional<action::set_timer> next_wake_up(instant now) {
    return has_changed_ ? choose_wake_up(now) : std::nullopt;
  }

private:
  std::optional<action::set_timer> choose_wake_up(instant now);

  std::set<timer> all_;
  std::array<std::optional<instant>, static_cast<std::size_t>(timer_kind::pause) + 1> single_;
  std::set<instant> wake_ups_; ///< The real timers that are running.
  bool has_changed_ = false;
};

} // namespace troupe::resp
