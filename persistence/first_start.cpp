#include "persistence/first_start.hpp"

#include "messages/terms.hpp"
#include "persistence/errors.hpp"

#include <algorithm>

namespace troupe {

std::string restored_mark(const std::string& directory) {
  return directory + "/restored";
}

void check_first_start(file_system& files, const std::string& directory, const std::vector<peer_id>& members,
                       const std::vector<peer_id>& named) {
  if (!files.exists(restored_mark(directory)))
    return;
  for (const auto id : named)
    if (std::ranges::count(members, id) == 0)
      throw storage_error{directory,
                          terms().restore + " has made a new cluster here, and " + terms().peers + " names node "
                              + std::to_string(id.value())
                              + ", which is no member of it. Each restore makes a separate cluster. Either restore "
                                "once, with "
                              + terms().new_directory
                              + " for each member; or name only this cluster's members "
                                "in "
                              + terms().peers + " for this first start, and add the others with " + terms().add_member,
                          damage::none};
}

void check_no_leftover_state(file_system& files, const std::string& directory, state_machine& machine) {
  if (!files.exists(restored_mark(directory)))
    return;
  if (const auto stored = machine.stored_checkpoint(); stored && stored->index != log_index{})
    throw storage_error{directory,
                        "was restored from a backup, but the state machine still has a state on disk, at entry "
                            + std::to_string(stored->index.value())
                            + ". Move the state machine's files away, and start again",
                        damage::none};
}

bool take_restored_mark(file_system& files, const data_directory& directory) {
  const auto mark = restored_mark(directory.path());
  if (!files.exists(mark))
    return false;
  files.remove(mark);
  files.sync_directory(directory.path());
  return directory.boot() == 2; // The restore was boot 1. Release 0.2 starts without removing the mark.
}

} // namespace troupe
