#include "app/connection/long_script_commands.hpp"

#include "app/commands/limit_errors.hpp"
#include "app/commands/scripts/function_statistics.hpp"
#include "app/commands/slot_rules.hpp"
#include "app/connection/refusals.hpp"
#include "app/protocol/reply.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace troupe::resp {

namespace {

/// Repeats the order until each script is reported as killed, or runs no more. A script that follows is spared.
class pending_kill final : public pending_command {
public:
  pending_kill(std::vector<evaluation_report> scripts, connection_state& connection)
      : scripts_{std::move(scripts)}, kills_before_{connection.node.scripts.kills()} {
    send(connection);
  }

  output step(const event& what, connection_state& connection) override {
    if (!std::holds_alternative<woken>(what))
      return {};
    const auto& node = connection.node;
    std::erase_if(scripts_, [running = node.scripts.running(node.now)](const evaluation_report& own) {
      return std::ranges::none_of(running, [&](const auto& each) { return each.is_of_same(own); });
    });
    if (!scripts_.empty()) {
      send(connection);
      return {};
    }
    const bool has_killed = node.scripts.kills() != kills_before_;
    return {.is_done = true, .reply = has_killed ? std::string{reply::ok} : error_reply(long_scripts::not_busy)};
  }

  [[nodiscard]] std::optional<instant> wakes_at() const override { return looks_at_; }

private:
  void send(connection_state& connection) {
    for (const auto& each : scripts_)
      connection.actions.emplace_back(client_action::kill_script{each});
    looks_at_ = connection.node.now + std::chrono::milliseconds{10};
  }

  std::vector<evaluation_report> scripts_;
  std::uint64_t kills_before_;
  instant looks_at_;
};

/// Returns the reply to FUNCTION STATS with the counts that this node's replica has last reported.
/// With shards, several functions may run. The reply names the oldest.
std::string known_function_statistics(const connection_state& connection) {
  const auto& node = connection.node;
  evaluation_report oldest;
  for (const auto& each : node.scripts.running(node.now))
    if (!each.label.empty() && each.age >= oldest.age)
      oldest = each;
  std::string text;
  commands::reply_writer reply{text, connection.client.resp3};
  commands::write_function_statistics(reply, node.stores.libraries, node.stores.functions, oldest.label, oldest.age);
  return text;
}

/// Awaits the store's reply to FUNCTION STATS, until a long script is reported. That may have begun just before.
class pending_function_statistics final : public pending_command {
public:
  explicit pending_function_statistics(instant now) : looks_at_{now + between_looks} {}

  output step(const event& what, connection_state& connection) override {
    const auto& node = connection.node;
    if (node.scripts.holds_up_any(node.now))
      return {.is_done = true, .reply = known_function_statistics(connection)};
    if (const auto* answer = std::get_if<answered>(&what))
      return {.is_done = true, .reply = std::string{answer->reply}};
    looks_at_ = node.now + between_looks;
    return {};
  }

  [[nodiscard]] std::optional<instant> wakes_at() const override { return looks_at_; }

private:
  static constexpr auto between_looks = std::chrono::milliseconds{50};

  instant looks_at_;
};

/// Returns the group that would execute the command.
group_id group_of_command(const connection_call& c) {
  const auto& shards = c.connection.node.shards;
  if (!shards || !shards->view)
    return no_group;
  const auto place = commands::place_of(c.row, c.arguments);
  const auto slot = place.what == commands::command_place::one_slot ? std::optional{place.slot}
      : c.row.name == "exec"                                        ? c.connection.multi.slot()
                                                                    : std::nullopt;
  return slot ? shards->view->groups.at(shard_of(*slot)) : no_group;
}

} // namespace

std::optional<dispatch_result> refuse_behind_script(const connection_call& c) {
  const auto& node = c.connection.node;
  const auto threshold = node.settings.now().busy_after;
  const bool is_ping = c.row.name == "ping";
  if (threshold.count() <= 0 || !c.connection.client.as.may || c.row.has(commands::allow_busy)
      || !(c.row.runs_in_store() || c.row.name == "exec" || is_ping))
    return std::nullopt;
  const auto is_in_the_way = [&](const evaluation_report& script) {
    return script.leader.value() == node.home.node
        && std::chrono::floor<std::chrono::milliseconds>(script.age) >= threshold
        && (is_ping || script.group == group_of_command(c));
  };
  const auto running = node.scripts.running(node.now);
  const auto found = std::ranges::find_if(running, is_in_the_way);
  if (found == running.end())
    return std::nullopt;
  const auto error = std::string{"BUSY Redis is busy running a script. You can only call "}
      + (found->label.empty() ? "SCRIPT" : "FUNCTION") + " KILL or SHUTDOWN NOSAVE.";
  if (c.row.name != "exec")
    return c.reject(error);
  c.connection.discard_transaction();
  return c.reject(std::string{commands::transaction_discarded} + error);
}

std::optional<dispatch_result> kill_scripts(const connection_call& c) {
  auto scripts = c.connection.node.scripts.running(c.connection.node.now);
  if (scripts.empty())
    return std::nullopt;
  c.connection.requests.reserve(c);
  return dispatch_result::awaiting(std::make_unique<pending_kill>(std::move(scripts), c.connection));
}

dispatch_result show_function_statistics(const connection_call& c) {
  auto& requests = c.connection.requests;
  if (!requests.is_idle())
    return dispatch_result::postponed();
  if (c.connection.node.scripts.holds_up_any(c.connection.node.now)) {
    requests.reply_to(c, known_function_statistics(c.connection));
    return dispatch_result::done();
  }
  std::string query;
  c.connection.encoder.append_call(query, c.row, c.arguments);
  if (!requests.admit(query.size()))
    return dispatch_result::done();
  requests.submit_part(requests.replies().next_sequence(), root_store, operation::query, query, requests.reads());
  requests.reserve(c);
  return dispatch_result::awaiting(std::make_unique<pending_function_statistics>(c.connection.node.now));
}

} // namespace troupe::resp
