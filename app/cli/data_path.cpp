#include "app/cli/data_path.hpp"

#include "app/cli/options/shown.hpp"
#include "persistence/segment.hpp"

#include <algorithm>
#include <filesystem>

namespace troupe {

namespace {

/// Ends the sentence about a path at which there is nothing to look at.
const std::string give = "; give the directory that the node has as --data";

bool has_log(file_system& files, const std::string& directory) {
  if (files.exists(directory + "/votes") || files.exists(directory + "/hint"))
    return true;
  const auto names = files.list(directory);
  return std::any_of(names.begin(), names.end(), [](const auto& name) { return segment_number(name).has_value(); });
}

bool is_directory(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_directory(path, ignored);
}

bool is_data_directory(file_system& files, const std::string& path) {
  return files.exists(path + "/identity") || (is_directory(path + "/log") && has_log(files, path + "/log"));
}

} // namespace

std::optional<std::string> why_no_data_directory(file_system& files, const std::string& path) {
  if (!files.exists(path))
    return "there is no such directory" + give;
  if (!is_directory(path))
    return "is a file, not a directory" + give;
  if (is_data_directory(files, path))
    return std::nullopt;
  const auto names = files.list(path);
  if (names.empty())
    return "is empty: no node has started there yet, or its disk is not mounted" + give;
  if (has_log(files, path))
    return "is the log within a data directory" + give + ", the one above";
  for (const auto& name : names)
    if (const auto below = path + "/" + name; is_directory(below) && is_data_directory(files, below))
      return "holds data directories of nodes and is none itself; name one, such as " + in_plain(below);
  return "is no data directory: it has neither the file `identity` of a node nor a log" + give;
}

} // namespace troupe
