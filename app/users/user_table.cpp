#include "app/users/user_table.hpp"

#include "app/kv/hash.hpp"
#include "app/kv/sequence.hpp"
#include "app/protocol/reply.hpp"

#include <algorithm>
#include <utility>

namespace troupe::users {

namespace {

constexpr std::string_view answer_mark = "?users";
constexpr std::size_t version_bytes = 8;

using word_list = std::vector<std::string>;

template <class Words>
std::string encode_all(const Words& words) {
  std::string bytes;
  for (const auto& each : words)
    kv::append_argument(bytes, each);
  return bytes;
}

/// Empty if the bytes make no sense.
word_list decode_all(std::string_view bytes) {
  kv::command_reader reader{bytes};
  word_list words;
  while (const auto each = reader.next())
    words.emplace_back(*each);
  return reader.ended() ? words : word_list{};
}

std::string encode_version(std::uint64_t version) {
  std::string bytes;
  kv::append_ordered(bytes, version);
  return bytes;
}

/// Returns the error, if any.
std::string set_user(shared_table& table, const word_list& words) {
  const auto& name = words.front();
  if (has_blank(name))
    return "ERR Usernames can't contain spaces or null characters";
  auto changed = table->find(name).value_or(user{});
  if (auto wrong = changed.apply(std::span{words}.subspan(1)); !wrong.empty())
    return wrong;
  // A restore gives all its rules in one command, behind `reset`.
  if (joined(changed.rules()).size() + sizeof "reset " > most_rule_bytes)
    return "ERR the user's rules would take more than 16 KiB; use patterns and categories";
  auto all = table->all();
  all.try_emplace(name, user_table::row{table->version() + 1}).first->second.rules = encode_all(changed.rules());
  auto next = std::make_shared<const user_table>(table->version() + 1, std::move(all));
  if (next->encoded().size() > most_table_bytes)
    return "ERR all users together would take more than 1 MiB; delete some first";
  table = std::move(next);
  return {};
}

void delete_users(shared_table& table, const word_list& names, std::string& out) {
  if (std::find(names.begin(), names.end(), default_user) != names.end())
    return reply::append_error(out, "ERR The 'default' user cannot be removed");
  auto all = table->all();
  for (const auto& each : names)
    all.erase(each);
  const auto deleted = table->all().size() - all.size();
  if (deleted > 0)
    table = std::make_shared<const user_table>(table->version() + 1, std::move(all));
  reply::append_integer(out, static_cast<std::int64_t>(deleted));
}

void end_logins(shared_table& table, const std::string& name, std::string& out) {
  auto all = table->all();
  const auto found = all.find(name);
  if (found == all.end())
    return reply::append_error(out, "ERR No such user");
  reply::append_integer(out, static_cast<std::int64_t>(std::exchange(found->second.made_at, table->version() + 1)));
  table = std::make_shared<const user_table>(table->version() + 1, std::move(all));
}

} // namespace

user_table::user_table(std::uint64_t version, rules_by_name users) : version_{version}, users_{std::move(users)} {
  kv::append_argument(encoded_, encode_version(version));
  for (const auto& [name, each] : users_) {
    kv::append_argument(encoded_, name);
    kv::append_argument(encoded_, encode_version(each.made_at));
    kv::append_argument(encoded_, each.rules);
  }
  hash_ = version == 0 ? 0 : kv::key_hash(encoded_);
}

shared_table user_table::initial() {
  static const auto table = std::make_shared<const user_table>(
      0, rules_by_name{{std::string{default_user}, {0, encode_all(word_list{"on", "nopass", "~*", "&*", "+@all"})}}});
  return table;
}

shared_table user_table::decode(std::string_view bytes) {
  const auto words = decode_all(bytes);
  if (words.size() % 3 != 1 || words.front().size() != version_bytes)
    return nullptr;
  rules_by_name all;
  for (std::size_t i = 1; i < words.size() && words[i + 1].size() == version_bytes; i += 3)
    all.emplace_hint(all.end(), words[i], row{kv::ordered_at(words[i + 1]), words[i + 2]});
  auto table = std::make_shared<const user_table>(kv::ordered_at(words.front()), std::move(all));
  return table->version() > 0 && table->encoded() == bytes && table->all().contains(default_user) ? table : nullptr;
}

std::optional<user> user_table::find(std::string_view name) const {
  const auto found = users_.find(name);
  if (found == users_.end())
    return std::nullopt;
  user made;
  if (!made.apply(decode_all(found->second.rules)).empty())
    return user{}; // Rules that make no sense allow nothing.
  return made;
}

std::string set_user_entry(std::string_view name, std::span<const std::string> rules) {
  return static_cast<char>(kv::opcode::set_user) + encode_all(std::span{&name, 1}) + encode_all(rules);
}

std::string delete_users_entry(std::span<const std::string_view> names) {
  return static_cast<char>(kv::opcode::delete_users) + encode_all(names);
}

std::string end_logins_entry(std::string_view name) {
  return static_cast<char>(kv::opcode::end_logins) + encode_all(std::span{&name, 1});
}

std::string users_query(std::uint64_t known_version) {
  return static_cast<char>(kv::opcode::users) + encode_all(word_list{encode_version(known_version)});
}

bool carry_out(shared_table& table, kv::opcode code, std::string_view arguments, std::string& out) {
  const auto words = decode_all(arguments);
  if (words.empty())
    return false;
  std::string for_client;
  if (code == kv::opcode::delete_users)
    delete_users(table, words, for_client);
  else if (code == kv::opcode::end_logins)
    end_logins(table, words.front(), for_client);
  else if (const auto wrong = code == kv::opcode::set_user ? set_user(table, words) : ""; !wrong.empty())
    reply::append_error(for_client, wrong);
  else
    for_client = reply::ok;
  out += answer_mark;
  kv::append_argument(out, for_client);
  if (code != kv::opcode::users || words.front() != encode_version(table->version()))
    kv::append_argument(out, table->encoded());
  return true;
}

answer read_answer(std::string_view bytes) {
  if (!bytes.starts_with(answer_mark))
    return {bytes, nullptr};
  kv::command_reader parts{bytes.substr(answer_mark.size())};
  const auto for_client = parts.next().value_or("");
  return {for_client, user_table::decode(parts.next().value_or(""))};
}

} // namespace troupe::users
