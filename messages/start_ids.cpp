#include "messages/start_ids.hpp"

#include <algorithm>

namespace troupe {

start_id_type start_id_of(const uuid& fresh) {
  start_id_type start_id = 0;
  for (std::size_t at = 8; at < fresh.bytes.size(); ++at)
    start_id = start_id << 8 | fresh.bytes[at];
  return start_id == 0 ? 1 : start_id;
}

bool are_sound(std::uint64_t boot, const recent_start_ids& start_ids) {
  return !start_ids.empty() && start_ids.size() <= std::min<std::uint64_t>(boot, start_ids_kept)
      && start_ids.front() != 0;
}

bool may_have_started(std::uint64_t boot, const recent_start_ids& start_ids, std::uint64_t met_in, start_id_type met) {
  if (met_in > boot)
    return false;
  const auto back = boot - met_in;
  if (met == 0)
    return true;
  // A disk that has dropped no start id yet must know all of them.
  return back < start_ids.size() ? start_ids[back] == met : start_ids.size() >= start_ids_kept;
}

} // namespace troupe
