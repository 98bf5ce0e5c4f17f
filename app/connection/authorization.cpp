#include "app/connection/authorization.hpp"

#include "app/commands/limit_errors.hpp"
#include "app/kv/cluster_settings.hpp"
#include "app/node/client_reports.hpp"

#include <utility>

namespace troupe::resp {

namespace {

constexpr std::string_view users_unknown =
    "LOADING this node has not heard the cluster's users from a leader yet; until then it admits "
    "only the user default, with the node's own requirepass";

constexpr std::string_view users_late = "BUSY the cluster's users were not confirmed in time, as behind a backlog; "
                                        "nothing was done, try again later";

constexpr std::string_view debug_disabled =
    "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", you can run it from a "
    "local "
    "connection, otherwise you need to set this option in the configuration file, and then restart the server.";

/// Asks the leader for the cluster's users.
class user_lookup final : public pending_command {
public:
  explicit user_lookup(connection_state& connection) : asked_at_{connection.node.now} {
    const auto query = users::users_query(connection.node.access.table().version());
    connection.requests.submit_preparation(operation::query, query.size(), [&](std::string& out) { out += query; });
  }

  output step(const event& what, connection_state& connection) override {
    const auto* answer = std::get_if<answered>(&what);
    if (answer == nullptr)
      return {};
    if (!answer->refused) {
      connection.node.access.update(users::read_answer(answer->reply, connection.node.access.table()).table, true);
      connection.node.access.renew(asked_at_, connection.node.now);
    }
    connection.prepared.has_asked_for_users = true;
    connection.prepared.users_refused = answer->refused;
    return {.is_done = true};
  }

private:
  instant asked_at_;
};

/// Waits until the node meets a condition, but not beyond `until`.
class node_wait final : public pending_command {
public:
  using condition = bool (*)(const node_state&);

  node_wait(condition is_met, duration between_looks, instant now, instant until)
      : is_met_{is_met}, between_looks_{between_looks}, looks_at_{now + between_looks}, until_{until} {}

  output step(const event& /*what*/, connection_state& connection) override {
    looks_at_ = connection.node.now + between_looks_;
    return {.is_done = is_met_(connection.node) || connection.node.now >= until_};
  }

