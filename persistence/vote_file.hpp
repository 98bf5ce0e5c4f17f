/// \file
/// Terms and votes of all groups: one file, `votes`, beside the segments.
///
/// The file is a header of 4096 bytes and then every slot twice, 512 bytes each: first copies of all slots, then second
/// copies of all slots. A group keeps its slot while it is listed. A changed vote goes to both copies, which one sync
/// makes durable. Of two copies that differ the one of the higher generation counts. So a crash leaves the old vote or
/// the new one, which nobody was told of yet. A sector that goes bad, in a crash or by itself, has a copy in another
/// block of the device. Every sector has a checksum from the day the file is made, so zeros are damage too. More slots
/// come by a new file under the same name.
///
/// A forgotten group's slot stays as it is, until another group takes it. Its generation then goes on rising, so the
/// new group's vote wins against a copy that a crash has left old. That also keeps the numbers of losses unique.
///
/// Header (format version 1, little-endian):
///
///      0  char[8]  "TROUPVOT"
///      8  u32      format version: 1
///     12  u32      oldest format version a reader may know and still read this: 1
///     16  u32      slots
///     20  u32      0
///     24  40 bytes owner (disk_identity.hpp)
///     64  zeros
///    508  u32      CRC-32C of bytes 0 to 507
///    512  zeros
///
/// Slot:
///
///      0  u64      generation; 0: never used
///      8  u32      slot
///     12  u32      group
///     16  u64      current term
///     24  u64      voted for; 0: nobody
///     32  u64      names a loss of the log that is not repaired (hard_state); 0: there is none. Of version 1: no
///                  program was ever released that ignores it
///     40  zeros
///    508  u32      CRC-32C of bytes 0 to 507
#pragma once

#include "persistence/disk_identity.hpp"
#include "persistence/file_system.hpp"
#include "persistence/group_list.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe {

/// The terms and votes a node must never forget.
class vote_file {
public:
  /// Makes the file if it is missing and `may_create`, else reads it. Throws `storage_error` if a term or vote may be
  /// lost: a missing or shortened file, or a slot whose newest generation cannot be known.
  /// The slots of groups that are not `listed` are free.
  vote_file(file_system& files, std::string directory, disk_identity owner, bool may_create,
            const group_list& listed = {});

  /// What is remembered of the group, the unsynced included; term 0 for a new one.
  [[nodiscard]] hard_state of(group_id group) const;

  /// Remembers the state from now on; on disk with the next `flush`. Nothing is done if it is remembered already.
  void put(group_id group, const hard_state& state);

  /// Frees the group's slot. Writes nothing.
  void forget(group_id group);

  /// Records that every group may have lost acknowledged entries. Heals first. Gives each group a loss number above all
  /// earlier ones, durable in both copies on return. Returns that number, or 0 if there is no group and so nothing was
  /// promised.
  std::uint64_t declare_loss();
  /// The greatest number of a loss that some group has and that is not repaired. 0: there is none.
  [[nodiscard]] std::uint64_t newest_loss() const;
  /// Has every group that loss? Not if a crash cut short its declaration, nor once one is repaired.
  [[nodiscard]] bool have_all_lost(std::uint64_t number) const;

  /// Hands what was put to the file system. Not durable yet. After an `io_error` for lack of room it may be tried
  /// again.
  void flush();

  /// Was something put that `flush` has not written yet, or that must be written again?
  [[nodiscard]] bool has_pending() const { return !changed_.empty(); }

  /// Is there something that `sync` would make durable?
  [[nodiscard]] bool unsynced() const { return unsynced_; }

  /// Makes what was flushed durable: one fdatasync for all groups. After an `io_error` for lack of room nobody knows
  /// what the disk has: then `flush` writes all votes again.
  void sync();

  /// At a start, once the log beside is trusted: writes every slot again, durably. What was read may not be on the
  /// disk, and no sync alone would save it. Heals first. May be tried again after an `io_error` for lack of room.
  void write_again();

  /// Rewrites copies that were bad or old when the file was read from their twin. Returns how many. Reading alone
  /// changes nothing: the log beside may turn out not to be trusted.
  std::size_t heal();
  /// How many it would rewrite. A bad header, which `write_again` rewrites, counts as one.
  [[nodiscard]] std::size_t stale() const { return stale_.size() + (has_bad_header_ ? 1 : 0); }

  [[nodiscard]] std::vector<group_id> groups() const;

  [[nodiscard]] std::string path() const { return directory_ + "/votes"; }

  /// Returns false if the file was deleted, emptied or replaced.
  [[nodiscard]] bool is_in_place() const;

private:
  struct slot {
    group_id group;
    std::uint64_t generation = 0;
    hard_state state;
    bool used = false;    ///< Belongs to a group that is not forgotten.
    bool changed = false; ///< Put, not yet flushed.
  };

  [[nodiscard]] std::uint32_t take_slot(group_id group);
  void create(std::size_t capacity);
  void note_written();
  void read_header(std::string_view bytes);
  void read();
  [[nodiscard]] slot read_slot(std::string_view file_bytes, std::uint32_t number);
  /// `copy` is 0 or 1.
  [[nodiscard]] std::uint64_t offset_of(std::uint32_t number, std::size_t copy) const;

  file_system& files_;
  std::string directory_;
  disk_identity owner_;
  std::unique_ptr<file> file_;
  std::size_t capacity_ = 0;
  std::vector<slot> slots_;
  std::unordered_map<group_id, std::uint32_t> slot_of_;
  /// Unused slots below the last used one: a crash took their first vote, or their group is forgotten.
  std::vector<std::uint32_t> holes_;
  std::vector<std::uint32_t> changed_;
  bool unsynced_ = false;
  bool has_unreadable_block_ = false; ///< When it was read.
  bool has_bad_header_ = false;       ///< Likewise.
  /// Copies to heal: where, and what should be there. None of a slot that was written since.
  std::vector<std::pair<std::uint64_t, std::string>> stale_;
};

} // namespace troupe
