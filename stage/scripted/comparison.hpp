/// \file
/// Compares what each replica's state machine makes of each command and timer.
#pragma once

#include "troupe/state_machine.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace troupe {

/// States, effects and timers must always be equal. Replies must be equal where `command::is_awaited` is set.
/// So the first two replicas that apply a command get it with that flag. Later ones get it as it is.
class replica_comparison {
public:
  /// A peer's state machine is new.
  void note_start(peer_id id) { last_timers_.erase(id); }

  /// Applies one command or timer. Returns how the result differs from an earlier replica's, or an empty string.
  /// For a replicated actor, it also returns a field that a restart, a timer or an effect would lose.
  [[nodiscard]] std::string apply(peer_id id, state_machine& machine, command what, answer_list& answers);

private:
  /// An index, and 0 for its command or the number of a timer that fires before it.
  using place = std::pair<log_index, std::size_t>;

  /// Checksums of the first replica's result.
  struct result {
    peer_id of;
    std::optional<std::uint64_t> state;
    std::optional<std::size_t> reply = {};
    std::size_t effects = 0;
    std::size_t timers = 0;
    unsigned replicas = 0; ///< How many have applied it.
  };

  [[nodiscard]] place place_of(peer_id id, const command& what);

  std::map<place, result> first_;
  std::map<peer_id, place> last_timers_;
};

} // namespace troupe