  [[nodiscard]] std::optional<instant> wakes_at() const override { return looks_at_; }

private:
  condition is_met_;
  duration between_looks_;
  instant looks_at_;
  instant until_;
};

struct login_words {
  std::string_view user;
  std::string_view password;
};

/// Returns what AUTH or HELLO logs in with, if anything.
std::optional<login_words> login_in(const connection_call& c) {
  if (c.row.name == "auth" && c.size() <= 3)
    return login_words{c.size() == 3 ? c[1] : users::default_user, c.arguments.back()};
  for (std::size_t i = 2; c.row.name == "hello" && i + 2 < c.size(); i += 2)
    if (c.is(i, "auth"))
      return login_words{c[i + 1], c[i + 2]};
  return std::nullopt;
}

/// Returns whether the command could do harm under users that have changed unnoticed.
/// FUNCTION STATS must not wait for the users behind the function that it shows.
bool wants_renewal(const connection_call& c) {
  return !c.connection.node.access.is_confirmed() && !c.row.has(harmless) && c.row.name != "multi"
      && c.row.name != "discard" && c.row.name != "function|stats";
}

/// Returns whether a command is refused unless a leader confirms the users again. A cluster that has never had users
/// insists only for what needs a leader anyway, so that stale reads, administration and shards go on without one.
bool needs_renewal(const connection_call& c) {
  const auto& client = c.connection.client;
  if (!wants_renewal(c) || (c.connection.node.shards && !c.connection.node.access.have_users_changed()))
    return false;
  if (c.connection.node.access.have_users_changed() || c.row.name == "exec")
    return true;
  return c.row.runs_in_store() && (c.row.is_write() || client.reads.what != read_policy::kind::stale);
}

/// Returns whether the node must ask the leader for the users before it decides on this command.
bool needs_users(const connection_call& c) {
  auto& node = c.connection.node;
  const auto& client = c.connection.client;
  if (c.row.has(no_auth)) {
    const auto given = login_in(c);
    if (!given)
      return false;
    // The user, or its password, may have been made a moment ago through another node.
    const auto user = node.access.find(given->user, node.requirepass());
    // Behind a long script the question would wait, and the login may be for SCRIPT KILL. It is provisional then.
    const bool may_ask = !node.access.knows_users() || !node.scripts.holds_up(no_group, node.now);
    return !user || (may_ask && node.access.knows_users() && needs_renewal(c))
        || (may_ask && user->needs_no_password && given->user == users::default_user)
        || !node.access.log_in(given->user, given->password, client.who.origin, node.requirepass());
  }
  if (node.access.knows_users())
    return (c.row.has(shows_users) || needs_renewal(c)) && client.as.may;
  // Behind a refused MULTI, commands would run one by one.
  if (!client.as.may || c.row.name == "multi" || c.row.name == "discard")
    return false;
  const bool gave_requirepass = !client.as.provisional.value_or("").empty();
  return !c.row.has(harmless) || (!gave_requirepass && node.access.table().version() > 0);
}

dispatch_result deny(const connection_call& c, std::string_view error) {
  if (c.row.name != "exec")
    return c.reject(error);
  c.connection.discard_transaction();
  return c.reject(std::string{commands::transaction_discarded} + std::string{error});
}

/// Returns nothing once the node knows the users as well as it can.
std::optional<dispatch_result> await_users(const connection_call& c) {
  auto& connection = c.connection;
  if (!connection.prepared.has_asked_for_users)
    return connection.requests.is_idle() ? dispatch_result::preparing(std::make_unique<user_lookup>(connection))
                                         : dispatch_result::postponed();
  // Without a leader, a login is provisional. It still lets an operator see the node's status.
  if (connection.node.access.knows_users()
      && (!connection.prepared.users_refused || c.row.has(no_auth) || !needs_renewal(c)))
    return std::nullopt;
  if (c.row.has(no_auth))
    return deny(c, users_unknown);
  c.note_refusal();
  const auto why = connection.prepared.users_refused.value_or(refusal::no_leader);
  if (why == refusal::not_ready && connection.node.sentinel.has_master())
    return deny(c, users_late);
  return deny(
      c,
      refusal_text(why == refusal::busy || why == refusal::stopped ? why : refusal::no_leader, false, connection.node));
}

/// Returns nothing if the command may run although the node's `join_check` holds it back.
std::optional<dispatch_result> await_join(const connection_call& c) {
  const auto& node = c.connection.node;
  if (node.joining.result() == join_check::verdict::refuses)
    return deny(c, "DENIED " + std::string{open_member_refusal});
  if ((c.row.has(harmless) && !c.row.has(pubsub)) || c.row.name == "multi" || c.row.name == "discard")
    return std::nullopt;
  if (!std::exchange(c.connection.prepared.has_awaited_join, true))
    return dispatch_result::preparing(std::make_unique<node_wait>(
        [](const node_state& of) { return of.joining.result() != join_check::verdict::undecided; },
        std::chrono::milliseconds{20}, node.now, node.now + node.client_deadline));
  c.note_refusal();
  return deny(c,
              "CLUSTERDOWN this new member does not know yet whether the others ask for a login; nothing was done, "
              "try again in a moment");
}

std::string_view login_error(const node_state& node, const client_state& client) {
  const auto user = node.access.find(users::default_user, node.requirepass());
  return user && node.access.is_protected_from(*user, client.who.origin) ? protected_mode_error
                                                                         : "NOAUTH Authentication required.";
}

denial loopback_denial(const commands::command& row) {
  const std::string name{row.listed_name()};
  return {"command", name,
          "NOPERM the user default may run '" + name
              + "' from loopback only; log in as another user who has +@admin, or connect to 127.0.0.1 on "
                "the node's machine (its --client must be 0.0.0.0)"};
}

dispatch_result log_and_deny(const connection_call& c, const denial& denied) {
  auto& connection = c.connection;
  connection.publish_usage();
  log_denial(connection.node, connection.client, denied, connection.client.as.user);
  if (c.row.has(audited))
    connection.actions.emplace_back(audit_of(connection.node, connection.client, c.arguments, false));
  return deny(c, denied.error_for(connection.client.as.user, connection.node.coming_level()));
}

/// Programs turn keyspace events on when they start, from whatever host they run on.
bool sets_only_keyspace_events(const connection_call& c) {
  return c.row.name == "config|set" && c.size() == 4 && c.is(2, kv::cluster_settings::events_name);
}

/// Administration has rules beyond the user's permissions.
std::optional<dispatch_result> authorize_administration(const connection_call& c) {
  auto& connection = c.connection;
  const bool is_loopback = connection.client.who.origin.is_loopback;
  if (connection.client.as.user == users::default_user && !is_loopback && !sets_only_keyspace_events(c))
    return log_and_deny(c, loopback_denial(c.row));
  const auto allowed = connection.node.settings.value_of("enable-debug-command");
  if (!c.row.has(debugging) || allowed == "yes" || (allowed == "local" && is_loopback))
    return std::nullopt;
  connection.actions.emplace_back(audit_of(connection.node, connection.client, c.arguments, false));
  return c.reject(debug_disabled);
}

} // namespace

void log_in_by_default(connection_state& connection) {
  auto& node = connection.node;
  auto& client = connection.client;
  client.as =
      node.access.log_in(users::default_user, std::nullopt, client.who.origin, node.requirepass()).value_or(login{});
}

std::optional<dispatch_result> authorize(const connection_call& c) {
  auto& node = c.connection.node;
  const auto& client = c.connection.client;
  if ((!node.access.is_confirmed() || c.row.has(no_auth | shows_users)) && needs_users(c))
    if (auto result = await_users(c))
      return result;
  if (c.row.has(no_auth))
    return std::nullopt;
  if (!client.as.may)
    return deny(c, login_error(node, client));
  if (node.is_held_by_join()) [[unlikely]]
    if (auto result = await_join(c))
      return result;
  if (wants_renewal(c) && !c.connection.prepared.has_asked_for_users) [[unlikely]]
    if (const auto until = node.access.end_of_grace(node.now); node.now < until)
      return dispatch_result::preparing(
          std::make_unique<node_wait>([](const node_state& of) { return of.access.is_confirmed(); },
                                      std::chrono::milliseconds{2}, node.now, until));
  if (const auto denied = client.as.may->check(c.row, c.arguments))
    return log_and_deny(c, *denied);
  if (c.row.has(audited))
    return authorize_administration(c);
  return std::nullopt;
}

void audit(connection_state& connection, const client_request& request) {
  // A backup is one use, however many pieces it has. So is an import.
  const auto is = [&words = request.arguments](std::size_t at, std::string_view word) {
    return at < words.size() && is_word(words[at], word);
  };
  const bool is_step = is(2, "shard") ? is(4, "apply") || is(4, "state") : is(2, "apply") || is(3, "apply");
  const bool is_piece =
      request.row.name == "troupe|backup" ? !is(2, "begin") : request.row.name == "troupe|import" && is_step;
  if (!is_piece)
    connection.actions.emplace_back(audit_of(connection.node, connection.client, request.arguments, true));
}

} // namespace troupe::resp
