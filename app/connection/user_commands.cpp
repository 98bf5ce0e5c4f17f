// ACL SETUSER and ACL DELUSER, and the changes of users that node handlers want.
#include "app/connection/user_commands.hpp"

#include "app/connection/refusals.hpp"
#include "app/users/confirmations.hpp"
#include "app/users/newer_rules.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <vector>

namespace troupe::resp {

namespace {

/// The answer brings the change along, so it counts at this node at once. A node that lacks earlier changes asks for
/// them. If rights may be gone, the reply waits until all other nodes have confirmed the change, or their leases have
/// ended.
class pending_user_change final : public pending_command {
public:
  /// `user` is the one that ACL SETUSER names; empty for other commands.
  explicit pending_user_change(std::string user) : user_{std::move(user)} {}

  output step(const event& what, connection_state& connection) override {
    const auto now = connection.node.now;
    const auto* answer = std::get_if<answered>(&what);
    if (answer != nullptr && !leases_end_)
      return receive_result(*answer, connection);
    if (auto& access = connection.node.access; answer != nullptr && access.table().version() < version_)
      access.update(users::read_answer(answer->reply, access.table()).table, false);
    if (answer != nullptr
        && (answer->reply == users::all_confirmed || now >= *leases_end_ || is_in_force(connection.node)))
      return {.is_done = true, .reply = reply_, .was_waiting = true};
    if (answer != nullptr)
      asks_at_ = std::min(now + (pause_ += pause_ / 2), *leases_end_);
    else if (std::holds_alternative<woken>(what) && asks_at_ && now >= *leases_end_)
      return {.is_done = true, .reply = reply_, .was_waiting = true};
    else if (std::holds_alternative<woken>(what) && asks_at_)
      ask(connection);
    return {};
  }

  [[nodiscard]] std::optional<instant> wakes_at() const override { return asks_at_; }

private:
  output receive_result(const answered& answer, connection_state& connection) {
    const auto changed = users::read_answer(answer.reply, connection.node.access.table());
    connection.node.access.update(changed.table, false);
    reply_ = changed.reply;
    version_ = changed.version;
    if (const auto& wanted = connection.client.user_change) {
      wanted->version = version_;
      if (answer.refused) // The connection words the refusal of a preparation as that of a read.
        reply_ = error_reply(refusal_text(*answer.refused, true, connection.node));
    }
    if (version_ == 0 || reply_.starts_with('-') || is_in_force(connection.node))
      return {.is_done = true, .reply = reply_};
    connection.node.access.note_change_elsewhere(); // If this node gets no users, it serves none after its lease.
    leases_end_ = connection.node.now + access_control::lease;
    ask(connection);
    return {};
  }

  /// Returns whether this node has the change, and no other node needs to confirm it. A new user takes no rights.
  [[nodiscard]] bool is_in_force(const node_state& node) const {
    const auto& table = node.access.table();
    const auto* found = user_.empty() ? nullptr : table.row_of(user_);
    const bool is_new = found != nullptr && found->made_at == version_;
    return table.version() >= version_ && (is_new || node.other_nodes().empty());
  }

  void ask(connection_state& connection) {
    asks_at_.reset();
    const auto& node = connection.node;
    const auto known = node.access.table().version();
    const auto query = known < version_ ? users::users_query(known)
                                        : users::confirming_query(version_, node.home.node, node.other_nodes());
    connection.requests.submit_preparation(operation::query, query.size(), [&](std::string& out) { out += query; });
  }

  std::string user_;
  std::string reply_;
  std::uint64_t version_ = 0;
  std::optional<instant> leases_end_;
  std::optional<instant> asks_at_; ///< Nothing while an operation is under way.
  duration pause_ = std::chrono::milliseconds{1};
};

dispatch_result submit_user_change(const connection_call& c, const std::string& entry, std::string_view user = {}) {
  const auto encode = [&](std::string& out) { out += entry; };
  return c.submit({.bytes = entry.size()}, encode,
                  [&] { return std::make_unique<pending_user_change>(std::string{user}); });
}

dispatch_result set_user(connection_call& c) {
  if (!c.connection.requests.is_idle())
    return dispatch_result::postponed();
  const auto rules =
      users::with_hashed_passwords(c.arguments.subspan(3, std::min(c.size() - 3, users::most_rule_bytes + 1)));
  const auto own_names = command_rule_check(c.connection.node.table);
  const auto all_names = users::with_newer_names(own_names);
  if (const auto error = users::check_rules(rules, all_names); !error.empty())
    return c.error(error);
  // A later release may have a command that a rule forbids. But release 0.4 could not restore a user with that rule.
  const auto kept = users::without_idle_rules(
      rules, has_feature(c.connection.node.level, feature::rules_for_later_commands) ? all_names : own_names);
  return submit_user_change(c, users::set_user_entry(c[2], kept), c[2]);
}

dispatch_result delete_users(connection_call& c) {
  if (!c.connection.requests.is_idle())
    return dispatch_result::postponed();
  return submit_user_change(c, users::delete_users_entry(c.arguments.subspan(2)));
}

// clang-format off
constexpr commands::command user_rows[] = {
    {.name = "acl|deluser", .arity = -3, .flags = admin | noscript | loading | stale | audited | alone,
     .run = delete_users, .since = feature::users, .tips = to_all_nodes | all_succeeded},
    {.name = "acl|setuser", .arity = -3, .flags = admin | noscript | loading | stale | audited | alone,
     .run = set_user, .since = feature::users, .tips = to_all_nodes | all_succeeded},
};
// clang-format on

} // namespace

const command_group user_commands{"server", user_rows};

std::unique_ptr<pending_command> submit_wanted_user_change(connection_state& connection) {
  const auto& entry = connection.client.user_change->entry;
  connection.requests.aim_at(root_store); // A transaction may have run at a shard.
  connection.requests.submit_preparation(operation::command, entry.size(), [&](std::string& out) { out += entry; });
  return std::make_unique<pending_user_change>(std::string{});
}

} // namespace troupe::resp
