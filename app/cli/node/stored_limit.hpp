/// \file
/// The file `maxmemory` of a data directory: the limit that CONFIG SET has given the node, and its flag at that time.
#pragma once

#include "persistence/file_system.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace troupe {

/// Returns the limit that a data directory holds, if that differs from its flag and is undamaged. Changes nothing.
[[nodiscard]] std::optional<std::uint64_t> overriding_limit_in(const std::string& directory);

class stored_limit {
public:
  /// `flag` is the present `--max-memory` in bytes; 0: none. `files` must outlive this object.
  stored_limit(file_system& files, const std::string& directory, std::uint64_t flag)
      : files_{files}, path_{directory + "/maxmemory"}, flag_{flag} {}

  /// Returns the stored limit. One that was set under another flag is dropped for good.
  /// Throws `storage_error` if the file is damaged, since a lower limit might evict keys.
  [[nodiscard]] std::optional<std::uint64_t> load();
  /// Makes `limit` durable. If that fails, it returns false, and logs why once.
  [[nodiscard]] bool store(std::uint64_t limit);

private:
  file_system& files_;
  std::string path_;
  std::uint64_t flag_;
  bool has_failed_ = false;
};

} // namespace troupe
