/// \file
/// Values of all types in the payloads of DUMP and RESTORE.
#pragma once

#include "app/commands/rdb/dump_bytes.hpp"
#include "app/kv/record.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <string>
#include <string_view>

namespace troupe::commands::dump {

/// What a payload begins with: how its value is written. Those with `old` in their names are from Redis before 7.0.
enum class form : std::uint8_t {
  string = 0,
  list_old = 1,
  set = 2,
  sorted_set_old = 3,
  hash = 4,
  sorted_set = 5,
  zipmap_hash_old = 9,
  small_list_old = 10,
  integers = 11,
  small_sorted_set_old = 12,
  small_hash_old = 13,
  pieced_list_old = 14,
  stream_old = 15,
  small_hash = 16,
  small_sorted_set = 17,
  list = 18,
  stream = 19,
  // Of Redis 7.2 and later, and of Valkey:
  small_set = 20,
  stream_of_7_2 = 21,
  expiring_hash_of_valkey = 22, ///< Or of a release candidate of Redis 7.4, in another layout.
  // Of Redis alone:
  small_expiring_hash_early = 23,
  expiring_hash = 24,
  small_expiring_hash = 25,
  stream_of_8_6 = 26,
  stream_of_8_8 = 27,
};

/// The RDB version of payloads, which is that of Redis 7.0.
inline constexpr std::uint64_t payload_version = 10;
/// That of a hash whose fields expire, as in Redis 7.4.
inline constexpr std::uint64_t expiring_hash_version = 12;
/// The highest versions that are read: of Redis 8.8, and of Valkey 9.
inline constexpr std::uint64_t newest_version = 14;
inline constexpr std::uint64_t valkey_version = 80;

// Of a list: whether a piece is one item or a listpack of several.
inline constexpr std::uint64_t one_item = 1;
inline constexpr std::uint64_t many_items = 2;

/// Appends form and value as Redis 7.0 does, without compressing them.
void append_value(std::string& out, const kv::record& of);

/// Appends a field as `form::expiring_hash` has it, or as `form::hash` does if the hash has no deadlines.
void append_field(std::string& out, const kv::hash_value& hash, const kv::field_map::entry& field);

/// Returns the payload that DUMP replies with: the value, the RDB version and a checksum.
[[nodiscard]] std::string payload_of(const kv::record& of);
/// Returns a payload without version and checksum. Throws `refused` if either is wrong.
/// Without `knows_newer`, versions behind `payload_version` are wrong.
[[nodiscard]] std::string_view body_of(std::string_view payload, bool knows_newer = false);
/// Returns a reader of that body.
[[nodiscard]] reader reader_of(std::string_view payload, origin from, bool knows_newer);
/// Returns whether only `knows_newer` lets a payload's version pass.
[[nodiscard]] bool is_newer(std::string_view payload);

/// How to read a large value in bounded memory. Each part is a value of the same type, and merging them in order gives
/// the whole. A string is never split, nor is an element.
struct splitting {
  std::size_t bytes = std::numeric_limits<std::size_t>::max();        ///< About the most that a part holds.
  std::size_t stream_bytes = std::numeric_limits<std::size_t>::max(); ///< The same for streams.
  std::function<void(kv::record)> take;                               ///< Receives all parts but the last.
};

/// Reads a form and its value. Total: any bytes can be given to it. What makes no sense throws `refused`.
[[nodiscard]] kv::record value_from(reader& from, kv::generation now, std::string_view key);
/// Reads a value of any form, which the caller has read already. Returns the last part, if `split` has taken others.
[[nodiscard]] kv::record value_from(reader& from, form how, kv::generation now, std::string_view key,
                                    const splitting& split = {});

} // namespace troupe::commands::dump
