#include "persistence/node_backup.hpp"

#include "messages/disk_space.hpp"
#include "messages/program_version.hpp"
#include "messages/snapshot_content.hpp"
#include "persistence/new_members.hpp"
#include "persistence/snapshot_file.hpp"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <random>
#include <set>
#include <stdexcept>

namespace troupe {

namespace {

disk_identity owner_of_backups() {
  return {uuid_of_name("backup"), {}, nobody};
}

void require_new_directories(file_system& files, const std::map<peer_id, std::string>& members) {
  if (members.empty() || members.contains(nobody))
    throw std::invalid_argument{"restore: name at least one member; ids count from 1"};
  std::set<std::filesystem::path> seen;
  for (const auto& [id, directory] : members) {
    if (directory.empty() || !seen.insert(weakly_canonical(std::filesystem::absolute(directory)) / "").second)
      throw std::invalid_argument{"restore: node " + std::to_string(id.value()) + " needs a directory of its own"};
    if (const auto why = why_not_new(files, directory))
      throw storage_error{directory, *why, damage::none};
  }
}

/// Opens the file, and checks all its bytes.
std::shared_ptr<snapshot_file> open_node_backup(file_system& files, const std::string& path) {
  std::string magic(8, '\0');
  magic.resize(files.open(path, open_mode::read)->read_at(0, magic));
  if (magic.starts_with("REDIS"))
    throw storage_error{path, "is an RDB file, as the server's backups are; give a file of node::backup", damage::none};
  if (magic != "TROUPSNP")
    throw storage_error{path, "does not begin as a backup; give a file of node::backup, uncompressed", damage::none};
  try {
    auto opened = std::make_shared<snapshot_file>(files, path, owner_of_backups());
    opened->verify();
    return opened;
  } catch (const damaged_snapshot& found) {
    throw storage_error{path, found.offset(), found.reason() + ". Copy it again, or use another backup"};
  } catch (const storage_error& found) {
    if (found.offset()) // Only a wrong owner is reported without an offset.
      throw;
    throw storage_error{path, "is a snapshot of a data directory, and no backup; see troupe recover", damage::none};
  }
}

void require_readable_by(const state_machine* program, const snapshot_head& head, const std::string& path) {
  const auto refuse = [&](const std::string& why) { throw storage_error{path, why, damage::none}; };
  if (level_in(head.level) > highest_feature_level)
    refuse("needs feature level " + std::to_string(level_in(head.level)) + ". Run a newer release");
  if (program == nullptr)
    return;
  const auto version = version_in(head.level);
  if (version > program->highest_program_version())
    refuse("needs program version " + std::to_string(version) + ". Restore it with the program that wrote it");
  const auto own = program->saved_layout(version);
  if (!own.empty() && (head.layout.empty() || std::ranges::mismatch(head.layout, own).in1 != head.layout.end()))
    refuse("holds a state with other fields than this program's. Restore it with the program that wrote it");
}

} // namespace

void require_new_backup_path(file_system& files, const std::string& path) {
  if (path.empty())
    throw std::runtime_error{"the backup's path is empty"};
  if (files.exists(path))
    throw std::runtime_error{path + " exists, and a backup overwrites nothing; name a new file"};
}

void write_node_backup(file_system& files, const std::string& path, const snapshot_mark& mark, chunk_source& content,
                       bool keeps_margin) {
  const auto draft = path + '.' + std::to_string(std::random_device{}()) + ".tmp";
  const auto sink = create_snapshot_file(files, path, draft, {owner_of_backups(), {}, mark.at, mark.time});
  std::uint64_t written_bytes = 0;
  for (auto chunk = content.next_chunk(); !chunk.empty(); chunk = content.next_chunk()) {
    if (keeps_margin)
      require_margin(sink->free_bytes(), written_bytes, chunk.size());
    sink->append(chunk);
    written_bytes += chunk.size();
  }
  require_new_backup_path(files, path); // Another backup may have taken the name meanwhile.
  sink->finish();
}

log_index restore_node_backup(file_system& files, const std::string& path,
                              const std::map<peer_id, std::string>& members, const std::string& cluster,
                              const state_machine* program) {
  require_new_directories(files, members);
  const auto source = open_node_backup(files, path);
  auto head = snapshot_state{source}.head();
  require_readable_by(program, head, path);
  head.members = {};
  for (const auto& each : members)
    head.members.incoming.push_back(each.first);
  head.changed_members.reset();
  head.sessions = {};
  const auto content = [&] {
    return std::make_unique<snapshot_content>(encode(head), std::make_shared<snapshot_state>(source));
  };
  const auto& mark = source->mark();
  found_on_snapshot(files, members, cluster, mark, head.level, content,
                    id_floor_entry(mark.at, mark.time, system_time()));
  return mark.at.index;
}

} // namespace troupe
