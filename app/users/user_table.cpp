#include "app/users/user_table.hpp"

#include "app/kv/hash.hpp"
#include "app/kv/sequence.hpp"
#include "app/protocol/reply.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace troupe::users {

namespace {

constexpr std::string_view answer_mark = "?users";
constexpr std::string_view patch_mark = "?patch";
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

/// Returns 0 if the argument is no version.
std::uint64_t user_version_in(std::optional<std::string_view> argument) {
  return argument && argument->size() == version_bytes ? kv::ordered_at(*argument) : 0;
}

void append_row(std::string& out, std::string_view name, const user_table::row& one) {
  kv::append_argument(out, name);
  kv::append_argument(out, encode_version(one.made_at));
  kv::append_argument(out, one.rules);
}

/// Stops at the first row that makes no sense.
user_table::rules_by_name rows_in(std::span<const std::string> words) {
  user_table::rules_by_name rows;
  for (; words.size() >= 3 && words[1].size() == version_bytes; words = words.subspan(3))
    rows.emplace_hint(rows.end(), words[0], user_table::row{kv::ordered_at(words[1]), words[2]});
  return rows;
}

std::uint8_t bucket_number(std::string_view name) {
  return static_cast<std::uint8_t>(kv::key_hash(name));
}

/// Returns the error, if any.
std::string set_user(shared_table& table, const word_list& words, bool uses_patches) {
  const auto& name = words.front();
  if (has_blank(name))
    return "ERR Usernames can't contain spaces or null characters";
  auto changed = table->find(name).value_or(user{});
  if (auto wrong = changed.apply(std::span{words}.subspan(1)); !wrong.empty())
    return wrong;
  // A restore gives all its rules in one command, behind `reset`.
  if (joined(changed.rules()).size() + sizeof "reset " > most_rule_bytes)
    return "ERR the user's rules would take more than 16 KiB; use patterns and categories";
  const auto* before = table->row_of(name);
  const user_table::row after{before != nullptr ? before->made_at : table->version() + 1, encode_all(changed.rules())};
  auto next = table->with({{name, after}}, uses_patches);
  if (next->encoded_bytes() > most_table_bytes)
    return "ERR all users together would take more than 1 MiB; delete some first";
  table = std::move(next);
  return {};
}

void delete_users(shared_table& table, const word_list& names, bool uses_patches, std::string& out) {
  if (std::find(names.begin(), names.end(), default_user) != names.end())
    return reply::append_error(out, "ERR The 'default' user cannot be removed");
  user_table::changes deleted;
  for (const auto& each : names)
    if (table->row_of(each) != nullptr)
      deleted.try_emplace(each);
  if (!deleted.empty())
    table = table->with(deleted, uses_patches);
  reply::append_integer(out, static_cast<std::int64_t>(deleted.size()));
}

void end_logins(shared_table& table, const std::string& name, bool uses_patches, std::string& out) {
  const auto* found = table->row_of(name);
  if (found == nullptr)
    return reply::append_error(out, "ERR No such user");
  reply::append_integer(out, static_cast<std::int64_t>(found->made_at));
  table = table->with({{name, user_table::row{table->version() + 1, found->rules}}}, uses_patches);
}

} // namespace

struct user_table::bucket {
  bucket(rules_by_name users, std::uint64_t version) : rows{std::move(users)}, changed_at{version} {
    for (const auto& [name, each] : rows)
      append_row(encoded, name, each);
    hash = rows.empty() ? 0 : kv::key_hash(encoded);
  }

  rules_by_name rows;
  std::uint64_t changed_at; ///< No later version has changed it. Not replicated.
  std::string encoded;
  std::uint64_t hash;
};

// Also an empty bucket may have changed. A node that has missed a deletion must receive it.
user_table::buckets user_table::spread(rules_by_name users, std::uint64_t version) {
  std::array<rules_by_name, std::tuple_size_v<buckets>> rows;
  while (!users.empty()) {
    auto one = users.extract(users.begin());
    auto& to = rows.at(bucket_number(one.key()));
    to.insert(to.end(), std::move(one));
  }
  const auto empty = std::make_shared<const bucket>(rules_by_name{}, version);
  buckets all;
  std::ranges::transform(rows, all.begin(), [&](rules_by_name& each) {
    return each.empty() ? empty : std::make_shared<const bucket>(std::move(each), version);
  });
  return all;
}

user_table::user_table(std::uint64_t version, rules_by_name users, bool uses_patches)
    : user_table{spread(std::move(users), version), version, uses_patches} {}

user_table::user_table(buckets all, std::uint64_t version, bool uses_patches)
    : buckets_{std::move(all)}, version_{version}, uses_patches_{uses_patches} {
  std::string head;
  kv::append_argument(head, encode_version(version));
  encoded_bytes_ = head.size();
  std::uint64_t sum = 0;
  for (const auto& each : buckets_) {
    encoded_bytes_ += each->encoded.size();
    sum += each->hash;
  }
  if (!uses_patches)
    encoded_ = encoded();
  hash_ = version == 0 ? 0 : kv::key_hash(uses_patches ? head + encode_version(sum) : encoded_);
}

shared_table user_table::initial() {
  static const auto table = std::make_shared<const user_table>(
      0, rules_by_name{{std::string{default_user}, {0, encode_all(word_list{"on", "nopass", "~*", "&*", "+@all"})}}});
  return table;
}

shared_table user_table::decode(std::string_view bytes) {
  const auto words = decode_all(bytes);
  if (words.empty() || words.front().size() != version_bytes)
    return nullptr;
  auto table = std::make_shared<const user_table>(kv::ordered_at(words.front()), rows_in(std::span{words}.subspan(1)),
                                                  words.size() % 3 == 2);
  return table->version() > 0 && table->stored() == bytes && table->row_of(default_user) != nullptr ? table : nullptr;
}

