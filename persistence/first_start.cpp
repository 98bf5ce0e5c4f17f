#include "persistence/first_start.hpp"

#include "persistence/errors.hpp"

namespace troupe {

std::string restored_mark(const std::string& directory) {
  return directory + "/restored";
}

void check_first_start(file_system& files, const data_directory& directory, const std::vector<peer_id>& named) {
  const auto mark = restored_mark(directory.path());
  if (!files.exists(mark))
    return;
  for (const auto id : named)
    if (!directory.standing().disks.contains(id))
      throw storage_error{directory.path(),
                          "troupe restore has made a new cluster here, and --peers names node "
                              + std::to_string(id.value())
                              + ", which is no member of it. Each restore makes a separate cluster. Either restore "
                                "once, with one new --data DIR for each member; or name only this cluster's members "
                                "in --peers, and add the others with troupe member add",
                          damage::none};
  files.remove(mark);
  files.sync_directory(directory.path());
}

} // namespace troupe
