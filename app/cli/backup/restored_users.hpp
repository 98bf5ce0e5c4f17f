/// \file
/// Which users of a backup a restore writes, and in which order.
#pragma once

#include "app/users/user_table.hpp"
#include "troupe/resp_reply.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

namespace troupe::backup {

/// ACL SETUSER for each user of `saved`. `listed` is the server's ACL LIST: those users stay, unless `replaces`. Only a
/// `default` without a password or any limit, as in a new cluster, does not. The user who restores comes last: its
/// saved rules may forbid the rest.
[[nodiscard]] inline std::vector<std::vector<std::string>>
user_commands(const users::user_table& saved, const resp_reply& listed, const std::string& own_user, bool replaces) {
  constexpr auto name_at = std::string_view{"user "}.size();
  std::set<std::string> kept;
  for (const auto& each : listed.elements)
    if (const auto& line = each.text; !replaces && line.size() > name_at && line != "user default on nopass ~* &* +@all"
        && line != "user default on nopass sanitize-payload ~* &* +@all")
      kept.insert(line.substr(name_at, line.find(' ', name_at) - name_at));
  std::vector<std::vector<std::string>> commands;
  for (const auto& [name, rules] : saved.all()) {
    if (kept.contains(name))
      continue;
    auto& command = commands.emplace_back(saved.find(name)->rules());
    command.insert(command.begin(), {"ACL", "SETUSER", name, "reset"});
  }
  std::stable_partition(commands.begin(), commands.end(), [&](const auto& each) {
    return each[2] != (own_user.empty() ? users::default_user : own_user);
  });
  return commands;
}

} // namespace troupe::backup
