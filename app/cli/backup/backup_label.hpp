/// \file
/// The two remarks by which `--keep` knows a file. Redis and older releases skip them.
///
///     troupe-origin   "CLUSTER INDEX", just before `troupe-index`, so a file that is cut short still has it
///     troupe-keys     8 bytes, just before the end mark: a sharded cluster's count is known only then
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::backup {

struct backup_origin {
  std::string cluster;     ///< One word.
  std::uint64_t index = 0; ///< The last entry of group 0 that the backup holds. It orders a cluster's backups.
};

/// The functions below need so many of a file's first and last bytes.
inline constexpr std::size_t label_bytes = 256;

/// Returns whether a file that begins with `head` is one of Troupe's, of any release.
[[nodiscard]] bool is_written_by_troupe(std::string_view head);

/// Returns a file's first piece with the remark of `origin`.
[[nodiscard]] std::string with_origin(std::string_view head, const backup_origin& origin);
/// Returns nothing for a file of release 0.3 or older.
[[nodiscard]] std::optional<backup_origin> origin_in(std::string_view head);

/// Returns whether the backup with this first piece has users.
[[nodiscard]] bool has_users(std::string_view head);

[[nodiscard]] std::string remark_of_keys(std::uint64_t keys);
/// Returns nothing if the file that ends with `tail` is cut short.
[[nodiscard]] std::optional<std::uint64_t> keys_in(std::string_view tail);

} // namespace troupe::backup
