#include "app/cli/recover/new_cluster.hpp"

#include "app/cli/options/shown.hpp"
#include "app/cli/recover/data_copy.hpp"
#include "messages/founding.hpp"
#include "persistence/first_start.hpp"
#include "persistence/given_up.hpp"
#include "persistence/log_storage.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <list>
#include <memory>
#include <random>
#include <stdexcept>
#include <utility>

namespace troupe {

namespace {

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

/// Holds a member's identity until its data are complete. No node starts without an identity.
std::string draft_in(const std::string& directory) {
  return directory + "/unfinished";
}

/// Gives what root creates to the owner of `model`, whose node has to read it.
void give_to_owner_of(const std::string& model, const std::string& path) {
  struct stat facts {};
  if (::geteuid() != 0 || ::stat(model.c_str(), &facts) != 0)
    return;
  const auto give = [&facts](const std::string& each) {
    if (::lchown(each.c_str(), facts.st_uid, facts.st_gid) != 0 && errno != ENOENT)
      throw io_error{"change the owner of", each, errno};
  };
  give(path);
  if (std::filesystem::is_directory(path))
    for (const auto& each : std::filesystem::recursive_directory_iterator{path})
      give(each.path());
}

member_disks draw_disks(const std::map<peer_id, std::string>& members) {
  std::random_device dice;
  member_disks disks;
  for (const auto& each : members)
    disks[each.first] = draw_uuid(dice);
  return disks;
}

std::vector<peer_id> ids_of(const member_disks& disks) {
  std::vector<peer_id> ids;
  for (const auto& each : disks)
    ids.push_back(each.first);
  return ids;
}

/// Makes it the identity of a member of a cluster that these disks have founded.
void remember_founding(data_directory& draft, const member_disks& disks) {
  draft.remember_log();
  draft.remember_standing({founding_step::agreed, disks});
  draft.remember_standing({founding_step::founded, disks});
}

void write_draft(file_system& files, const std::string& directory, const new_cluster& what, peer_id node,
                 const member_disks& disks) {
  data_directory draft{files, draft_in(directory), what.name, node, ids_of(disks), disks.at(node)};
  before_given_up source{files};
  copy_data(source, what.best, files, directory, draft.identity());
  draft.remember_promise(what.best.promised_level); // Older releases could not read these data.
  remember_founding(draft, disks);
}

/// Writes a log that has only this snapshot.
void write_first_snapshot(file_system& files, const std::string& directory, const disk_identity& owner,
                          const snapshot_mark& mark, chunk_source& content) {
  log_storage log{files, directory + "/log", {std::size_t{16} << 20, false, owner}};
  const auto sink = log.plan_snapshot(group_id{}, mark)();
  for (auto chunk = content.next_chunk(); !chunk.empty(); chunk = content.next_chunk())
    sink->append(chunk);
  sink->finish();
  log_write first{group_id{}, hard_state{mark.at.term, nobody}, std::nullopt, {}};
  first.start = {mark.at, mark.time, mark.at.index};
  bool is_done = false;
  log.submit({first}, [&is_done] { is_done = true; });
  if (!is_done)
    throw io_error{"write all data to", directory, ENOSPC};
}

/// All that is written before a member has its identity.
std::vector<std::string> draft_parts(const std::string& directory) {
  return {draft_in(directory), directory + "/log", restored_mark(directory)};
}

/// Nothing is left of the drafts.
void remove_drafts(const std::map<peer_id, std::string>& members) {
  std::error_code ignored;
  for (const auto& each : members)
    for (const auto& part : draft_parts(each.second))
      std::filesystem::remove_all(part, ignored);
}

/// From now on a node can start there.
void finish(file_system& files, const std::string& directory) {
  files.rename(draft_in(directory) + "/identity", directory + "/identity");
  files.sync_directory(directory);
  std::filesystem::remove_all(draft_in(directory));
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

std::optional<std::string> why_not_new(file_system& files, const std::string& directory) {
  if (!files.exists(directory))
    return std::nullopt;
  std::error_code ignored;
  if (!std::filesystem::is_directory(directory, ignored))
    return "is a file: name a directory that is empty or not there yet";
  for (const auto& name : files.list(directory))
    if (name != "lost+found")
      return "is not empty: it holds " + shown(name) + "; name a directory that is empty or not there yet";
  return std::nullopt;
}

void found_on_snapshot(file_system& files, const std::map<peer_id, std::string>& members, const std::string& cluster,
                       const snapshot_mark& mark, feature_level level,
                       const std::function<std::unique_ptr<chunk_source>()>& content) {
  const auto disks = draw_disks(members);
  std::map<peer_id, std::string> begun;
  std::list<data_directory> drafts; // Their locks keep a second restore out.
  try {
    for (const auto& [id, directory] : members) {
      auto& draft = drafts.emplace_back(files, draft_in(directory), cluster, id, ids_of(disks), disks.at(id));
      begun.emplace(id, directory);
      draft.remember_promise(level);
      write_first_snapshot(files, directory, draft.identity(), mark, *content());
      replace_durably(files, restored_mark(directory), "no node has started here yet\n");
      remember_founding(draft, disks);
      for (const auto& part : draft_parts(directory))
        give_to_owner_of(directory, part);
    }
  } catch (...) {
    remove_drafts(begun);
    throw;
  }
  drafts.clear();
  for (const auto& each : members)
    finish(files, each.second);
}

std::vector<std::string> found_anew(file_system& files, const new_cluster& what) {
  const locked_directories locked{files, what.old};
  const auto disks = draw_disks(what.members);
  try {
    for (const auto& [id, directory] : what.members) {
      const auto is_there = files.exists(directory);
      write_draft(files, directory, what, id, disks);
      if (!is_there)
        give_to_owner_of(what.best.directory, directory);
      for (const auto& part : {draft_in(directory), directory + "/log"})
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
