/// \file
/// Where the next segment of a log comes from, and whether there is room for one.
///
/// A full disk shows here when the file for a future segment cannot be made. That is not fatal, because no write is cut
/// short. The log has three sources of space: the spare, free disk space, and a dedicated reserve.
#pragma once

#include "persistence/file_system.hpp"
#include "persistence/segment.hpp"
#include "persistence/zero_file.hpp"
#include "troupe/storage.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace troupe {

/// Makes segments, and keeps a spare and a reserve for them.
class segment_supply {
public:
  /// Segments of `segment_bytes`, unless a header says otherwise. `prewrite`: spares are made before they are needed.
  segment_supply(file_system& files, std::string directory, std::uint64_t segment_bytes, bool prewrite);

  /// Looks for an earlier run's files, and checks whether there is room for missing ones. The files count as spare and
  /// reserve once the first chore has read them.
  void take_stock();

  /// Makes the first segment of a new log, in which nobody waits yet. Nothing if there is no room.
  [[nodiscard]] std::unique_ptr<file> make_first(const segment_header& header);

  /// Makes the segment that `header` describes: of the spare, of free room, or else of the reserve. Nothing if there is
  /// none of these.
  [[nodiscard]] std::unique_ptr<file> make_next(const segment_header& header);

  /// Gives the room of the reserve to others. False if there was no reserve.
  bool give_up_reserve();

  /// Whether the last attempt to make a file found no room. Stays true until spare and reserve exist again.
  [[nodiscard]] bool lacks_room() const { return lacks_room_; }
  [[nodiscard]] bool has_spare() const { return has_spare_; }
  [[nodiscard]] bool has_reserve() const { return has_reserve_; }

  /// The chore that is due when `used_bytes` of the current segment are used: making what is missing of spare and
  /// reserve. After one that found no room there is none for a while, unless it `is_urgent`: then at the asker's pace.
  /// While there is room and a reserve, a spare of over 1 MiB takes many short chores. So the asker can pause between.
  /// While `has_large_syncs`, those chores wait, and `make_next` allocates new files instead.
  [[nodiscard]] std::optional<chore> next_chore(std::uint64_t used_bytes, bool is_urgent, bool has_large_syncs = false);

  /// A chore that takes segments [`first`, `behind`) out of the log, each atomically. It reuses them for a missing
  /// spare or reserve, or removes them. It may be interrupted at any point, so the log must need none of them.
  /// After an `io_error` for lack of room, the same segments may be retired again.
  [[nodiscard]] chore retire(std::uint32_t first, std::uint32_t behind);

  /// Segments up to `last` may have bad sectors, so `retire` removes them.
  void reuse_none_up_to(std::uint32_t last) { suspect_up_to_ = last; }

  /// The chore that was given out is done.
  void chore_done();

private:
  /// What a chore has made; written by its thread, read when it is done.
  struct outcome {
    bool spare = false;
    bool reserve = false;
    bool found_room = false;
    std::shared_ptr<zero_file> unfinished_spare;
  };

  [[nodiscard]] bool may_take_steps() const;
  [[nodiscard]] chore continue_spare(std::uint64_t used_bytes);

  file_system& files_;
  std::string directory_;
  std::uint64_t segment_bytes_;
  bool prewrite_;
  std::uint32_t suspect_up_to_ = 0;
  bool has_spare_ = false;
  /// Between its chores.
  std::shared_ptr<zero_file> unfinished_spare_;
  /// There is one that has not been read yet.
  bool finds_spare_ = false;
  bool has_reserve_ = false;
  bool lacks_room_ = false;
  /// Bytes used when it was given out.
  std::uint64_t tried_at_bytes_ = 0;
  std::shared_ptr<outcome> under_way_;
  /// The chore under way is about one file, and fails for lack of room only.
  bool is_attempt_ = false;
};

} // namespace troupe
