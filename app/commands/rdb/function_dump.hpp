/// \file
/// The payload of FUNCTION DUMP and FUNCTION RESTORE.
#pragma once

#include "app/commands/rdb/dump_bytes.hpp"
#include "app/commands/rdb/dump_values.hpp"
#include "app/commands/rdb/rdb_marks.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// Returns the payload for these libraries. Backups are restored with it, since FUNCTION LOAD has a short time limit.
[[nodiscard]] inline std::string function_dump(const std::vector<std::string_view>& codes) {
  std::string payload;
  for (const auto each : codes) {
    payload += static_cast<char>(rdb_mark::functions);
    dump::append_string(payload, each);
  }
  dump::append_number(payload, dump::payload_version, 2);
  dump::append_number(payload, dump::checksum(payload), 8);
  return payload;
}

} // namespace troupe::commands
