/// \file
/// What is in a snapshot: what Raft must know besides the state, and then the state itself.
///
/// Content, byte by byte (little-endian). Stores and links carry it as it is:
///
///      0  char[8]  "TROUPSTA"
///      8  u32      content version: 3 with section 8; otherwise 1 below feature level 2, else 2
///     12  u32      bytes of the sections
///     16  sections, each: u8 type | u32 bytes | content; all of these, each once, in this order:
///           1  configuration: three lists (incoming, outgoing, learners), each u32 count | u64 peer...
///           2  node sessions: u32 count | rows, each: 16 bytes disk | u64 boot | u64 start id | u64 next number
///              and, within a batch: 16 bytes disk | u64 term | u64 number of the next command | u32 commands left
///              If the count's top bit is set, marks precede the rows: u32 count | u64 sender, start, number, term...
///           3  the state's layout: u32 count | u64 checksum...   (earlier releases write 0, and ignore the list)
///           4  feature level, with the program version: u32, 1 in content version 1
///           5  the members with disks and addresses (membership.hpp), only once there is a configuration entry
///           6  u64 bytes of the agenda, only if the state machine has one
///           7  empty, only if the state is omitted because the state machine has it on its own disk
///           8  the clock offset and the id floor (log_offsets.hpp), only if there is one
///      .  the agenda (messages/agenda.cpp), which may be larger than any head
///      .  the state, as the state machine saved it
///     -4  u32      CRC-32C of everything before
#pragma once

#include "messages/log_offsets.hpp"
#include "messages/membership.hpp"
#include "messages/node_sessions.hpp"
#include "messages/program_version.hpp"
#include "troupe/state_machine.hpp"
#include "troupe/storage.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

/// What a snapshot holds for Raft. Every part is mandatory: a reader of a later version knows that nothing was left
/// out.
struct snapshot_head {
  configuration members;
  std::vector<std::uint64_t> layout; ///< See `state_machine::saved_layout`.
  versioned_level level = 1;
  std::optional<membership> changed_members = {};
  session_table sessions = {};
  std::string agenda = {}; ///< Encoded. Empty if there is none.
  bool omits_state = false;
  log_offsets offsets = {};
  friend bool operator==(const snapshot_head&, const snapshot_head&) = default;
};

/// Returns the head, and the agenda behind it.
[[nodiscard]] std::string encode(const snapshot_head& head);

/// How many more bytes the head needs, after the `first_bytes` of a snapshot. Ask again after reading them, until it is
/// 0: the head states its own length. A length that no head can have also gives 0.
[[nodiscard]] std::size_t missing_head_bytes(std::string_view first_bytes);

/// Reads the whole head, or as much of it as the snapshot has.
[[nodiscard]] std::string read_head(snapshot_reader& snapshot);

/// Section 5, from bytes that begin with the whole head.
[[nodiscard]] std::optional<membership> membership_in(std::string_view first_bytes);

/// The content of a snapshot, chunk by chunk: head, state, checksum.
class snapshot_content final : public chunk_source {
public:
  /// `head` is encoded.
  snapshot_content(std::string head, std::shared_ptr<chunk_source> state);
  [[nodiscard]] std::string next_chunk() override;

private:
  enum class part { head, state, end } next_ = part::head;
  std::string head_;
  std::shared_ptr<chunk_source> state_;
  std::uint32_t checksum_ = 0;
};

/// The state in a snapshot that is read, chunk by chunk. Throws `std::runtime_error` if the content makes no sense; the
/// checksum is compared before the end is told.
class snapshot_state final : public chunk_source {
public:
  explicit snapshot_state(std::shared_ptr<snapshot_reader> reader);
  [[nodiscard]] const snapshot_head& head() const { return head_; }
  [[nodiscard]] std::string next_chunk() override;

private:
  std::shared_ptr<snapshot_reader> reader_;
  snapshot_head head_;
  std::uint64_t at_ = 0;
  std::uint32_t checksum_ = 0;
};

/// Verifies content that comes in pieces, in order.
class content_check {
public:
  explicit content_check(std::uint64_t size_bytes) : size_bytes_{size_bytes} {}
  void take(std::string_view bytes);
  /// All of it came, and it matches its checksum.
  [[nodiscard]] bool is_whole() const;

private:
  std::uint64_t size_bytes_;
  std::uint64_t seen_bytes_ = 0;
  std::uint32_t checksum_ = 0;
  std::string claimed_;
};

} // namespace troupe
