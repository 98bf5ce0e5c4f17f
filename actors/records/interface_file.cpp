// docs/internals/disk-format.md describes the file.
#include "actors/records/interface_file.hpp"

#include "actors/records/layout_file.hpp"
#include "messages/features.hpp"
#include "messages/snapshot_content.hpp"
#include "persistence/inspected_files.hpp"
#include "persistence/new_members.hpp"
#include "persistence/record_reader.hpp"
#include "persistence/recovery.hpp"
#include "persistence/snapshot_file.hpp"
#include "troupe/replicated_machine.hpp"

#include <algorithm>
#include <optional>
#include <string_view>

namespace troupe {

namespace {

std::string interface_path(const std::string& directory) {
  return directory + "/interface";
}

const typed_parts::typed_machine* actor_in(const starting_program& program) {
  return dynamic_cast<const typed_parts::typed_machine*>(program.machine);
}

std::optional<std::string> first_command(file_system& files, const std::string& path, const disk_identity& owner) {
  const auto log = read_whole_log(files, path, owner);
  const auto own = log.groups.find(group_id{});
  if (own == log.groups.end())
    return std::nullopt;
  const auto start = own->second.start().before.index.next();
  for (const auto& place : own->second.places()) {
    const auto first = std::max(place.first, start);
    const wanted_record record{place, own->second.term_at(first), log.salts.at(place.segment)};
    for (const auto& batch : read_records(files, {path, {}, {record}, {}, first, place.last(), place.payload_bytes}))
      for (const auto entry : batch)
        if (entry.kind == entry_kind::command)
          return std::string{entry.content};
  }
  return std::nullopt;
}

/// Returns whether the data show that `actor` has not written them. Each of its snapshots has an agenda, and each of
/// its commands has a tag. Damage shows nothing: the start reports or repairs it.
bool is_foreign_to(const typed_parts::typed_machine& actor, file_system& files, const std::string& log,
                   const disk_identity& owner) try {
  for (const auto& each : snapshots_in(files, log, owner))
    if (!each.what.problem)
      return snapshot_state{std::make_shared<snapshot_file>(files, each.what.file, owner)}.head().agenda.empty();
  const auto first = first_command(files, log, owner);
  return first && std::ranges::none_of(actor.message_layouts(), [&](const auto& each) {
           return each.tag == typed_parts::split_tag(*first).tag;
         });
} catch (const storage_error&) {
  return false;
}

} // namespace

std::string_view interface_of(const starting_program& program) {
  return program.is_durable_peer ? peer_interface : actor_in(program) != nullptr ? actor_interface : node_interface;
}

void check_interface(file_system& files, const std::string& directory, const data_directory::content& noted,
                     const starting_program& program) {
  const auto own = interface_of(program);
  const auto path = interface_path(directory);
  const auto recorded = read_record(files, path);
  const auto refuse = [&](std::string_view owner, const std::string& more = {}) {
    throw storage_error{directory,
                        "belongs to " + std::string{owner} + ", and this program is a " + std::string{own}
                            + ". Nothing was changed. Start the directory's own program, or use another directory"
                            + more,
                        damage::none};
  };
  const bool is_above_level_1 = noted.promised_level >= feature::node_sessions;
  if (own == node_interface) {
    if (recorded == actor_interface || (recorded == peer_interface && !is_above_level_1))
      refuse("a " + recorded, ". To take these data over for good, copy the directory, and then delete " + path);
  } else if (is_above_level_1) { // No durable peer can use it, whatever an earlier start has recorded.
    if (own == peer_interface)
      refuse(recorded == actor_interface ? "a replicated actor" : "a node or a replicated actor above feature level 1");
  } else if (recorded == (own == peer_interface ? actor_interface : peer_interface)) {
    refuse("a " + recorded, ". If the program that ran last was the wrong one, delete " + path);
  } else if (own == actor_interface && recorded != own && noted.has_log
             && is_foreign_to(*actor_in(program), files, directory + "/log",
                              {uuid_of_name(noted.cluster), noted.disk, noted.node})) {
    refuse("a durable peer or another state machine, as its data show");
  }
}

void record_interface(file_system& files, const std::string& directory, const starting_program& program) {
  const auto own = interface_of(program);
  const auto path = interface_path(directory);
  if (program.is_embedded && read_record(files, path) != own)
    write_record(files, path, std::string{own});
}

std::string read_interface(file_system& files, const std::string& directory) {
  return read_record(files, interface_path(directory));
}

void copy_program_records(file_system& files, const std::string& from, const std::string& to) {
  for (const auto* name : drafting::program_records)
    if (const auto recorded = read_record(files, from + name); !recorded.empty())
      write_record(files, to + name, recorded);
}

} // namespace troupe
