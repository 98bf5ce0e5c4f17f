/// \file
/// The part of `troupe status` about the whole cluster: a table of its members, and their problems.
#pragma once

#include "app/cli/node_status.hpp"

#include <string>
#include <vector>

namespace troupe {

/// A problem in the node's own words, made safe for a terminal.
struct reported_problem {
  std::string subject; ///< Its code and node. They stay the same while numbers in `text` change.
  std::string text;
  std::string remedy;
};

/// Returns the problems that the node reports.
[[nodiscard]] std::vector<reported_problem> problems_in(const node_status& status);

/// Returns each problem with its remedy, after an empty line.
[[nodiscard]] std::string problems_text(const node_status& status);

/// Returns the table and the problems, each after an empty line. It is empty if the node knows no members.
[[nodiscard]] std::string cluster_table_text(const node_status& status);

/// Returns one line for each of the node's notes on settings.
[[nodiscard]] std::string notes_text(const node_status& status);

} // namespace troupe