const user_table::row* user_table::row_of(std::string_view name) const {
  const auto& rows = buckets_.at(bucket_number(name))->rows;
  const auto found = rows.find(name);
  return found != rows.end() ? &found->second : nullptr;
}

std::optional<user> user_table::find(std::string_view name) const {
  const auto* found = row_of(name);
  return found != nullptr ? std::optional{user_with(found->rules)} : std::nullopt;
}

user_table::rules_by_name user_table::all() const {
  rules_by_name users;
  for (const auto& each : buckets_)
    users.insert(each->rows.begin(), each->rows.end());
  return users;
}

std::string user_table::encoded() const {
  if (!encoded_.empty())
    return encoded_;
  std::vector<const rules_by_name::value_type*> sorted;
  for (const auto& each : buckets_)
    for (const auto& one : each->rows)
      sorted.push_back(&one);
  std::ranges::sort(sorted, {}, [](const auto* one) { return std::string_view{one->first}; });
  std::string bytes;
  bytes.reserve(encoded_bytes_);
  kv::append_argument(bytes, encode_version(version_));
  for (const auto* one : sorted)
    append_row(bytes, one->first, one->second);
  return bytes;
}

std::string user_table::stored() const {
  auto bytes = encoded();
  if (uses_patches_)
    kv::append_argument(bytes, "");
  return bytes;
}

shared_table user_table::with(const changes& changed, bool uses_patches) const {
  std::map<std::uint8_t, rules_by_name> copies;
  for (const auto& [name, after] : changed) {
    const auto number = bucket_number(name);
    auto& rows = copies.try_emplace(number, buckets_.at(number)->rows).first->second;
    if (after)
      rows.insert_or_assign(name, *after);
    else
      rows.erase(name);
  }
  auto next = buckets_;
  for (auto& [number, rows] : copies)
    next.at(number) = std::make_shared<const bucket>(std::move(rows), version_ + 1);
  return std::make_shared<const user_table>(user_table{std::move(next), version_ + 1, uses_patches});
}

void user_table::append_patch(std::string& out, std::uint64_t since) const {
  kv::append_argument(out, encode_version(since));
  kv::append_argument(out, encode_version(version_));
  for (std::size_t number = 0; number < buckets_.size(); ++number)
    if (const auto& each = *buckets_.at(number); each.changed_at > since)
      kv::append_argument(out, static_cast<char>(number) + each.encoded);
}

shared_table user_table::patched(std::string_view patch) const {
  kv::command_reader parts{patch};
  const auto since = user_version_in(parts.next());
  const auto version = user_version_in(parts.next());
  if (since > version_ || version <= version_)
    return nullptr;
  auto next = buckets_;
  while (const auto each = parts.next())
    if (!each->empty())
      next.at(static_cast<std::uint8_t>(each->front())) =
          std::make_shared<const bucket>(rows_in(decode_all(each->substr(1))), version);
  auto table = std::make_shared<const user_table>(user_table{std::move(next), version, true});
  return table->row_of(default_user) != nullptr ? table : nullptr;
}

std::vector<std::string_view> user_table::names_not_shared_with(const user_table& other) const {
  std::vector<std::string_view> names;
  for (const auto& [own, theirs] : std::views::zip(buckets_, other.buckets_))
    if (own != theirs)
      names.append_range(std::views::keys(own->rows));
  return names;
}

user user_with(std::string_view rules) {
  user made;
  if (!made.apply(decode_all(rules)).empty())
    return {};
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

bool carry_out(shared_table& table, kv::opcode code, std::string_view arguments, feature_level level,
               std::string& out) {
  const auto words = decode_all(arguments);
  if (words.empty())
    return false;
  const bool uses_patches = has_feature(level, feature::user_patches);
  const auto before = table->version();
  std::string for_client;
  if (code == kv::opcode::delete_users)
    delete_users(table, words, uses_patches, for_client);
  else if (code == kv::opcode::end_logins)
    end_logins(table, words.front(), uses_patches, for_client);
  else if (const auto wrong = set_user(table, words, uses_patches); !wrong.empty())
    reply::append_error(for_client, wrong);
  else
    for_client = reply::ok;
  out += uses_patches ? patch_mark : answer_mark;
  kv::append_argument(out, for_client);
  if (uses_patches)
    table->append_patch(out, before);
  else
    kv::append_argument(out, table->encoded());
  return true;
}

bool answer_query(const user_table& table, std::string_view arguments, bool is_entry, std::string& out) {
  const auto words = decode_all(arguments);
  if (words.empty())
    return false;
  const bool is_patch = table.uses_patches() && !is_entry;
  out += is_patch ? patch_mark : answer_mark;
  kv::append_argument(out, reply::ok);
  if (is_patch)
    table.append_patch(out, user_version_in(words.front()));
  else if (words.front() != encode_version(table.version()))
    kv::append_argument(out, table.encoded());
  return true;
}

answer read_answer(std::string_view bytes, const user_table& known) {
  const bool is_patch = bytes.starts_with(patch_mark);
  if (!is_patch && !bytes.starts_with(answer_mark))
    return {bytes};
  kv::command_reader parts{bytes.substr((is_patch ? patch_mark : answer_mark).size())};
  const auto for_client = parts.next().value_or("");
  if (!is_patch) {
    auto table = user_table::decode(parts.next().value_or(""));
    return {for_client, table ? table->version() : 0, table};
  }
  auto table = known.patched(parts.rest());
  static_cast<void>(parts.next());
  return {for_client, user_version_in(parts.next()), std::move(table)};
}

} // namespace troupe::users
