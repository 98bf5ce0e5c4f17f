/// \file
/// Values of all types in the payloads of DUMP and RESTORE.
#pragma once

#include "app/commands/rdb/dump_bytes.hpp"
#include "app/kv/record.hpp"

#include <cstdint>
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
};

// Of a list: whether a piece is one item or a listpack of several.
inline constexpr std::uint64_t one_item = 1;
inline constexpr std::uint64_t many_items = 2;

/// Appends form and value as Redis 7.0 does, without compressing them.
void append_value(std::string& out, const kv::record& of);

/// Reads what Redis up to 7.0 writes. Total: any bytes can be given to it. What makes no sense throws `refused`.
[[nodiscard]] kv::record value_from(reader& from, kv::generation now, std::string_view key);
/// The same, of a value whose form was read already; any form will do.
[[nodiscard]] kv::record value_from(reader& from, form how, kv::generation now, std::string_view key);

} // namespace troupe::commands::dump
