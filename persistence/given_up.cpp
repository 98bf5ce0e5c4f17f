#include "persistence/given_up.hpp"

#include "persistence/file_system.hpp"
#include "persistence/readable_part.hpp"

#include <string_view>

namespace troupe {

namespace {

/// Programs that do not know it show it as the first line of an identity of a newer format.
constexpr std::string_view mark =
    "troupe data directory, format none: given up, for `troupe recover` has made a new cluster of what is in it\n";
constexpr std::string_view name = "/identity";
constexpr std::string_view name_before = "/identity.given-up";

bool is_mark(file_system& files, const std::string& path) {
  return files.exists(path) && read_readable(files, path, mark.size()).bytes == mark;
}

} // namespace

bool says_given_up(std::string_view identity) {
  return identity == mark;
}

bool is_given_up(file_system& files, const std::string& data_directory) {
  return is_mark(files, data_directory + std::string{name});
}

void give_up(file_system& files, const std::string& data_directory) {
  if (is_given_up(files, data_directory))
    return;
  const auto identity = data_directory + std::string{name};
  if (files.exists(identity))
    replace_durably(files, data_directory + std::string{name_before}, read_readable(files, identity).bytes);
  replace_durably(files, identity, mark);
}

std::string before_given_up::place_of(const std::string& path) {
  if (!path.ends_with(name) || !is_mark(files_, path))
    return path;
  return path.substr(0, path.size() - name.size()) + std::string{name_before};
}

} // namespace troupe
