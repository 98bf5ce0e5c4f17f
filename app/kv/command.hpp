/// \file
/// How a key-value command looks as the content of a log entry. This is the one place that says it; entries of this
/// form lie in logs on disk, so codes are never given another meaning.
///
///     u8 code | { varint length | bytes } per argument
///
/// A varint holds 7 bits per byte, low bits first; the high bit says that another byte follows.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace troupe::kv {

/// What to do. Codes below 32 are writes, from 32 on reads.
enum class opcode : std::uint8_t {
  set = 1,     ///< key, value, optionally one byte of `set_flags`.
  set_nx = 2,  ///< key, value. Answers 1 if it was set, else 0.
  get_set = 3, ///< key, value. Answers the old value.
  del = 4,     ///< one or more keys.
  add = 5,     ///< key, delta (8 bytes, little-endian, two's complement): INCR, DECR, INCRBY, DECRBY.
  append = 6,  ///< key, suffix.
  mset = 7,    ///< one or more of key, value.
  call = 8,    ///< any command that changes something, as the client sent it: see app/store/execute.hpp.
  exec = 9,    ///< a transaction: see app/store/transaction.hpp.
  wait = 10,   ///< a command that may wait for elements: see app/store/waiting_calls.hpp.
  end_wait = 11, ///< what becomes of one: see there.
  tick = 12,     ///< nothing. Moves the log's time on, and removes many keys that are due.
  memory = 13,   ///< one byte: 1 if memory has become full, 0 if there is room again.
  set_user = 14,     ///< ACL SETUSER: see app/users/user_table.hpp.
  delete_users = 15, ///< ACL DELUSER: see there.
  piece = 16,        ///< a piece of a large argument: see app/store/uploads.hpp.
  uploaded_call = 17, ///< the command that it belongs to: see there.
  once = 18,          ///< a command or transaction of a client session: see app/store/sessions.hpp.
  request = 19,       ///< an entry with scripts, which the leader replaces: see app/store/effects.hpp.
  effects = 20,       ///< what replaces it: see there.
  backup_done = 21,   ///< nothing. Records the time at which a backup was completed.
  evict = 22,         ///< keys that the leader has chosen to evict: see app/store/eviction.hpp.
  want_room = 23,     ///< asks for eviction before a large write: see app/store/room_request.hpp.
  reports = 24,       ///< what a shard is to report of its changes: see app/store/change_reports.hpp.
  subscriptions = 25, ///< a node's changes of subscriptions and settings: see app/kv/channel_table.hpp.
  end_logins = 26,    ///< CLIENT KILL USER: see app/users/user_table.hpp.
  get = 32,    ///< key, and perhaps the time of the node that asks, as `call_header::asked_at` (8 bytes, big-endian).
  exists = 33, ///< one or more keys, each counted as often as it is named.
  strlen = 34, ///< key.
  mget = 35,   ///< one or more keys.
  type = 36,   ///< key.
  dbsize = 37, ///< nothing.
  watch = 39,  ///< nothing, or see app/store/watching.hpp. Answers the index of the last entry applied.
  ask = 38,    ///< any command that changes nothing, in the same form as `call`.
  reload = 40, ///< nothing. The replica writes its state out and reads it back.
  backup = 41, ///< a step of a backup: see app/store/open_backups.hpp. Never an entry.
  users = 42,  ///< asks for all users: see app/users/user_table.hpp.
  script_code = 43, ///< asks for a script's source or a function's library: see app/store/shard_scripts.hpp.
  eviction = 44,    ///< asks for candidates, or reports reads: see app/store/eviction.hpp. Never an entry.
};

[[nodiscard]] constexpr bool is_read(opcode code) {
  return static_cast<std::uint8_t>(code) >= 32;
}

/// Options of SET, combined by or.
enum set_flags : std::uint8_t {
  set_if_absent = 1,  ///< NX
  set_if_present = 2, ///< XX
  set_and_get = 4,    ///< GET: answers the old value, whether or not the new one was set.
};

/// Below feature level 3, `APPEND` and the like make no value longer than this. Earlier releases must agree: it stays.
inline constexpr std::size_t max_value_bytes = std::size_t{16} << 20;

/// An answer grows no longer than this, so that it fits in one frame between nodes.
inline constexpr std::size_t max_answer_bytes = std::size_t{48} << 20;

/// Encoding: one `append_opcode`, then an `append_argument` for each argument.
inline void append_opcode(std::string& out, opcode code) {
  out += static_cast<char>(code);
}
void append_argument(std::string& out, std::string_view argument);
/// Appends a code and all its arguments.
void append_command(std::string& out, opcode code, std::span<const std::string_view> arguments);
/// What comes before an argument's bytes.
void append_length(std::string& out, std::size_t length);
/// The delta of `opcode::add`.
void append_delta(std::string& out, std::int64_t delta);

/// The time that `opcode::get` may bring along.
void append_time(std::string& out, std::int64_t milliseconds);

/// Upper bound of what an argument of `size` bytes takes when encoded.
[[nodiscard]] constexpr std::size_t encoded_argument_bytes(std::size_t size) {
  return size + 10;
}

/// Walks an encoded command. Total: any bytes can be given to it, and it never reads outside them.
class command_reader {
public:
  explicit command_reader(std::string_view content) : rest_{content} {}

  /// The code, which comes first. Nothing if there is none or it is not known.
  [[nodiscard]] std::optional<opcode> code();

  /// The next argument. Nothing at the end, and if what is left is not an argument; `ended` tells which.
  [[nodiscard]] std::optional<std::string_view> next() {
    const std::size_t length = rest_.empty() ? 0 : static_cast<unsigned char>(rest_.front());
    if (length >= 0x80 || length >= rest_.size()) // Most lengths take one byte.
      return next_of_any_length();
    const std::string_view argument{rest_.data() + 1, length};
    rest_.remove_prefix(1 + length);
    return argument;
  }

  /// After `next` gave nothing: what is left is the beginning of an argument, or nothing at all. Otherwise no bytes to
  /// come could make it one.
  [[nodiscard]] bool may_be_cut() const;

  /// What was not read yet.
  [[nodiscard]] std::string_view rest() const { return rest_; }

  /// All bytes were read, and all made sense.
  [[nodiscard]] bool ended() const { return rest_.empty(); }

private:
  struct length_part {
    std::uint64_t length = 0;
    std::size_t bytes = 0; ///< What the length itself takes; none if it is not there or makes no sense.
    bool is_damaged = false;
  };
  [[nodiscard]] length_part length() const;
  [[nodiscard]] std::optional<std::string_view> next_of_any_length();

  std::string_view rest_;
};

/// Reads what `append_delta` wrote.
[[nodiscard]] std::optional<std::int64_t> read_delta(std::string_view argument);

} // namespace troupe::kv
