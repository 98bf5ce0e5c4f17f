#include "persistence/new_members.hpp"

#include "persistence/first_start.hpp"
#include "persistence/log_storage.hpp"
#include "persistence/recovered_mark.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <list>
#include <random>

namespace troupe {

namespace drafting {

std::vector<std::string> draft_parts(const std::string& directory) {
  std::vector parts{draft_in(directory), directory + "/log", restored_mark(directory), recovered_mark(directory)};
  for (const auto* name : program_records)
    parts.push_back(directory + name);
  return parts;
}

std::string draft_in(const std::string& directory) {
  return directory + "/unfinished";
}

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

void remember_founding(data_directory& draft, const member_disks& disks) {
  draft.remember_log();
  draft.remember_standing({founding_step::agreed, disks});
  draft.remember_standing({founding_step::founded, disks});
}

void remove_drafts(const std::map<peer_id, std::string>& members) {
  std::error_code ignored;
  for (const auto& each : members)
    for (const auto& part : draft_parts(each.second))
      std::filesystem::remove_all(part, ignored);
}

void finish(file_system& files, const std::string& directory) {
  files.rename(draft_in(directory) + "/identity", directory + "/identity");
  files.sync_directory(directory);
  std::filesystem::remove_all(draft_in(directory));
}

} // namespace drafting

std::optional<std::string> why_not_new(file_system& files, const std::string& directory) {
  if (!files.exists(directory))
    return std::nullopt;
  std::error_code ignored;
  if (!std::filesystem::is_directory(directory, ignored))
    return "is a file: name a directory that is empty or not there yet";
  for (const auto& name : files.list(directory))
    if (name != "lost+found")
      return "is not empty: it holds \"" + name + "\"; name a directory that is empty or not there yet";
  return std::nullopt;
}

void first_log::begin_behind(const snapshot_mark& mark, chunk_source& content) {
  const auto sink = log_.plan_snapshot(group_id{}, mark)();
  for (auto chunk = content.next_chunk(); !chunk.empty(); chunk = content.next_chunk())
    sink->append(chunk);
  sink->finish();
  submit(
      {group_id{}, hard_state{mark.at.term, nobody}, std::nullopt, {}, log_start{mark.at, mark.time, mark.at.index}});
}

void first_log::append(std::vector<entry_batch> batches) {
  const hard_state vote{batches.back().term(), nobody};
  submit({group_id{}, vote, std::nullopt, std::move(batches)});
}

void first_log::submit(log_write write) {
  bool is_done = false;
  log_.submit({std::move(write)}, [&is_done] { is_done = true; });
  if (!is_done)
    throw io_error{"write all data to", directory_, ENOSPC};
}

namespace {

/// `recovered_at` is the position for a `recovered_mark`. Without it, each directory is marked as restored.
void found_members(file_system& files, const std::map<peer_id, std::string>& members, const std::string& cluster,
                   feature_level level, const std::function<void(first_log&)>& fill, bool has_id_floor,
                   std::optional<log_position> recovered_at) {
  using namespace drafting;
  const auto disks = draw_disks(members);
  std::map<peer_id, std::string> begun;
  std::list<data_directory> drafts; // Their locks keep a second restore out.
  try {
    for (const auto& [id, directory] : members) {
      auto& draft = drafts.emplace_back(files, draft_in(directory), cluster, id, ids_of(disks), disks.at(id));
      begun.emplace(id, directory);
      draft.remember_promise(level);
      if (has_id_floor)
        draft.remember_id_floor();
      {
        log_storage store{files, directory + "/log", {std::size_t{16} << 20, false, draft.identity()}};
        first_log log{store, directory};
        fill(log);
      }
      if (recovered_at)
        write_recovered_mark(files, directory, *recovered_at);
      else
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

} // namespace

void found_on_log(file_system& files, const std::map<peer_id, std::string>& members, const std::string& cluster,
                  feature_level level, const std::function<void(first_log&)>& fill) {
  found_members(files, members, cluster, level, fill, false, std::nullopt);
}

void found_on_snapshot(file_system& files, const std::map<peer_id, std::string>& members, const std::string& cluster,
                       const snapshot_mark& mark, feature_level level,
                       const std::function<std::unique_ptr<chunk_source>()>& content,
                       const std::optional<entry_batch>& id_floor, state_source source) {
  const auto fill = [&](first_log& log) {
    log.begin_behind(mark, *content());
    if (id_floor)
      log.append({*id_floor});
  };
  found_members(files, members, cluster, level, fill, id_floor.has_value(),
                source == state_source::own_files ? std::optional{mark.at} : std::nullopt);
}

} // namespace troupe
