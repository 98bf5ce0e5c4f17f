/// \file
/// Files of text, whichever editor has saved them.
#pragma once

#include <optional>
#include <string>

namespace troupe {

/// What became of a file that was to be read.
struct file_contents {
  std::string text;
  std::optional<std::string> wrong; ///< Why there is no text, such as "No such file or directory".
};

/// Reads a whole file as it is, up to 1 MiB.
[[nodiscard]] file_contents read_file_bytes(const std::string& path);

/// What bytes from a file say, as UTF-8 without a byte-order mark, whose lines end with '\n'. Reads UTF-8, and UTF-16
/// with its mark; lines may end as on Linux, Windows or an old Mac. Bytes that are no UTF-8 stay as they are.
[[nodiscard]] file_contents as_plain_text(file_contents bytes);

/// Both.
[[nodiscard]] inline file_contents read_plain_file(const std::string& path) {
  return as_plain_text(read_file_bytes(path));
}

} // namespace troupe
