/// \file
/// How far something long is, on a terminal.
#pragma once

#include "troupe/types.hpp"

#include <string>

namespace troupe {

/// One line on stderr that is written over and over, four times a second at most; nothing where that is no terminal.
class progress_line {
public:
  progress_line();
  void show(instant now, const std::string& words);
  /// Before anything else is written.
  void clear() const;

private:
  bool is_terminal_;
  instant shown_{};
};

/// "12.3 MiB"
[[nodiscard]] std::string size_in_words(std::uint64_t bytes);

} // namespace troupe
