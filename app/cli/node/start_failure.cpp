#include "app/cli/node/start_failure.hpp"

#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "actors/members/remedies.hpp"
#include "messages/disk_space.hpp"
#include "persistence/data_directory.hpp"

#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <filesystem>

namespace troupe {

namespace {

std::optional<data_directory::content> sound_identity(const node_settings& settings) try {
  return data_directory::read_identity(*real_file_system(), settings.data_directory);
} catch (const std::runtime_error&) {
  return std::nullopt;
}

/// A start removes them, too, but only after it has written other files.
void discard_unfinished_snapshots(const std::string& directory) try {
  const auto files = real_file_system();
  const auto lock = files->lock(directory + "/LOCK");
  using std::filesystem::directory_options;
  for (const auto& each :
       std::filesystem::recursive_directory_iterator{directory, directory_options::skip_permission_denied})
    if (lock && each.path().extension() == ".tmp" && each.path().parent_path().filename() == "snapshots")
      discard_file(*files, each.path());
} catch (const std::runtime_error&) {
  // The next try reports what is wrong.
}

} // namespace

std::string with_remedy(const storage_error& fault, const node_settings& settings) {
  if (fault.kind() == damage::none || fault.file() == settings.data_directory)
    return fault.what();
  const auto noted = sound_identity(settings);
  const bool has_quorum =
      noted ? is_replaceable(noted->node, noted->members) : settings.peers.size() >= 3 || settings.ticket;
  auto remedy = lost_disk_remedy(settings.id, has_quorum);
  if (has_quorum)
    remedy += ". If no quorum can start, keep all directories, and see troupe recover --help";
  else if (!noted) // The flags name only the founders.
    remedy += ". But if the cluster has grown and still has a leader, see troupe member --help";
  return fault.what() + (". This node needs a sound data directory. " + remedy);
}

std::string with_remedy(const io_error& fault, const node_settings& settings) {
  const auto& directory = settings.data_directory;
  if (fault.number() == EROFS)
    return fault.what()
        + (". Mount a writable volume at " + directory + ", or under systemd add it to ReadWritePaths=");
  if (fault.number() != EACCES)
    return fault.what();
  const auto user = std::to_string(::geteuid());
  return fault.what()
      + (". This node runs as user " + user + ", who must own " + directory
         + " and reach it. Make it if it is missing, and as root run chown -R " + user + ':'
         + std::to_string(::getegid()) + " on it, or on the host's directory that is mounted there");
}

void retry_while_disk_full(const node_settings& settings, stop_signals& signals,
                           const std::function<void(start_tries&)>& start) {
  start_tries tries;
  for (auto pause = next_pause_for_space({});; pause = next_pause_for_space(pause)) {
    try {
      return start(tries);
    } catch (const io_error& failure) {
      if (const auto noted = sound_identity(settings); !failure.is_lack_of_room() || !noted || !noted->has_log)
        throw;
      logs().warn("event=waiting_for_disk_space why={} remedy=\"free some space, but delete nothing in the data "
                  "directory; the node then starts by itself\"",
                  in_log_quotes(failure.what()));
    }
    if (tries.web)
      tries.web->report_full_disk();
    discard_unfinished_snapshots(settings.data_directory);
    const auto signal = signals.wait(std::chrono::ceil<std::chrono::milliseconds>(pause));
    if (signal && signal->number != SIGHUP)
      return logs().info("event=stopping signal={} sender={}", signal->number, signal->sender);
  }
}

} // namespace troupe
