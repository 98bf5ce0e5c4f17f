#include "app/connection/level_commands.hpp"

#include "actors/members/change.hpp"
#include "messages/features.hpp"
#include "messages/phrases.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

class level_request final : public pending_command {
public:
  explicit level_request(feature_level level) : level_{level} {}

  output step(const event& what, connection_state& connection) override {
    const auto* ended = std::get_if<level_decided>(&what);
    if (ended == nullptr)
      return {};
    if (ended->outcome.is_in_force)
      connection.node.level = std::max(connection.node.level, level_);
    else
      connection.prepared.level_refused = ended->outcome;
    return {.is_done = true};
  }

private:
  feature_level level_;
};

dispatch_result await_level(const connection_call& c, feature_level level) {
  auto& connection = c.connection;
  if (const auto& refused = connection.prepared.level_refused)
    return c.abort(phrases::not_done + refused->why_not);
  if (!connection.node.has_peer)
    return c.abort(refusal_text(refusal::stopped, true));
  connection.actions.emplace_back(client_action::raise_level{level});
  return dispatch_result::preparing(std::make_unique<level_request>(level));
}

/// A node that is held at level 1 asks for level 2, so that the refusal names the reason.
dispatch_result finish_upgrade(connection_call& c) {
  const auto& node = c.connection.node;
  if (const auto level = std::max<feature_level>(node.supported, feature::level_entries); node.level < level)
    return await_level(c, level);
  return c.reply(':' + std::to_string(node.level) + "\r\n");
}

// clang-format off
constexpr commands::command level_rows[] = {
    {.name = "troupe|finish-upgrade", .arity = 2, .flags = admin | audited | alone, .run = finish_upgrade},
};
// clang-format on

} // namespace

const command_group level_commands{"server", level_rows};

// After the node's promise, no downgrade is possible anyway. The level then only lags.
dispatch_result require_level(const connection_call& c, feature_level level) {
  if (!has_feature(level, feature::level_entries))
    return c.abort(level_error(c.row));
  if (level > std::max(highest_unasked_level, c.connection.node.promised))
    return c.abort(std::string{phrases::not_done} + "this command needs feature level " + std::to_string(level)
                   + "; upgrade every member, and run troupe upgrade finish");
  if (const auto& refused = c.connection.prepared.level_refused; refused && refused->may_lag)
    return c.abort(
        "CLUSTERDOWN this node has not caught up with a leader; nothing was done, try again in a moment"
        + (refused->prevented_by != nobody ? " (" + node_name(refused->prevented_by) + " may be down)" : ""));
  return await_level(c, level);
}

} // namespace troupe::resp
