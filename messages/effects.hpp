/// \file
/// The way of effects and timers through a node (docs/decisions/0027-effects-and-timers.md).
#pragma once

#include "messages/wire.hpp"
#include "troupe/agenda.hpp"

#include <deque>
#include <optional>
#include <vector>

namespace troupe {

/// What an applier reports of its state machine's agenda.
struct agenda_report {
  /// `oldest` holds at most so many effects.
  static constexpr std::size_t most_effects = 512;

  std::optional<std::int64_t> next_due;
  std::size_t effect_bytes = 0;
  std::vector<effect> oldest;
  std::map<peer_id, std::int64_t> silences = {}; ///< See `monitor_table::shortest_silences`.
  monitor_table::session_changes sessions = {};  ///< Since the last report.
};

/// The handles of these sessions still run. A port sends this to its peer, and a follower to its leader.
struct signs_of_life {
  /// A handle whose session may have monitors pings every host so often.
  static constexpr std::chrono::seconds interval{1};

  std::vector<std::uint64_t> sessions;
};

/// From a leader to its courier: the effects that follow the earlier ones. None: the courier is to drop what it has.
struct effects_due {
  std::vector<effect> effects;
};

/// From the courier: its receiver has acknowledged the effect `id`, and so all before it are acknowledged.
struct effect_done {
  std::uint64_t id = 0;
};

/// Asks an applier for the effects since its last reply. It replies with `effect_news` once there are any.
/// Only one actor asks, with one request at a time.
struct ask_effects {
  std::size_t most_bytes = 0; ///< Bounds what the applier keeps between two requests.
};

struct effect_news {
  std::optional<std::uint64_t> missed; ///< The effects up to this id will not come.
  std::deque<effect> effects;          ///< They follow that id, or else the earlier news.
};

/// The content of a `no_op` entry that acknowledges all effects up to `id`.
[[nodiscard]] inline std::string encode_acknowledgement(std::uint64_t id) {
  std::string content;
  wire_writer{content}.put(id);
  return content;
}

/// Returns 0 for any other content.
[[nodiscard]] inline std::uint64_t decode_acknowledgement(std::string_view content) {
  wire_reader in{content};
  const auto id = in.take<std::uint64_t>();
  return in.complete() ? id : 0;
}

} // namespace troupe
