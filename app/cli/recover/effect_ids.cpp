#include "app/cli/recover/effect_ids.hpp"

#include "actors/records/interface_file.hpp"
#include "app/cli/recover/log_source.hpp"
#include "app/kv/command.hpp"
#include "messages/snapshot_content.hpp"

#include <optional>
#include <string_view>

namespace troupe {

namespace {

bool is_servers_command(std::string_view content) {
  kv::command_reader parts{content};
  if (!parts.code())
    return false;
  while (parts.next()) {
  }
  return parts.ended();
}

} // namespace

// The server records no interface. Nor did a `node` before release 0.9, or any program before 0.8. Then the data
// decide.
bool may_emit_effects(file_system& files, const disk_copy& copy) {
  if (copy.has_id_floor)
    return true;
  if (const auto recorded = read_interface(files, copy.directory); !recorded.empty())
    return recorded != peer_interface;
  const log_source log{files, copy.directory + "/log", copy.owner, its_group};
  const auto snapshot = log.newest_snapshot();
  if (snapshot && !snapshot_state{snapshot}.head().agenda.empty())
    return true;
  bool has_acknowledgement = false;
  std::optional<bool> is_of_server;
  const auto first = snapshot ? snapshot->mark().at.index.next() : log_index{1};
  log.read_entries(first, copy.last.value_or(log_position{}).index, [&](const std::vector<entry_batch>& batches) {
    for (const auto& batch : batches)
      for (const auto entry : batch)
        if (entry.kind == entry_kind::no_op && !entry.content.empty())
          has_acknowledgement = true;
        else if (entry.kind == entry_kind::command && !entry.content.empty() && !is_of_server)
          is_of_server = is_servers_command(entry.content);
  });
  const bool has_wall_time = copy.last_time != 0; // As the server has. A `node` had none by default.
  return has_acknowledgement || (!snapshot && is_of_server.has_value() && !(*is_of_server && has_wall_time));
}

} // namespace troupe
