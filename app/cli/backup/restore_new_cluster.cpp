// `troupe restore --data`: the file's keys go into a store in memory, whose snapshot founds the cluster.
#include "actors/support/shell_word.hpp"
#include "app/cli/backup/backup_command.hpp"
#include "app/cli/backup/mapped_file.hpp"
#include "app/cli/backup/store_loader.hpp"
#include "messages/snapshot_content.hpp"
#include "persistence/new_members.hpp"

#include <filesystem>
#include <iostream>
#include <map>
#include <set>

namespace troupe {

namespace {

using namespace backup;

/// Returns why the directories cannot be those of a new cluster; empty if they can.
std::string why_not_members(file_system& files, const restore_settings& settings) {
  if (settings.id + (settings.data_directories.size() - 1) < settings.id)
    return "--id leaves no ids for the other members; give a smaller one";
  std::set<std::filesystem::path> seen;
  for (const auto& each : settings.data_directories) {
    if (const auto why = why_not_new(files, each))
      return in_plain(each, 400) + ' ' + in_plain(*why, 400);
    if (!seen.insert(std::filesystem::weakly_canonical(std::filesystem::absolute(each)) / "").second)
      return "--data names " + in_plain(each, 400) + " twice; each member needs its own directory";
  }
  return "";
}

void print_next_steps(const std::string& cluster, const std::map<peer_id, std::string>& members) {
  std::string peers;
  for (const auto& each : members)
    peers += (peers.empty() ? "" : ",") + std::to_string(each.first.value()) + "=HOST:PORT";
  std::cout << (members.size() == 1 ? "Start its node, and let others join it (troupe member add):\n"
                                    : "Move each directory to its machine, and start all nodes:\n");
  for (const auto& [id, directory] : members)
    std::cout << "  troupe node --cluster " << cluster << " --id " << id.value() << " --peers " << peers
              << " --client HOST:PORT --data " << shell_word(directory) << '\n';
  std::cout << "Add the old nodes' --password-file and TLS settings, which no backup holds.\n";
}

} // namespace

exit_code restore_new_cluster(const restore_settings& settings) {
  store_loader loaded;
  const auto refuse = [&](exit_code code, const std::string& why) {
    loaded.progress.clear();
    std::cerr << "troupe restore: " << why << ". No cluster was made\n";
    return code;
  };
  std::map<peer_id, std::string> members;
  std::vector<peer_id> ids;
  std::string directories;
  for (const auto& each : settings.data_directories) {
    members[ids.emplace_back(settings.id + ids.size())] = each;
    directories += (directories.empty() ? "" : ", ") + in_plain(each, 400);
  }
  try {
    const auto files = real_file_system();
    const mapped_file file{settings.file};
    if (!file.trouble().empty())
      return refuse(exit_code::usage, in_plain(settings.file) + ": " + file.trouble());
    if (const auto why = why_not_members(*files, settings); !why.empty())
      return refuse(exit_code::usage, why);
    loaded.load(file.bytes(), settings.keys_only);
    for (const auto& each : loaded.left_out)
      std::cerr << "troupe restore: " << each << '\n';
    loaded.progress.show(std::chrono::steady_clock::now(), "writing " + directories);
    found_on_snapshot(*files, members, settings.cluster, loaded.mark, loaded.level(), [&] {
      const snapshot_head head{configuration::of(ids), {}, loaded.level()};
      return std::make_unique<snapshot_content>(encode(head), loaded.store.save());
    });
  } catch (const unreadable& wrong) {
    return refuse(exit_code::failed, in_plain(settings.file) + ": " + wrong.what());
  } catch (const std::exception& failure) {
    return refuse(exit_code::failed, failure.what());
  }
  loaded.progress.clear();
  std::cout << "restored to " << directories << "; keys: " << loaded.keys << ", expired by now: " << loaded.expired
            << ", users: " << loaded.user_count << '\n';
  if (loaded.library_count > 0)
    std::cout << "libraries of functions: " << loaded.library_count << '\n';
  for (const auto& each : loaded.settings)
    std::cout << "setting: " << each << '\n';
  print_next_steps(settings.cluster, members);
  std::cout << "Its data need feature level " << loaded.level()
            << ". At its first start, the cluster rises to the highest level.\n"
            << "To keep the way back to release 0." << loaded.level() + 1
            << " open, start its nodes with --max-feature-level " << loaded.level() << ".\n";
  return exit_code::ok;
}

} // namespace troupe
