#include "app/node/client_reports.hpp"

#include "app/protocol/integer.hpp"

#include <fmt/compile.h>

#include <algorithm>

namespace troupe::resp {

namespace {

constexpr std::string_view redacted = "(redacted)";
/// A line of MONITOR is cut from here on, as SLOWLOG cuts its entries. Escapes may make it four times as long.
constexpr std::size_t most_monitor_bytes = std::size_t{1} << 20;
constexpr std::size_t most_shown_rules = users::most_rule_bytes / 2;

bool is_secret_setting(std::string_view name) {
  return is_word(name, "requirepass") || is_word(name, "masterauth") || is_word(name, "tls-key-file-pass")
      || is_word(name, "tls-client-key-file-pass");
}

void append_quoted(std::string& out, std::string_view text) {
  constexpr std::string_view escaped = "\\\"\n\r\t\a\b";
  constexpr std::string_view letters = "\\\"nrtab";
  out += '"';
  for (const auto each : text) {
    const auto byte = static_cast<unsigned char>(each);
    if (const auto at = escaped.find(each); at != std::string_view::npos)
      out.append("\\") += letters[at];
    else if (byte >= 0x20 && byte < 0x7f)
      out += each;
    else
      out += fmt::format(FMT_COMPILE("\\x{:02x}"), byte);
  }
  out += '"';
}

} // namespace

std::string describe_client(const node_state& node, const client_state& client) {
  const auto seconds_since = [&node](instant then) {
    return std::to_string(std::chrono::duration_cast<std::chrono::seconds>(node.now - then).count());
  };
  const auto& who = client.who;
  const auto& usage = client.usage;
  std::string flags;
  flags += node.monitors.contains(who.id) ? "O" : "";
  flags += client.subscribed.empty() ? "" : "P";
  flags += usage.queued_commands ? "x" : "";
  flags += usage.is_blocked ? "b" : "";
  flags += client.caching ? "t" : "";
  flags += client.caching && client.caching->is_broken ? "R" : "";
  flags += client.caching && client.caching->mode().is_broadcast ? "B" : "";
  flags += who.origin.is_unix_socket ? "U" : "";
  flags += client.no_evict ? "e" : "";
  flags += client.no_touch ? "T" : "";
  auto text = "id=" + std::to_string(who.id) + " addr=" + who.address + " laddr=" + who.local_address;
  text += " fd=" + std::to_string(who.id) + " name=" + client.name + " age=" + seconds_since(who.since);
  text += " idle=" + seconds_since(client.last_active) + " flags=" + (flags.empty() ? "N" : flags);
  const auto count = [&](channel_kind kind) { return std::to_string(client.subscribed.count(kind)); };
  text += " db=" + std::to_string(client.database) + " sub=" + count(channel_kind::plain);
  text += " psub=" + count(channel_kind::pattern) + " ssub=" + count(channel_kind::sharded) + " multi=";
  text += usage.queued_commands ? std::to_string(*usage.queued_commands) : "-1";
  text += " qbuf=" + std::to_string(usage.input_bytes);
  text += " qbuf-free=0 argv-mem=0 multi-mem=" + std::to_string(usage.queued_bytes);
  text += " obl=" + std::to_string(usage.unsent_bytes) + " oll=" + std::to_string(usage.open_replies);
  text += " omem=" + std::to_string(usage.unsent_bytes + usage.held_bytes) + " tot-mem=";
  text += std::to_string(usage.input_bytes + usage.remembered_bytes + usage.unsent_bytes + usage.held_bytes);
  text += " events=r cmd=";
  text += client.last_command != nullptr ? client.last_command->listed_name() : "NULL";
  text += " user=" + client.as.user + " redir=" + std::to_string(client.redirect());
  text += client.resp3 ? " resp=3" : " resp=2";
  return text + " lib-name=" + client.library_name + " lib-ver=" + client.library_version;
}

std::string monitor_line(const node_state& node, const client_state& client, command_words arguments) {
  const auto& address = client.who.address;
  return monitor_line(node, client.database,
                      client.who.origin.is_unix_socket ? "unix:" + address.substr(0, address.rfind(':')) : address,
                      arguments);
}

std::string monitor_line(const node_state& node, unsigned database, const std::string& source,
                         command_words arguments) {
  const auto now = node.unix_microseconds;
  const auto fraction = std::to_string(1'000'000 + now % 1'000'000).substr(1);
  auto line =
      "+" + std::to_string(now / 1'000'000) + "." + fraction + " [" + std::to_string(database) + " " + source + "]";
  const auto shown = without_secrets(node.table, arguments);
  std::size_t count = 0;
  for (; count < shown.size() && line.size() < most_monitor_bytes; ++count) {
    const auto part = shown[count].substr(0, most_monitor_bytes - line.size());
    const auto left = shown[count].size() - part.size();
    line += ' ';
    append_quoted(line, left == 0 ? part : std::string{part} + "... (" + std::to_string(left) + " more bytes)");
  }
  if (count < shown.size())
    line += " \"... (" + std::to_string(shown.size() - count) + " more arguments)\"";
  return line + "\r\n";
}

void log_denial(node_state& node, const client_state& client, const denial& denied, std::string_view user,
                std::string_view context) {
  if (context.empty())
    context = client.usage.queued_commands ? "multi" : "toplevel";
  log_denial(node, {denied.reason, context, denied.object, std::string{user}, describe_client(node, client), node.now});
}

void log_denial(node_state& node, denial_log::entry denied) {
  const auto most = strict_integer(node.settings.value_of("acllog-max-len")).value_or(0);
  denied.updated = node.unix_time();
  node.denials.add(std::move(denied), static_cast<std::size_t>(most));
}

client_action::audit audit_of(const node_state& node, const client_state& client, command_words arguments,
                              bool is_allowed) {
  constexpr auto most_bytes = 4 * users::most_rule_bytes; // No ACL SETUSER that is accepted is cut off.
  const auto shown = without_secrets(node.table, arguments);
  std::string text;
  for (std::size_t i = 0; i < shown.size() && text.size() < most_bytes; ++i)
    text.append(i == 0 ? "" : " ").append(shown[i].substr(0, most_bytes - text.size()));
  return {client.as.user, std::string{shown.size() > 1 ? shown[1].substr(0, 32) : ""}, std::move(text), is_allowed};
}

std::vector<std::string_view> without_secrets(const commands::command_table& table, command_words arguments) {
  auto shown = std::vector<std::string_view>{arguments.begin(), arguments.end()};
  const auto hide = [&shown](std::size_t from, std::size_t count) {
    for (auto i = from; i < std::min(from + count, shown.size()); ++i)
      shown[i] = redacted;
  };
  if (is_word(arguments.front(), "auth"))
    hide(1, arguments.size());
  if (arguments.size() > 2 && is_word(arguments[0], "troupe") && is_word(arguments[1], "join"))
    hide(2, arguments.size());
  // A password without its > is a mistake, and still a password. So only what is plainly none is shown.
  if (arguments.size() > 3 && is_word(arguments[0], "acl") && is_word(arguments[1], "setuser"))
    for (std::size_t i = 3; i < arguments.size(); ++i)
      if (const std::string rule{arguments[i]}; rule.starts_with('#') || rule.starts_with('!') || i >= most_shown_rules
          || !users::check_rules({&rule, 1}, command_rule_check(table)).empty())
        hide(i, 1);
  // A forgotten name, or wrong quotes in a shell, put the password where a name belongs.
  if (arguments.size() > 2 && (is_word(arguments[0], "acl") || is_word(arguments[0], "config"))
      && arguments[2].find_first_of(" <>=") != std::string_view::npos)
    hide(2, 1);
  if (arguments.size() > 4 && is_word(arguments[0], "acl") && is_word(arguments[1], "dryrun"))
    hide(4, arguments.size());
  for (std::size_t i = 1; i < arguments.size(); ++i)
    if (is_word(arguments.front(), "hello") && is_word(arguments[i], "auth"))
      hide(i + 1, 2);
    else if (is_word(arguments.front(), "config") && is_secret_setting(arguments[i]))
      hide(i + 1, 1);
  return shown;
}

} // namespace troupe::resp
