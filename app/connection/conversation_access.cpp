// Whether a client may say a command, and how its node learns and changes the cluster's users.
#include "app/connection/conversation.hpp"
#include "app/protocol/integer.hpp"

#include <utility>

namespace troupe::resp {

namespace {

using words = std::span<const std::string_view>;

struct credentials {
  std::string_view user;
  std::string_view password;
};

/// What AUTH or HELLO logs in with, if anything.
std::optional<credentials> credentials_in(const command_description& command, words arguments) {
  if (command.what == verb::auth && arguments.size() <= 3)
    return credentials{arguments.size() == 3 ? arguments[1] : users::default_user, arguments.back()};
  for (std::size_t i = 2; command.what == verb::hello && i + 2 < arguments.size(); i += 2)
    if (is_word(arguments[i], "auth"))
      return credentials{arguments[i + 1], arguments[i + 2]};
  return std::nullopt;
}

bool shows_users(const command_description& command, words arguments) {
  return command.what == verb::acl
      && (is_word(arguments[1], "list") || is_word(arguments[1], "users") || is_word(arguments[1], "getuser")
          || is_word(arguments[1], "dryrun"));
}

/// What a client needs to connect, and an operator to see why there is no leader. It shows no key, and changes nothing.
bool is_harmless(const command_description& command, std::size_t number) {
  for (const auto each : {verb::ping, verb::echo, verb::select, verb::command, verb::info, verb::time, verb::role})
    if (command.what == each)
      return true;
  const auto name = name_of_number(number);
  for (const auto* each : {"troupe|status", "troupe|reads", "acl|whoami", "config|get", "client|id", "client|info",
                           "client|list", "client|getname", "client|setname", "client|setinfo"})
    if (name == each)
      return true;
  return name.ends_with("|help");
}

} // namespace

void conversation::log_in_by_default() {
  session_.as =
      records_->access.log_in(users::default_user, std::nullopt, session_.who.origin, requirepass()).value_or(login{});
}

void conversation::note_certificate() {
  session_.who.origin.has_certificate = true;
  log_in_by_default();
}

void conversation::follow_users(output& out) {
  using change = access_control::change;
  const auto what = records_->access.follow(session_.as, session_.who.origin, requirepass());
  if (what != change::none && !transaction_.queued().empty())
    transaction_.spoil(); // What it has queued was judged by other rules.
  if (what == change::deleted && !ending_)
    end("its user was deleted", {}, out);
}

/// Whether the node must ask the leader for the users before it judges this command.
bool conversation::needs_users(const command_description& command, words arguments) {
  auto& access = records_->access;
  if (command.needs_no_password()) {
    const auto given = credentials_in(command, arguments);
    if (!given)
      return false;
    // The user, or its password, may have been made a moment ago through another node.
    const auto who = access.find(given->user, requirepass());
    return !who || (who->needs_no_password && given->user == users::default_user)
        || !access.log_in(given->user, given->password, session_.who.origin, requirepass());
  }
  // Behind a refused MULTI, commands would be carried out one by one.
  if (!session_.as.may || command.what == verb::multi || command.what == verb::discard)
    return false;
  if (access.knows_users())
    return shows_users(command, arguments);
  const bool gave_requirepass = !session_.as.provisional.value_or("").empty();
  return !is_harmless(command, taking_.number) || (!gave_requirepass && access.table().version() > 0);
}

/// The command stays in the parser, and is judged again when the answer has come.
void conversation::ask_for_users() {
  const auto query = users::users_query(records_->access.table().version());
  batcher_->begin(operation::query, query.size()) += query;
  batcher_->end(operation::query, session_.who.id, first_sequence_);
  slots_.emplace_back().what = awaits::users;
  awaits_users_ = true;
}

/// The leader's answer, or why there is none. A leader of a release without users answers with an error: there are
/// none.
void conversation::hear_users(std::string_view answer, std::optional<refusal> refused) {
  if (!refused)
    records_->access.hear(users::read_answer(answer).table, true);
  users_refused_ = refused;
  has_asked_for_users_ = true;
  awaits_users_ = false;
  hold(slots_.front(), {});
}

conversation::verdict conversation::judge(const command_description& command, words arguments, output& out) {
  const auto& access = records_->access;
  const auto refuse_with = [&](std::string_view error) {
    if (command.what == verb::exec)
      transaction_.close();
    reject((command.what == verb::exec ? "EXECABORT Transaction discarded because of: " : "") + std::string{error},
           out);
    return verdict::refused;
  };
  if (command.what == verb::troupe && name_of_number(taking_.number) == "troupe|join")
    return verdict::allowed; // The ticket is its permission.
  if ((!command.is_operation() || !access.knows_users()) && needs_users(command, arguments)) {
    if (!has_asked_for_users_) {
      if (slots_.empty())
        ask_for_users();
      return verdict::waits;
    }
    if (!access.knows_users() && command.needs_no_password())
      return refuse_with("LOADING this node has not heard the cluster's users from a leader yet; until then it admits "
                         "only the user default, with the node's own requirepass");
    if (!access.knows_users())
      return refuse_with(text_of(
          users_refused_ == refusal::busy || users_refused_ == refusal::stopped ? *users_refused_ : refusal::no_leader,
          false));
  }
  if (command.needs_no_password())
    return verdict::allowed;
  if (!session_.as.may)
    return refuse_with(access.is_protected_from(*access.find(users::default_user, requirepass()), session_.who.origin)
                           ? protected_mode_error
                           : "NOAUTH Authentication required.");
  auto denied = session_.as.may->check(taking_.number, arguments);
  const bool administers = !command.is_operation() && is_administration(taking_.number);
  if (!denied && administers && session_.as.user == users::default_user && !session_.who.origin.is_loopback) {
    const auto name = name_of_number(taking_.number);
    denied = denial{"command", name,
                    "NOPERM the user default may run '" + name
                        + "' from loopback only; log in as another user who has +@admin, or connect to 127.0.0.1 on "
                          "the node's machine (its --client must be 0.0.0.0)"};
  }
  if (!denied)
    return verdict::allowed;
  note_denial(*denied, session_.as.user);
  if (administers)
    around_->audit(session_, without_secrets(arguments), false);
  return refuse_with(denied->error);
}

void conversation::note_denial(const denial& what, std::string_view user) {
  auto client = description();
  client.pop_back();
  const auto most = strict_integer(records_->settings.value_of("acllog-max-len")).value_or(0);
  records_->denials.add({what.reason, transaction_.is_open() ? "multi" : "toplevel", what.object, std::string{user},
                         std::move(client), records_->present},
                        static_cast<std::size_t>(most));
}

void conversation::note_failed_login(const command_description& command, words arguments) {
  if (const auto given = credentials_in(command, arguments)) {
    note_denial({"auth", "AUTH", {}}, given->user);
    around_->log_failed_login(session_);
  }
}

/// A backup is one use, however many pieces it has.
void conversation::note_administration(const command_description& command, words arguments) {
  const auto* its =
      command.has_subcommands && arguments.size() > 1 ? find_subcommand(command.name, arguments[1]) : nullptr;
  if (is_administration(number_of(command, its)) && (!is_backup(command, arguments) || is_word(arguments[2], "begin")))
    around_->audit(session_, without_secrets(arguments), true);
}

bool conversation::changes_users(const command_description& command, words arguments) {
  return command.what == verb::acl && (is_word(arguments[1], "setuser") || is_word(arguments[1], "deluser"));
}

/// The answer brings the new users along, so they count at this node before the client hears OK.
bool conversation::take_user_change(words arguments, output& out) {
  if (!slots_.empty())
    return false;
  const bool sets = is_word(arguments[1], "setuser");
  const auto given = arguments.subspan(3, sets ? std::min(arguments.size() - 3, users::most_rule_bytes + 1) : 0);
  const auto rules = users::with_hashed_passwords(given);
  const auto wrong = around_->knows_all_commands()
      ? users::check_rules(rules, check_command_rule)
      : "ERR users cannot be changed yet: not every node of the cluster runs a release that knows them";
  if (!wrong.empty()) {
    say_error(wrong, out);
    return true;
  }
  const auto entry =
      sets ? users::set_user_entry(arguments[2], rules) : users::delete_users_entry(arguments.subspan(2));
  const auto shown = without_secrets(arguments);
  taking_ = {taking_.number, shown, {}}; // For SLOWLOG.
  const bool is_taken =
      ask_plainly({false, true, 0, entry.size()}, out, [&](std::string& content) { content += entry; });
  taking_.arguments = arguments;
  awaits_users_ = !slots_.empty();
  return is_taken;
}

} // namespace troupe::resp
