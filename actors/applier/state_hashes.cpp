#include "actors/applier/state_hashes.hpp"

#include "messages/text.hpp"
#include "troupe/agenda.hpp"

#include <stdexcept>
#include <string>

namespace troupe {

void state_hashes::execute_due(const state_machine& machine, const session_table& sessions,
                               const agenda* effects_and_timers) {
  constexpr std::size_t remembered = 16;
  was_hashing_ = true;
  const auto entry = *std::exchange(due_, std::nullopt);
  if (is_ignored_)
    return;
  if (const auto of_leader = decode_hashed_place(entry.content))
    compare_with(*of_leader);
  if (const auto of_machine = machine.state_hash()) {
    const auto of_sessions = sessions.empty() ? 0 : crc32c(sessions.encode());
    const auto of_agenda = effects_and_timers != nullptr ? effects_and_timers->checksum() : 0;
    recent_.push_back({entry.index, *of_machine ^ of_sessions ^ of_agenda});
  }
  if (recent_.size() > remembered)
    recent_.pop_front();
}

void state_hashes::compare_with(const hashed_place& of_leader) const {
  for (const auto& mine : recent_)
    if (mine.index == of_leader.index && mine.hash != of_leader.hash)
      throw std::runtime_error{"the state after index " + text(mine.index) + " is not the leader's (hash "
                               + std::to_string(mine.hash) + ", the leader's " + std::to_string(of_leader.hash)
                               + "): it was damaged in memory, or the state machine is not deterministic. A restart "
                                 "builds it anew from snapshot and log. A changed program needs a new version. If "
                                 "every restart stops here, see \"Replicas that differ\" in docs/develop/versions.md"};
}

} // namespace troupe
