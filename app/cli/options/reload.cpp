#include "app/cli/options/reload.hpp"

#include "app/cli/options/settings.hpp"

#include <algorithm>

namespace troupe {

settings_change take_over(node_settings& running, const node_settings& read) {
  settings_change change;
  program_options changed = running;
  for (const auto& each : settings_of(verb::node)) {
    const auto now = read.written.find(each.name);
    const auto before = running.written.find(each.name);
    const bool is_set = now != read.written.end();
    const bool was_set = before != running.written.end();
    if (is_set == was_set && (!is_set || now->second == before->second))
      continue;
    if (!each.is_reloadable || !is_set) {
      change.needs_restart.push_back(each.name);
      continue;
    }
    // Cannot fail: the configuration was read and checked as a whole.
    static_cast<void>(each.take(changed, now->second));
    std::get<node_settings>(changed).written[each.name] = now->second;
    change.taken.push_back(each.name);
  }
  if (read.client_password != running.client_password && read.written.contains("password-file")
      && std::count(change.needs_restart.begin(), change.needs_restart.end(), "password-file") == 0)
    change.needs_restart.emplace_back("password-file"); // The same file, with another password.
  running = std::get<node_settings>(std::move(changed));
  return change;
}

} // namespace troupe
