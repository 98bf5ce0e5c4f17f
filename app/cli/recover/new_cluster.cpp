#include "app/cli/recover/new_cluster.hpp"

#include "actors/records/interface_file.hpp"
#include "app/cli/recover/data_copy.hpp"
#include "messages/founding.hpp"
#include "persistence/given_up.hpp"
#include "persistence/new_members.hpp"
#include "persistence/recovered_mark.hpp"

#include <algorithm>
#include <cerrno>
#include <memory>
#include <stdexcept>
#include <utility>

namespace troupe {

namespace {

using namespace drafting;

bool is_unwritable(const io_error& failure) {
  return failure.number() == EROFS || failure.number() == EACCES || failure.number() == EPERM;
}

/// Keeps the old directories locked while this object exists.
class locked_directories {
public:
  locked_directories(file_system& files, const std::vector<std::string>& old) {
    for (const auto& each : old)
      try {
        auto lock = files.lock(each + "/LOCK");
        if (!lock)
          throw storage_error{each, "in use by another process: stop its node first", damage::none};
        locks_.push_back(std::move(lock));
      } catch (const io_error& failure) {
        if (!is_unwritable(failure))
          throw;
        unwritable_.push_back(each);
      }
  }

  [[nodiscard]] const std::vector<std::string>& unwritable() const { return unwritable_; }

private:
  std::vector<std::unique_ptr<file_lock>> locks_;
  std::vector<std::string> unwritable_;
};

void write_draft(file_system& files, const std::string& directory, const new_cluster& what, peer_id node,
                 const member_disks& disks) {
  data_directory draft{files, draft_in(directory), what.name, node, ids_of(disks), disks.at(node)};
  before_given_up source{files};
  copy_data(source, what.best, files, directory, draft.identity(), what.id_floor_at);
  copy_program_records(files, what.best.directory, directory);
  write_recovered_mark(files, directory, what.best.last.value_or(log_position{}));
  if (what.id_floor_at)
    draft.remember_id_floor();
  draft.remember_promise(what.best.promised_level); // Older releases could not read these data.
  remember_founding(draft, disks);
}

/// From old to new; at no moment nodes can start on both.
void change_over(file_system& files, const new_cluster& what, const std::vector<std::string>& unwritable) {
  for (const auto& each : what.old)
    if (std::ranges::count(unwritable, each) == 0) {
      give_up(files, each);
      for (const auto* name : {"/identity", "/identity.given-up", "/LOCK"})
        give_to_owner_of(each, each + name);
    }
  for (const auto& each : what.members)
    finish(files, each.second);
}

} // namespace

std::vector<std::string> found_anew(file_system& files, const new_cluster& what) {
  const locked_directories locked{files, what.old};
  const auto disks = draw_disks(what.members);
  try {
    for (const auto& [id, directory] : what.members) {
      const auto is_there = files.exists(directory);
      write_draft(files, directory, what, id, disks);
      if (!is_there)
        give_to_owner_of(what.best.directory, directory);
      for (const auto& part : draft_parts(directory))
        give_to_owner_of(directory, part);
    }
  } catch (...) {
    remove_drafts(what.members);
    throw;
  }
  try {
    change_over(files, what, locked.unwritable());
  } catch (const std::exception& failure) {
    throw std::runtime_error{std::string{failure.what()}
                             + ". The old directories may be given up already, and the new ones are not finished. Mend "
                               "that, empty the new ones, and give the same command with --accept-loss"};
  }
  return locked.unwritable();
}

} // namespace troupe
