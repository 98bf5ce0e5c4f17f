/// \file
/// Writes the data directories of a new cluster offline, as if its members had founded it together.
#pragma once

#include "messages/founding.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/file_system.hpp"
#include "troupe/state_machine.hpp"
#include "troupe/storage.hpp"

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

/// Why `directory` cannot become a new member's; nothing if it can: it is empty, or not there yet.
[[nodiscard]] std::optional<std::string> why_not_new(file_system& files, const std::string& directory);

/// Where the state of a new cluster is.
enum class state_source : std::uint8_t {
  snapshot,  ///< Each directory is marked for `check_first_start`.
  own_files, ///< The snapshot omits the state. Each directory gets a `recovered_mark`.
};

/// The log of a new member, while it is written. Its calls throw `io_error` or `out_of_space`.
class first_log {
public:
  first_log(storage& log, std::string directory) : log_{log}, directory_{std::move(directory)} {}

  /// Makes the log begin behind this snapshot. No entry may be there yet.
  void begin_behind(const snapshot_mark& mark, chunk_source& content);
  /// Appends at least one batch, durably.
  void append(std::vector<entry_batch> batches);

private:
  void submit(log_write write);

  storage& log_;
  std::string directory_;
};

/// Founds a cluster whose members all have the log that `fill` writes. It is called once for each of `members`.
/// No node starts on any directory until the data of all are durable.
void found_on_log(file_system& files, const std::map<peer_id, std::string>& members, const std::string& cluster,
                  feature_level level, const std::function<void(first_log&)>& fill);

/// Founds a cluster whose state is a snapshot. `members` has the directory of each, and `content` is called for each.
/// `id_floor` is the `id_floor_entry` that follows the snapshot, if the program may emit effects.
void found_on_snapshot(file_system& files, const std::map<peer_id, std::string>& members, const std::string& cluster,
                       const snapshot_mark& mark, feature_level level,
                       const std::function<std::unique_ptr<chunk_source>()>& content,
                       const std::optional<entry_batch>& id_floor = {}, state_source source = state_source::snapshot);

/// The steps that `found_on_snapshot` shares with a recovery.
namespace drafting {

/// The files of a data directory that describe its program. A recovery copies them.
inline constexpr std::array program_records{"/interface", "/layout", "/message-layout", "/field-names"};

/// Returns where a member's identity lies until its data are complete. No node starts without an identity.
[[nodiscard]] std::string draft_in(const std::string& directory);
/// Returns all that may be written before a member has its identity.
[[nodiscard]] std::vector<std::string> draft_parts(const std::string& directory);
/// Gives what root creates to the owner of `model`, whose node has to read it.
void give_to_owner_of(const std::string& model, const std::string& path);
/// Returns a new random disk id for each member.
[[nodiscard]] member_disks draw_disks(const std::map<peer_id, std::string>& members);
[[nodiscard]] std::vector<peer_id> ids_of(const member_disks& disks);
/// Makes `draft` the identity of a member of a cluster that these disks have founded.
void remember_founding(data_directory& draft, const member_disks& disks);
/// Removes all that was written for these members.
void remove_drafts(const std::map<peer_id, std::string>& members);
/// Moves the identity into place, so that a node can start there.
void finish(file_system& files, const std::string& directory);

} // namespace drafting

} // namespace troupe
