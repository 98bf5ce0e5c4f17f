// ACL SETUSER and ACL DELUSER, which go through the log.
#include "app/connection/connection_call.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

/// The answer brings the new users along, so they count at this node before the client receives OK.
class pending_user_change final : public pending_command {
public:
  output step(const event& what, connection_state& connection) override {
    const auto* answer = std::get_if<answered>(&what);
    if (answer == nullptr)
      return {};
    const auto changed = users::read_answer(answer->reply);
    connection.node.access.update(changed.table, false);
    return {.is_done = true, .reply = std::string{changed.reply}};
  }
};

dispatch_result submit_user_change(const connection_call& c, const std::string& entry) {
  const auto encode = [&](std::string& out) { out += entry; };
  return c.submit({.bytes = entry.size()}, encode, [] { return std::make_unique<pending_user_change>(); });
}

dispatch_result set_user(connection_call& c) {
  if (!c.connection.requests.is_idle())
    return dispatch_result::postponed();
  const auto rules =
      users::with_hashed_passwords(c.arguments.subspan(3, std::min(c.size() - 3, users::most_rule_bytes + 1)));
  if (const auto error = users::check_rules(rules, command_rule_check(c.connection.node.table)); !error.empty())
    return c.error(error);
  return submit_user_change(c, users::set_user_entry(c[2], rules));
}

dispatch_result delete_users(connection_call& c) {
  if (!c.connection.requests.is_idle())
    return dispatch_result::postponed();
  return submit_user_change(c, users::delete_users_entry(c.arguments.subspan(2)));
}

// clang-format off
constexpr commands::command user_rows[] = {
    {.name = "acl|deluser", .arity = -3, .flags = admin | noscript | loading | stale | audited | alone,
     .run = delete_users, .since = 1},
    {.name = "acl|setuser", .arity = -3, .flags = admin | noscript | loading | stale | audited | alone,
     .run = set_user, .since = 1},
};
// clang-format on

} // namespace

const command_group user_commands{"server", user_rows};

} // namespace troupe::resp
