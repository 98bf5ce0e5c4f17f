#include "tests/server/redis/contest.hpp"
#include "tests/server/redis/rules.hpp"

#include <algorithm>
#include <cstdio>

namespace troupe::testing {

namespace {

/// Leaves parts out of a row, larger ones first, as long as `still` says that what is left will do.
template <class T, class F>
void leave_out(std::vector<T>& row, std::size_t first, F still) {
  for (auto size = row.size() / 2; size > 0; size /= 2)
    for (auto at = first; at < row.size();) {
      const auto before = row;
      const auto end = std::min(at + size, row.size());
      row.erase(row.begin() + static_cast<std::ptrdiff_t>(at), row.begin() + static_cast<std::ptrdiff_t>(end));
      if (!still()) {
        row = before;
        at = end;
      }
    }
}

std::string quoted(const std::string& word) {
  const bool is_plain = !word.empty() && std::all_of(word.begin(), word.end(), [](char each) {
    return each > ' ' && each <= '~' && each != '"' && each != '\'' && each != '\\';
  });
  if (is_plain)
    return word;
  std::string text = "\"";
  for (const char each : word) {
    char escaped[8] = {each};
    if (each < ' ' || each > '~')
      std::snprintf(escaped, sizeof escaped, "\\x%02x", static_cast<unsigned char>(each));
    else if (each == '"' || each == '\\')
      std::snprintf(escaped, sizeof escaped, "\\%c", each);
    text += escaped;
  }
  return text + '"';
}

} // namespace

std::vector<step> shortened(contest& both, std::vector<step> steps, bool resp3, const difference& shown) {
  steps.resize(shown.step + 1);
  const auto still = [&] {
    const auto found = both.play(steps, resp3);
    return found && name_of(found->command) == name_of(shown.command);
  };
  leave_out(steps, 0, still);
  for (auto& each : steps) {
    if (each.size() > 1)
      leave_out(each, 0, [&] { return !each.empty() && still(); });
    for (auto& command : each)
      leave_out(command, 1, still);
  }
  leave_out(steps, 0, still);
  return steps;
}

std::string written(const std::vector<step>& steps) {
  std::string text;
  for (const auto& each : steps) {
    if (each.empty())
      text += "# all is compared\n";
    if (each.size() > 1)
      text += "MULTI\n";
    for (const auto& command : each) {
      for (const auto& word : command)
        text += quoted(word) + ' ';
      text.back() = '\n';
    }
    if (each.size() > 1)
      text += "EXEC\n";
  }
  return text;
}

} // namespace troupe::testing
