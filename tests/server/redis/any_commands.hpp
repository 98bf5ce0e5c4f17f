/// \file
/// Random commands from all files of forms.
#pragma once

#include "app/commands/table.hpp"
#include "tests/server/redis/forms.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace troupe::testing {

/// Keeps to one part of one file for a while, so that commands meet each other's values.
struct any_commands {
  std::vector<std::string> draw() {
    if (drawn++ % 200 == 0) {
      file = std::max<std::size_t>(random.below(files.size() + 3), 3) - 3;
      part = random.below(files.at(file).parts());
    }
    return files.at(file).draw(random, part);
  }

  dice random;
  std::vector<forms> files{forms{TROUPE_REDIS_COMMANDS "/random.forms"}, forms{TROUPE_REDIS_COMMANDS "/redis_8.forms"},
                           forms{TROUPE_REDIS_COMMANDS "/valkey_9.forms"}};
  std::size_t file = 0;
  std::size_t part = 0;
  std::size_t drawn = 0;
};

/// Returns null for a command that no store runs.
inline const commands::command* store_row_of(const std::vector<std::string>& words) {
  return commands::store_commands().find(std::vector<std::string_view>{words.begin(), words.end()});
}

} // namespace troupe::testing
