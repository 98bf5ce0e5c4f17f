#include "app/cli/recover/recover_command.hpp"

#include "app/cli/data_path.hpp"
#include "app/cli/node/stored_limit.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/options/units.hpp"
#include "app/cli/recover/effect_ids.hpp"
#include "app/cli/recover/examination.hpp"
#include "app/cli/recover/judgement.hpp"
#include "app/cli/recover/log_source.hpp"
#include "app/cli/recover/new_cluster.hpp"
#include "app/cli/recover/recovered_backup.hpp"
#include "app/cli/recover/report.hpp"
#include "app/cli/recover/sharded_recovery.hpp"
#include "messages/host_name.hpp"
#include "messages/log_offsets.hpp"
#include "messages/shard_map.hpp"
#include "persistence/errors.hpp"
#include "persistence/inspected_files.hpp"
#include "persistence/new_members.hpp"
#include "troupe/storage.hpp"

#include <algorithm>
#include <exception>
#include <iostream>
#include <memory>
#include <set>
#include <utility>

namespace troupe {

namespace {

exit_code complain(const std::string& directory, const std::string& words, exit_code code) {
  std::cerr << "troupe recover: " << in_plain(directory) << ": " << words << '\n';
  return code;
}

exit_code complain_of(const std::string& directory, const std::exception& failure) {
  if (const auto* of_disk = dynamic_cast<const storage_error*>(&failure))
    return complain(directory, of_disk->reason() + ". Use that program: it reads the other directories, too",
                    exit_code::bad_data);
  const auto* of_call = dynamic_cast<const io_error*>(&failure);
  const auto is_for_others = of_call != nullptr && is_forbidden(*of_call);
  return complain(directory,
                  std::string{failure.what()}
                      + (is_for_others ? ". Run this as the user whose node wrote the directory, or as root" : ""),
                  exit_code::failed);
}

/// Before long directories are read. The worst of what is wrong; `ok` if nothing is.
exit_code look_at_paths(file_system& files, const std::vector<std::string>& directories) {
  auto code = exit_code::ok;
  for (const auto& each : directories)
    try {
      if (const auto why = why_no_data_directory(files, each))
        code = complain(each, *why, exit_code::usage);
    } catch (const std::exception& failure) {
      code = complain_of(each, failure);
    }
  return code;
}

exit_code code_of(const judgement& result) {
  if (!result.best)
    return exit_code::bad_data;
  return result.is_complete() ? exit_code::ok : exit_code::unreachable;
}

/// Sentences on a new cluster that was made.
void tell(const new_cluster& made, const std::vector<std::string>& not_given_up, const judgement& result,
          bool accepts_loss) {
  std::string ids;
  for (const auto& [id, directory] : made.members) {
    std::cout << "Node " << id.value() << " of the new cluster has " << (accepts_loss ? "what is left" : "all of it")
              << " in " << in_plain(directory) << ".\n";
    ids += (ids.empty() ? "" : ",") + std::to_string(id.value());
  }
  std::cout << "Start its nodes on these directories, with the members " << ids << " in --peers, and no others.\n";
  for (const auto& each : not_given_up)
    std::cout << in_plain(each) << " cannot be written: see that no node is started on it again.\n";
  for (const auto id : result.missing)
    std::cout << "See that node " << id.value() << " of the old cluster is not started on its old disk again.\n";
}

exit_code refuse(const std::string& why, exit_code code) {
  std::cerr << "troupe recover: nothing was written: " << why << '\n';
  return code;
}

/// Refuses a copy that may lack acknowledged writes, unless the user accepts that.
exit_code check_loss(const recover_settings& settings, const std::vector<examined_directory>& all,
                     const judgement& result) {
  const auto was_made_before = std::ranges::any_of(all, &examined_directory::is_given_up);
  if (settings.accepts_loss || (result.is_complete() && !was_made_before))
    return exit_code::ok;
  return refuse(std::string{was_made_before ? "a new cluster was made of one of these directories before"
                                            : "nobody can know what is missing"}
                    + ". If that is to be accepted, add --accept-loss",
                exit_code::unreachable);
}

void warn_of_stored_limits(const std::vector<std::string>& directories) {
  for (const auto& each : directories)
    if (const auto limit = overriding_limit_in(each))
      std::cerr << "warning: CONFIG SET maxmemory overrides the flag in " << in_plain(each)
                << ", and a new directory lacks that. Start its successor "
                << (*limit == 0 ? "without --max-memory" : "with --max-memory " + size_text(*limit)) << '\n';
}

exit_code make_new_cluster(file_system& files, const recover_settings& settings,
                           const std::vector<examined_directory>& all, const judgement& result, bool needs_id_floor) {
  if (!result.best)
    return refuse("there is no best copy", exit_code::bad_data);
  if (result.members.empty())
    return refuse("no copy tells who the members of the cluster were; name one with a good file `identity`, too",
                  exit_code::bad_data);
  if (settings.to.size() > result.members.size())
    return refuse("--to is given " + std::to_string(settings.to.size()) + " times, and the cluster had "
                      + std::to_string(result.members.size()) + " members; give it as often at most",
                  exit_code::usage);
  for (const auto& each : settings.to)
    if (const auto why = why_not_new(files, each))
      return refuse(in_plain(each) + " " + in_plain(*why, 400), exit_code::usage);
  if (std::set<std::string>{settings.to.begin(), settings.to.end()}.size() < settings.to.size())
    return refuse("--to names one directory twice; each member needs its own", exit_code::usage);
  for (const auto at : result.clusters.front())
    if (all[at].used_by)
      return refuse(in_plain(all[at].copy.directory) + " is in use by process " + std::to_string(*all[at].used_by)
                        + ": stop that node first",
                    exit_code::bad_data);
  if (const auto code = check_loss(settings, all, result); code != exit_code::ok)
    return code;
  new_cluster next{{}, "", all[*result.best].copy, {}};
  for (std::size_t i = 0; i < settings.to.size(); ++i)
    next.members[result.members[i]] = settings.to[i];
  for (const auto at : result.clusters.front()) {
    next.old.push_back(all[at].copy.directory);
    if (next.name.empty())
      next.name = all[at].copy.cluster;
  }
  if (needs_id_floor)
    next.id_floor_at = system_time();
  tell(next, found_anew(files, next), result, settings.accepts_loss);
  return exit_code::ok;
}

exit_code make_backup(file_system& files, const recover_settings& settings, const std::vector<examined_directory>& all,
                      const judgement& result, bool is_sharded) {
  if (!result.best)
    return refuse("there is no best copy: the directories are of several clusters, or none has a log that can be read",
                  exit_code::bad_data);
  for (const auto& each : all)
    if (each.used_by)
      return refuse(in_plain(each.copy.directory) + " is in use by process " + std::to_string(*each.used_by)
                        + ": stop that node first",
                    exit_code::bad_data);
  if (is_sharded)
    return recover_shards(files, settings, all, result);
  if (const auto code = check_loss(settings, all, result); code != exit_code::ok)
    return code;
  recovered_backup file{settings.backup};
  const auto& best = all[*result.best].copy;
  const auto store = std::make_shared<kv::store>();
  try {
    replay_log({files, best.directory + "/log", best.owner, its_group}, best.last->index, store);
  } catch (const std::runtime_error& failure) {
    return refuse(failure.what() + std::string{". If a program of your own wrote these directories, use --to NEW"},
                  exit_code::bad_data);
  }
  file.add_root(*store);
  file.finish();
  return exit_code::ok;
}

} // namespace

exit_code run_recover(const recover_settings& settings) {
  const auto files = real_file_system();
  auto directories = settings.directories;
  for (auto& each : directories)
    while (each.size() > 1 && each.ends_with('/'))
      each.pop_back();
  if (const auto code = look_at_paths(*files, directories); code != exit_code::ok)
    return code;
  std::vector<examined_directory> all;
  std::vector<disk_copy> copies;
  for (const auto& each : directories)
    try {
      all.push_back(examine(*files, each));
      copies.push_back(all.back().copy);
    } catch (const std::exception& failure) {
      return complain_of(each, failure);
    }
  if (std::ranges::any_of(copies, [](const disk_copy& each) { return has_groups_in_name(each.cluster); }))
    return refuse("these directories are of a group_host, which has no recovery; nothing was changed",
                  exit_code::usage);
  const auto result = judge(copies);
  const bool is_sharded = std::ranges::any_of(copies, [&](const disk_copy& each) {
    return shards_in_name(each.cluster) != 0 || files->exists(each.directory + "/groups/list");
  });
  if (is_sharded && settings.output == output_format::json)
    return refuse("the report of a sharded cluster has no JSON form; leave out --output", exit_code::usage);
  if (is_sharded && !settings.to.empty())
    return refuse("these directories are of a sharded cluster; use --to-backup FILE", exit_code::usage);
  if (!is_sharded)
    (settings.backup == "-" ? std::cerr : std::cout)
        << (settings.output == output_format::json ? recovery_json(all, result) : recovery_text(all, result))
        << std::flush;
  const bool is_dry = settings.to.empty() && settings.backup.empty();
  try {
    const bool may_found = !is_sharded && settings.backup.empty() && result.best && !all[*result.best].used_by;
    const bool needs_id_floor = may_found && may_emit_effects(*files, all[*result.best].copy);
    if (needs_id_floor)
      std::cerr
          << "note: a cluster that --to makes of these data needs the library of release 0.9 or later. Its effects "
             "get ids above those of the old cluster.\n";
    if (!is_sharded && is_dry)
      return code_of(result);
    const auto code = settings.to.empty() ? make_backup(*files, settings, all, result, is_sharded)
                                          : make_new_cluster(*files, settings, all, result, needs_id_floor);
    if (code == exit_code::ok && !is_dry)
      warn_of_stored_limits(directories);
    return code;
  } catch (const storage_error& failure) {
    return refuse(failure.what(), exit_code::bad_data);
  } catch (const io_error& failure) {
    return refuse(failure.what(), exit_code::failed);
  } catch (const out_of_space& failure) {
    return refuse(failure.what(), exit_code::failed);
  } catch (const std::exception& failure) {
    std::cerr << "troupe recover: " << failure.what() << '\n';
    return exit_code::failed;
  }
}

} // namespace troupe
