#include "app/users/user.hpp"

#include "app/kv/databases.hpp"
#include "app/users/newer_rules.hpp"
#include "app/users/passwords.hpp"

#include <algorithm>

namespace troupe::users {

namespace {

using fault = std::string_view; ///< Empty: there is none.

constexpr fault bad_syntax = "Syntax error";
constexpr fault no_such_password = "The password you are trying to remove from the user does not exist";

/// The commands and categories of Redis 8.8 and Valkey 9.1 that Troupe lacks, each between blanks.
/// A name with a dot at its end stands for all commands of a module that comes with them.
constexpr std::string_view newer_names =
    " arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop"
    " arring arscan arseek arset client|capa client|import-source clusterscan commandlog digest hotkeys increx"
    " script|show trimslots vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim"
    " xackdel xcfgset xdelex xidmprecord xnack"
    " @array @bloom @cms @cuckoo @json @search @tdigest @timeseries @topk"
    " _ft. bf. cf. cms. ft. json. search. tdigest. timeseries. topk. ts. ";

bool is_newer_name(std::string_view name) {
  const auto is_listed = [](std::string_view part) {
    return newer_names.find(' ' + std::string{part} + ' ') != std::string_view::npos;
  };
  return is_listed(name) || is_listed(name.substr(0, name.find('|'))) || is_listed(name.substr(0, name.find('.') + 1));
}

std::string lowered(std::string text) {
  for (auto& each : text)
    each = each >= 'A' && each <= 'Z' ? static_cast<char>(each + ('a' - 'A')) : each;
  return text;
}

void append(std::vector<std::string>& to, const std::vector<std::string>& more) {
  to.insert(to.end(), more.begin(), more.end());
}

void add_once(std::vector<std::string>& to, const std::string& one) {
  if (std::find(to.begin(), to.end(), one) == to.end())
    to.push_back(one);
}

bool is_all_keys(const key_pattern& one) {
  return one.pattern == "*" && one.reads && one.writes;
}

fault add_keys(selector& to, const std::string& rule) {
  const auto tilde = rule.find('~');
  const auto how = tilde == 0 ? "rw" : lowered(rule.substr(1, tilde - 1));
  if (tilde == std::string::npos || how.empty() || how.find_first_not_of("rw") != std::string::npos)
    return bad_syntax;
  key_pattern added{rule.substr(tilde + 1), how.find('r') != std::string::npos, how.find('w') != std::string::npos};
  if (!is_all_keys(added) && !to.keys.empty() && is_all_keys(to.keys.front()))
    return "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. "
           "Try 'resetkeys' to start with an empty list of patterns";
  const auto same =
      std::find_if(to.keys.begin(), to.keys.end(), [&](const auto& each) { return each.pattern == added.pattern; });
  if (same == to.keys.end())
    to.keys.push_back(added);
  else
    added = *same = {added.pattern, added.reads || same->reads, added.writes || same->writes};
  if (is_all_keys(added))
    to.keys = {added};
  return {};
}

fault add_channels(selector& to, const std::string& pattern) {
  if (pattern == "*")
    to.channels.clear();
  if (!to.channels.empty() && to.channels.front() == "*")
    return "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any "
           "effect. Try 'resetchannels' to start with an empty list of channels";
  add_once(to.channels, pattern);
  return {};
}

/// Drops the rules that this one overrides by name, so that the list does not grow with each change.
fault add_commands(selector& to, const std::string& rule, const command_check& check) {
  if (const auto wrong = check ? check(rule) : fault{}; !wrong.empty())
    return wrong;
  const auto name = std::string_view{rule}.substr(1);
  std::erase_if(to.commands, [&](std::string_view each) {
    each.remove_prefix(1);
    return name == "@all" || each == name || each.substr(0, each.find('|')) == name;
  });
  to.commands.push_back(rule);
  return {};
}

/// Valkey 9.1 has such rules. No entry has them: see `without_idle_rules`.
bool is_database_rule(std::string_view word) {
  return word == "alldbs" || word == "resetdbs" || word.starts_with("db=");
}

fault check_databases(const std::string& word) {
  const auto listed = ',' + word.substr(3) + ',';
  if (word.starts_with("db=") && listed.find_first_not_of("0123456789,") != std::string::npos)
    return bad_syntax;
  for (unsigned number = 0; word != "alldbs" && number < kv::databases::count; ++number)
    if (listed.find(',' + std::to_string(number) + ',') == std::string::npos)
      return "Troupe cannot limit a user to some databases; write alldbs, and limit it by key patterns";
  return {};
}

fault apply_to_selector(selector& to, const std::string& rule, const command_check& check) {
  const auto word = lowered(rule);
  if (has_blank(rule))
    return bad_syntax;
  if (word == "allkeys" || word.starts_with('~') || word.starts_with('%'))
    return add_keys(to, word == "allkeys" ? "~*" : rule);
  if (word == "allchannels" || word.starts_with('&'))
    return add_channels(to, word == "allchannels" ? "*" : rule.substr(1));
  if (word == "allcommands" || word == "nocommands")
    return add_commands(to, word == "allcommands" ? "+@all" : "-@all", check);
  if (word.starts_with('+') || word.starts_with('-'))
    return add_commands(to, word, check);
  if (check && is_database_rule(word))
    return check_databases(word);
  if (word == "resetkeys")
    to.keys.clear();
  else if (word == "resetchannels")
    to.channels.clear();
  else if (!word.empty())
    return bad_syntax;
  return {};
}

/// Returns the rules between a selector's parentheses.
std::vector<std::string> rules_within(const std::string& selector) {
  std::vector<std::string> all;
  for (std::size_t at = 1; at + 1 < selector.size(); at += all.back().size() + 1)
    all.push_back(selector.substr(at, std::min(selector.find(' ', at), selector.size() - 1) - at));
  return all;
}

/// Returns rule `i`. If that opens a selector, adds those up to its end, and moves `i` there.
std::string whole_rule(std::span<const std::string> rules, std::size_t& i) {
  auto rule = rules[i];
  while (rule.starts_with('(') && !rule.ends_with(')') && ++i < rules.size())
    rule += " " + rules[i];
  return rule;
}

fault add_selector(user& to, const std::string& rule, const command_check& check) {
  auto& added = to.selectors.emplace_back();
  for (const auto& each : rules_within(rule))
    if (const auto wrong = apply_to_selector(added, each, check); !wrong.empty())
      return wrong;
  return {};
}

fault change_passwords(user& of, const std::string& rule) {
  const auto hash = rule.substr(1);
  if (hash.size() != 64 || hash.find_first_not_of("0123456789abcdef") != std::string::npos)
    return "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters";
  if (rule.starts_with('!'))
    return std::erase(of.password_hashes, hash) > 0 ? fault{} : no_such_password;
  add_once(of.password_hashes, hash);
  of.needs_no_password = false;
  return {};
}

fault apply_to_user(user& to, const std::string& rule, const command_check& check) {
  const auto word = lowered(rule);
  if (word == "on" || word == "off") {
    to.is_on = word == "on";
  } else if (word == "nopass" || word == "resetpass") {
    to.needs_no_password = word == "nopass";
    to.password_hashes.clear();
  } else if (word == "sanitize-payload" || word == "skip-sanitize-payload") {
    to.payload_rule = word;
  } else if (word == "reset") {
    to = {};
    to.payload_rule = "sanitize-payload";
  } else if (word == "clearselectors") {
    to.selectors.resize(1);
  } else if (word.starts_with('#') || word.starts_with('!')) {
    return change_passwords(to, rule);
  } else if (word.starts_with('(')) {
    return add_selector(to, rule, check);
  } else {
    return apply_to_selector(to.selectors.front(), rule, check);
  }
  return {};
}

/// With a `check`, `to` stands for any user: it may lack a password that is removed.
std::string apply_all(user& to, std::span<const std::string> rules, const command_check& check) {
  std::size_t bytes = 0;
  for (const auto& each : rules)
    bytes += each.size() + 1;
  if (bytes > most_rule_bytes)
    return "ERR the rules take more than 16 KiB; use patterns and categories";
  for (std::size_t i = 0; i < rules.size(); ++i) {
    const auto& first = rules[i];
    const auto rule = whole_rule(rules, i);
    if (i == rules.size())
      return "ERR Unmatched parenthesis in acl selector starting at '" + first + "'.";
    if (const auto wrong = apply_to_user(to, rule, check); !wrong.empty() && !(check && wrong == no_such_password))
      return "ERR Error in ACL SETUSER modifier '" + rule + "': " + std::string{wrong};
  }
  return {};
}

std::vector<std::string> rules_of(const selector& one) {
  auto all = one.key_rules();
  if (one.channels.empty() || one.channels.front() != "*")
    all.emplace_back("resetchannels");
  append(all, one.channel_rules());
  append(all, one.commands);
  return all;
}

} // namespace

std::vector<std::string> selector::key_rules() const {
  std::vector<std::string> all;
  all.reserve(keys.size());
  for (const auto& each : keys)
    all.push_back((!each.writes ? "%R~" : !each.reads ? "%W~" : "~") + each.pattern);
  return all;
}

std::vector<std::string> selector::channel_rules() const {
  auto all = channels;
  for (auto& each : all)
    each.insert(0, 1, '&');
  return all;
}

std::string user::apply(std::span<const std::string> rules) {
  return apply_all(*this, rules, nullptr);
}

bool user::has_password(const std::string& hash) const {
  return std::ranges::any_of(password_hashes, [&](const std::string& each) { return is_same_hash(each, hash); });
}

std::vector<std::string> user::flags() const {
  std::vector<std::string> all{is_on ? "on" : "off"};
  if (needs_no_password)
    all.emplace_back("nopass");
  if (!payload_rule.empty())
    all.push_back(payload_rule);
  return all;
}

std::vector<std::string> user::rules() const {
  auto all = flags();
  for (const auto& each : password_hashes)
    all.push_back("#" + each);
  append(all, rules_of(selectors.front()));
  for (const auto& each : std::span{selectors}.subspan(1))
    all.push_back('(' + joined(rules_of(each)) + ')');
  return all;
}

std::string check_rules(std::span<const std::string> rules, const command_check& check) {
  user anybody;
  return apply_all(anybody, rules, check);
}

command_check with_newer_names(command_check check) {
  return [check = std::move(check)](std::string_view rule) {
    return is_newer_name(rule.substr(1)) ? fault{} : check(rule);
  };
}

std::vector<std::string> without_idle_rules(std::span<const std::string> rules, const command_check& check) {
  const auto is_idle = [&check](const std::string& rule) {
    const auto word = lowered(rule);
    return is_database_rule(word) || ((word.starts_with('+') || word.starts_with('-')) && !check(word).empty());
  };
  std::vector<std::string> kept;
  for (std::size_t i = 0; i < rules.size(); ++i) {
    if (auto rule = whole_rule(rules, i); rule.starts_with('(')) {
      auto within = rules_within(rule);
      std::erase_if(within, is_idle);
      kept.push_back('(' + joined(within) + ')');
    } else if (!is_idle(rule)) {
      kept.push_back(std::move(rule));
    }
  }
  return kept;
}

std::vector<std::string> with_hashed_passwords(std::span<const std::string_view> rules) {
  std::vector<std::string> all{rules.begin(), rules.end()};
  for (auto& each : all)
    if (each.starts_with('>') || each.starts_with('<'))
      each = (each.front() == '>' ? '#' : '!') + hash_of(std::string_view{each}.substr(1));
  return all;
}

bool has_blank(std::string_view text) {
  return text.find_first_of(std::string_view{" \t\n\v\f\r\0", 7}) != std::string_view::npos;
}

std::string joined(std::span<const std::string> rules) {
  std::string text;
  for (const auto& each : rules)
    (text += text.empty() ? "" : " ") += each;
  return text;
}

} // namespace troupe::users
