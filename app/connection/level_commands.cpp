#include "app/connection/level_commands.hpp"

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
      connection.prepared.level_refused = ended->outcome.why_not;
    return {.is_done = true};
  }

private:
  feature_level level_;
};

/// `dispatch` has raised the level to the row's `since` before this runs.
void finish_upgrade(node_call& c) {
  c.reply.integer(std::int64_t{c.node.level});
}

// clang-format off
constexpr commands::command level_rows[] = {
    {.name = "troupe|finish-upgrade", .arity = 2, .flags = admin | audited | alone, .run = finish_upgrade,
     .since = highest_feature_level},
};
// clang-format on

} // namespace

const command_group level_commands{"server", level_rows};

dispatch_result require_level(const connection_call& c, feature_level level) {
  auto& connection = c.connection;
  if (level <= 1)
    return c.abort(level_error(c.row));
  if (const auto& why = connection.prepared.level_refused)
    return c.abort("ERR not done: " + *why);
  if (!connection.node.has_peer)
    return c.abort(refusal_text(refusal::stopped, true));
  connection.actions.emplace_back(client_action::raise_level{level});
  return dispatch_result::preparing(std::make_unique<level_request>(level));
}

} // namespace troupe::resp
