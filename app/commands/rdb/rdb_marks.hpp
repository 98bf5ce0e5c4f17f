/// \file
/// What stands in an RDB file beside values: `REDIS`, the version in four digits, then parts that each begin with a
/// mark, or with the form of a value (dump_values.hpp) and its key.
#pragma once

#include <cstdint>
#include <string_view>

namespace troupe::commands {

inline constexpr std::string_view rdb_magic = "REDIS";

/// Names the remark that holds the users (app/users/user_table.hpp). Redis passes over it.
inline constexpr std::string_view users_remark = "troupe-users";
/// Begins the name of a remark that holds one of the `kv::cluster_settings`. The setting's name follows.
inline constexpr std::string_view setting_remark = "troupe-setting:";

enum class rdb_mark : std::uint8_t {
  key_metadata = 243,  ///< Of Redis's modules. Valkey has a running slot migration here.
  slot = 244,          ///< Of Valkey's clusters: three lengths.
  functions = 245,     ///< Scripts that the server keeps: a string.
  old_functions = 246, ///< The same, of a release candidate of Redis 7.0.
  module_data = 247,
  idle_time = 248,        ///< Of the next key: a length.
  frequency = 249,        ///< Of the next key: a byte.
  remark = 250,           ///< A name and a text.
  sizes = 251,            ///< How many keys the database has, and how many of them have a deadline.
  deadline = 252,         ///< Of the next key, in milliseconds since 1970: 8 bytes, the lowest first.
  deadline_seconds = 253, ///< The same in seconds: 4 bytes.
  database = 254,         ///< The next keys are of the one with this number.
  end = 255,              ///< The CRC-64 of all before it stands behind it: 8 bytes. 0: it was not counted.
};

} // namespace troupe::commands
