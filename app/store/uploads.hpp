/// \file
/// Large arguments that go through the log in pieces, so that other clients' entries fit in between.
///
///     opcode::piece           owner | u64 number, u64 size, u64 offset | key | bytes
///     opcode::uploaded_call   owner | u64 number, u64 position | a call (execute.hpp)
///
/// Each part is an argument of app/kv/command.hpp, and numbers are big-endian. The owner is three numbers: node, start
/// and client. A client has one upload at a time, and numbers its uploads. No reader sees a piece. The command takes
/// effect with its own entry, in which the argument at `position` is empty. See docs/decisions/0016-large-values.md.
#pragma once

#include "app/kv/record.hpp"
#include "app/store/waiting_calls.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// Names an upload in the log.
struct upload_id {
  node_start home;
  std::uint64_t client = 0;
  std::uint64_t number = 0;
};

/// The maximum size of an upload's entry, without its key, bytes and call.
inline constexpr std::size_t upload_overhead_bytes = 64;

/// Appends an entry with `count` bytes of `value`, from `offset` on. The first piece may name the `key` that the value
/// is likely for. A command that sets this key then copies nothing.
void append_piece(std::string& out, const upload_id& id, std::string_view key, std::string_view value,
                  std::size_t offset, std::size_t count);

/// Appends the entry that executes the command, once the whole argument at `position` is in the log.
void append_uploaded_call(std::string& out, const upload_id& id, const call_header& header,
                          std::span<const std::string_view> arguments, std::size_t position);

/// Returns the entry that drops a departed client's upload.
[[nodiscard]] std::string end_of_upload(const upload_id& id);

/// The uploads that are under way. They are part of the replicated state.
class uploads {
public:
  /// The size limits for one upload and for all uploads together. A piece that would exceed them gets an error.
  static constexpr std::uint64_t most_bytes = std::uint64_t{64} << 20;
  static constexpr std::uint64_t most_bytes_of_all = std::uint64_t{1} << 30;
  /// An upload is dropped this many milliseconds of log time after its last piece. Its node may have died.
  static constexpr std::int64_t timeout = 30'000;

  /// An upload as a snapshot holds it. Any thread may read and destroy a row while the upload goes on.
  struct row {
    std::string head; ///< The owner, u64 number, u64 size, u64 when it is dropped.
    std::string_view key;
    std::string_view bytes;
    kv::record holder; ///< Keeps the two views valid. Must not be read itself.
  };

  /// Execute the content of `opcode::piece` and `opcode::uploaded_call`, and append one answer. Return false, and
  /// change nothing, if `content` is malformed.
  [[nodiscard]] bool take_piece(kv::databases& all, std::string_view content, std::string& out);
  [[nodiscard]] bool execute_call(kv::databases& all, std::string_view content, std::string& out);

  /// Drops the uploads that have expired by the entry's log time.
  void begin_entry(std::int64_t now) {
    if (!all_.empty())
      std::erase_if(all_, [now](const auto& each) { return now > each.second.due; });
  }
  /// The store's time has gone back by `step` milliseconds. Each upload keeps its remaining time.
  void set_time_back(std::int64_t step) {
    for (auto& [owner, one] : all_)
      one.due -= step;
  }
  /// Returns when the next upload expires, in milliseconds of log time; 0 if there is none.
  [[nodiscard]] std::int64_t next_due() const;
  /// Returns the total size of all uploads once they are complete.
  [[nodiscard]] std::uint64_t bytes() const;
  /// Returns 0 if there are no uploads.
  [[nodiscard]] std::uint64_t state_hash() const;

  /// Returns a copy with bytes of its own, because pieces are added in place.
  [[nodiscard]] uploads fork() const;

  /// Returns the uploads, sorted by owner, without copying their bytes.
  [[nodiscard]] std::vector<row> rows() const;
  /// Restores one row, in the order of `rows`. Returns false if the row is malformed or out of order.
  [[nodiscard]] bool read_row(kv::generation now, std::string_view head, std::string_view key, std::string_view bytes);

private:
  struct upload {
    std::uint64_t number = 0;
    std::uint64_t size = 0;
    std::int64_t due = 0;
    kv::record arrived;
  };

  [[nodiscard]] bool has_room(std::uint64_t size) const;
  [[nodiscard]] static std::string head_of(std::string_view owner, const upload& one);

  std::map<std::string, upload, std::less<>> all_; ///< By owner.
};

} // namespace troupe::commands
