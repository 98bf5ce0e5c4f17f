/// \file
/// The bytes that DUMP gives and RESTORE takes, which are those of Redis's RDB files, version 10: lengths, strings, and
/// listpacks (small rows of strings in one string). What values are made of is in dump_values.hpp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::commands {
class call;
} // namespace troupe::commands

namespace troupe::commands::dump {

/// CRC-64 as Jones gave it, with all bits in reverse; `before` is that of the bytes in front of these.
[[nodiscard]] std::uint64_t checksum(std::string_view bytes, std::uint64_t before = 0);

/// Numbers in `size` bytes, the lowest first.
void append_number(std::string& out, std::uint64_t number, std::size_t size);
[[nodiscard]] std::uint64_t number_at(std::string_view bytes, std::size_t at, std::size_t size);

/// Of such a number the one with a sign that has the same bits.
[[nodiscard]] std::int64_t signed_of(std::uint64_t number, std::size_t size);

void append_length(std::string& out, std::uint64_t length);
void append_string(std::string& out, std::string_view text);

/// Where the bytes of a value come from.
enum class origin : std::uint8_t {
  restore, ///< RESTORE. Released logs rely on what it refuses, and it limits how much a payload may grow.
  merge,   ///< TROUPE MERGE. Growth is limited, but any value that a history of commands leaves is accepted.
  file,    ///< An RDB file. The same values are accepted, at any size.
};

/// Takes a payload apart. Total: any bytes can be given to it. What makes no sense throws `refused`.
class reader {
public:
  explicit reader(std::string_view bytes, origin from = origin::restore);

  /// Returns whether irregular values are refused, even if Redis would load them.
  [[nodiscard]] bool is_strict() const { return origin_ == origin::restore; }

  [[nodiscard]] std::uint8_t byte() { return static_cast<std::uint8_t>(bytes(1).front()); }
  [[nodiscard]] std::string_view bytes(std::uint64_t count);
  [[nodiscard]] std::uint64_t length();
  /// However it was written: as it is, as a number, or compressed.
  [[nodiscard]] std::string string();

  /// What was not read yet.
  [[nodiscard]] std::string_view rest() const { return rest_; }

  /// Counts what the value takes up beyond the payload's bytes. Throws `refused` if that is more than they warrant.
  void grow(std::uint64_t bytes);

  std::size_t small_hash_bytes = 64; ///< See `call::small_hash_bytes`.
  const call* grows_for = nullptr;   ///< If set, growth counts as that command's scratch memory.
  bool has_newer_forms = false;      ///< The payload is of a later version than Redis 7.0's.
  bool is_of_valkey = false;         ///< From version 9 on, Valkey numbers its forms apart from Redis.

private:
  std::string_view rest_;
  origin origin_;
  std::uint64_t room_; ///< How much it may still grow.
};
[[noreturn]] void refuse_format();
inline void require(bool is_sound) {
  if (!is_sound)
    refuse_format();
}

/// Builds a listpack.
class listpack_writer {
public:
  void append(std::string_view item);
  void append(std::int64_t number);
  /// What it takes, finished.
  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] bool is_empty() const { return count_ == 0; }
  /// Ends it. The next item begins another one.
  [[nodiscard]] std::string take();

private:
  /// Appends an item: its first byte, so many low bytes of a number, its text, and its size.
  void append_item(std::uint64_t first, std::uint64_t number, std::size_t number_bytes, std::string_view bytes = {});

  std::string items_; ///< With spare bytes behind `used_`: an append for each part of an item would be slow.
  std::size_t used_ = 0;
  std::uint64_t count_ = 0;
};

/// Reads a listpack; any bytes can be given to it.
class listpack_reader {
public:
  explicit listpack_reader(std::string_view bytes);
  /// False at the end.
  [[nodiscard]] bool next(std::string& item);

private:
  std::string_view bytes_;
  std::size_t at_;
};

} // namespace troupe::commands::dump
