#include "app/node/command_watch.hpp"

#include "app/protocol/parser.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

namespace {

/// Beyond it a command's arguments are not kept: SLOWLOG shows its name alone.
constexpr std::size_t most_text_bytes = std::size_t{64} << 10;

/// What a client keeps for the next ones.
constexpr std::size_t kept_text_bytes = std::size_t{16} << 10;

/// A longer command is cut before it is kept.
constexpr std::size_t whole_bytes = std::size_t{4} << 10;

void append_array(std::string& out, const std::vector<std::string>& arguments) {
  out += '*' + std::to_string(arguments.size()) + "\r\n";
  for (const auto& one : arguments)
    out += '$' + std::to_string(one.size()) + "\r\n" + one + "\r\n";
}

constexpr std::string_view redacted = "(redacted)";
constexpr std::size_t most_shown_rules = users::most_rule_bytes / 2;

bool is_secret_setting(std::string_view name) {
  return is_word(name, "requirepass") || is_word(name, "masterauth") || is_word(name, "tls-key-file-pass")
      || is_word(name, "tls-client-key-file-pass");
}

} // namespace

command_watch::mark command_watch::take(const taken_command& one, const mark* oldest) {
  auto made = mark{records_->present, 0, 0, static_cast<std::uint16_t>(one.number), false};
  const auto& settings = records_->settings.now();
  if (settings.slower_than < 0 || settings.slow_log_entries == 0)
    return made;
  if (texts_.size() >= most_text_bytes && oldest != nullptr)
    if (const auto answered = oldest->text_at - texts_begin_; answered <= texts_.size()) {
      texts_.erase(0, answered);
      texts_begin_ = oldest->text_at;
    }
  const auto before = texts_.size();
  made.text_at = texts_begin_ + static_cast<std::uint32_t>(before);
  if (before >= most_text_bytes)
    return made;
  made.is_cut = one.text.empty() || one.text.size() > whole_bytes;
  if (made.is_cut)
    append_array(texts_, shown_arguments(one.arguments));
  else
    texts_ += one.text;
  made.text_bytes = static_cast<std::uint32_t>(texts_.size() - before);
  return made;
}

/// The arguments of such a command, as SLOWLOG shows them.
std::vector<std::string> command_watch::shown(const mark& of) const {
  const auto limits = client_limits{};
  auto reader = parser{limits};
  reader.feed(
      std::string_view{texts_}.substr(std::min<std::size_t>(of.text_at - texts_begin_, texts_.size()), of.text_bytes));
  if (reader.next() != parser::outcome::command)
    return {name_of_number(of.command)};
  const auto arguments = reader.arguments();
  return of.is_cut ? std::vector<std::string>{arguments.begin(), arguments.end()} : shown_arguments(arguments);
}

void command_watch::answered(const mark& of, std::string_view reply, const session& client,
                             const surroundings& around) {
  const auto microseconds =
      std::chrono::duration_cast<std::chrono::microseconds>(records_->present - of.taken_at).count();
  const auto& settings = records_->settings.now();
  const auto has_failed = reply.starts_with('-');
  if (has_failed)
    records_->statistics.error(reply);
  records_->statistics.answered(of.command, static_cast<std::uint64_t>(microseconds), has_failed,
                                settings.tracks_latency);
  const auto is_slow = settings.slower_than >= 0 && microseconds >= settings.slower_than;
  const auto is_late = settings.latency_threshold > 0 && microseconds >= 1000 * settings.latency_threshold;
  if (!is_slow && !is_late)
    return;
  if (is_slow)
    note_slow(shown(of), microseconds, client, around);
  if (is_late)
    records_->latency.add(is_fast(of.command) ? "fast-command" : "command",
                          {around.unix_time() / 1000, static_cast<std::uint64_t>(microseconds / 1000)});
}

void command_watch::all_answered() {
  if (texts_.capacity() > kept_text_bytes)
    std::string{}.swap(texts_); // Assigning an empty string would keep the room.
  texts_.clear();
  texts_begin_ = 0;
}

void command_watch::answered_at_once(const taken_command& one, std::string_view reply, const session& client,
                                     const surroundings& around) {
  const auto& settings = records_->settings.now();
  const auto has_failed = reply.starts_with('-');
  if (has_failed)
    records_->statistics.error(reply);
  records_->statistics.answered(one.number, 0, has_failed, settings.tracks_latency);
  if (settings.slower_than != 0 || settings.slow_log_entries == 0)
    return;
  note_slow(shown_arguments(without_secrets(one.arguments)), 0, client, around);
}

void command_watch::note_slow(std::vector<std::string> arguments, std::int64_t microseconds, const session& client,
                              const surroundings& around) {
  records_->slow.add(
      {0, around.unix_time() / 1000, microseconds, std::move(arguments), client.who.address, client.name},
      records_->settings.now().slow_log_entries);
}

std::vector<std::string_view> without_secrets(std::span<const std::string_view> arguments) {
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
          || !users::check_rules({&rule, 1}, check_command_rule).empty())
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
