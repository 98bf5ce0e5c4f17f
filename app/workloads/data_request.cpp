#include "app/workloads/data_request.hpp"

#include "app/kv/command.hpp"
#include "app/store/execute.hpp"
#include "app/store/transaction.hpp"

#include <algorithm>
#include <array>
#include <charconv>

namespace troupe {

namespace {

using type = data_value::type;

/// Those that have a form of their own, older than the one for all.
std::string short_form(const data_command& command, std::int64_t asked_at) {
  static constexpr std::array forms{
      std::pair{std::string_view{"SET"}, kv::opcode::set},
      std::pair{std::string_view{"GET"}, kv::opcode::get},
      std::pair{std::string_view{"GETSET"}, kv::opcode::get_set},
      std::pair{std::string_view{"APPEND"}, kv::opcode::append},
      std::pair{std::string_view{"INCRBY"}, kv::opcode::add},
      std::pair{std::string_view{"DEL"}, kv::opcode::del},
      std::pair{std::string_view{"MSET"}, kv::opcode::mset},
  };
  const auto form =
      std::find_if(forms.begin(), forms.end(), [&](const auto& each) { return each.first == command[0]; });
  if (form == forms.end() || (command[0] == "SET" && command.size() > 3))
    return {};
  std::string content;
  kv::append_opcode(content, form->second);
  if (form->second == kv::opcode::add) {
    std::int64_t delta = 0;
    std::from_chars(command[2].data(), command[2].data() + command[2].size(), delta);
    kv::append_argument(content, command[1]);
    kv::append_delta(content, delta);
    return content;
  }
  for (std::size_t i = 1; i < command.size(); ++i)
    kv::append_argument(content, command[i]);
  if (form->second == kv::opcode::get)
    kv::append_time(content, asked_at);
  return content;
}

void append_call(std::string& content, const data_command& command, std::int64_t asked_at) {
  commands::call_header header;
  header.asked_at = asked_at;
  const std::vector<std::string_view> arguments{command.begin(), command.end()};
  commands::append_call(content, header, arguments);
}

} // namespace

bool data_request::is_query() const {
  return what == kind::watch || (what == kind::command && troupe::is_query(commands[0]));
}

std::string content_of(const data_request& request) {
  std::string content;
  switch (request.what) {
  case data_request::kind::watch: kv::append_opcode(content, kv::opcode::watch); break;
  case data_request::kind::transaction: {
    std::vector<commands::watched_key> watched;
    for (const auto& key : request.watched)
      watched.push_back({0, request.since, key});
    std::vector<commands::queued_command> queued;
    for (const auto& each : request.commands)
      append_call(queued.emplace_back().content, each, 0);
    kv::append_opcode(content, kv::opcode::exec);
    commands::append_transaction(content, false, watched, queued);
    break;
  }
  case data_request::kind::command:
    content = short_form(request.commands[0], request.asked_at);
    if (!content.empty())
      break;
    kv::append_opcode(content, request.is_query() ? kv::opcode::ask : kv::opcode::call);
    append_call(content, request.commands[0], request.is_query() ? request.asked_at : 0);
    break;
  }
  return content;
}

std::string words_of(const data_request& request) {
  std::string words;
  if (!request.watched.empty()) {
    words = "WATCH";
    for (const auto& key : request.watched)
      words += ' ' + key;
    if (request.what == data_request::kind::transaction)
      words += " (by " + std::to_string(request.watch.value()) + ", index " + std::to_string(request.since) + ") ";
  }
  if (request.what == data_request::kind::transaction)
    words += "MULTI";
  for (const auto& each : request.commands)
    words += (words.empty() ? "" : "; ") + words_of(each);
  return words;
}

// -- drawing ---------------------------------------------------------------------------------------------------------

namespace {

constexpr unsigned keys_of_group = 3;

std::string key_of(unsigned group, std::uint64_t which) {
  return 'g' + std::to_string(group) + static_cast<char>('a' + which);
}

/// Two of a group are of one type, so that elements can go from one to the other.
type usual_type(unsigned group, std::uint64_t which) {
  return static_cast<type>((group + which / 2) % 5);
}

std::string member(dice& chance) {
  return 'm' + std::to_string(chance.below(6));
}

std::string small_number(dice& chance) {
  return std::to_string(static_cast<int>(chance.below(40)) - 10);
}

/// Time to live: often over before anybody looks again, rarely longer than clocks are wrong.
std::string some_milliseconds(dice& chance) {
  return std::to_string(1 + chance.below(chance.chance(50) ? 300 : 10'000));
}

} // namespace

unsigned data_draw::group(dice& chance) {
  auto& present = groups_[chance.below(groups_.size())];
  if (present.left == 0)
    present = {++last_group_, 30 + static_cast<unsigned>(chance.below(100))};
  --present.left;
  return present.number;
}

std::string data_draw::value(dice& chance, bool may_be_long) {
  auto text = std::to_string(++values_);
  if (chance.chance(40))
    return text; // Something to add to.
  text.insert(text.begin(), 'v');
  if (may_be_long && chance.chance(5))
    text.resize(std::max(text.size(), value_bytes_ / 5), '.');
  return text;
}

data_command data_draw::change_of(type what, const std::string& key, const std::string& other, dice& chance) {
  const auto kind = chance.below(100);
  const auto side = [&] { return chance.chance(50) ? "LEFT" : "RIGHT"; };
  switch (what) {
  case type::string:
    if (kind < 25)
      return {"SET", key, value(chance)};
    if (kind < 45)
      return {"SET", key, value(chance), "PX", some_milliseconds(chance)};
    if (kind < 55)
      return {"SET", key, value(chance), "PX", some_milliseconds(chance), chance.chance(70) ? "NX" : "XX"};
    if (kind < 65)
      return {"GETSET", key, value(chance)};
    if (kind < 75)
      return {"APPEND", key, value(chance)};
    return {"INCRBY", key, small_number(chance)};
  case type::list:
    if (kind < 40)
      return {chance.chance(50) ? "LPUSH" : "RPUSH", key, value(chance)};
    if (kind < 45)
      return {"RPUSH", key, value(chance), value(chance)};
    if (kind < 80)
      return {chance.chance(50) ? "LPOP" : "RPOP", key};
    return {"LMOVE", key, other, side(), side()};
  case type::set:
    if (kind < 45)
      return {"SADD", key, member(chance)};
    if (kind < 55)
      return {"SADD", key, "m1", "m2"};
    if (kind < 80)
      return {"SREM", key, member(chance)};
    return {"SMOVE", key, other, member(chance)};
  case type::sorted_set:
    if (kind < 30)
      return {"ZADD", key, small_number(chance), member(chance)};
    if (kind < 60)
      return {"ZINCRBY", key, small_number(chance), member(chance)};
    if (kind < 80)
      return {"ZPOPMIN", key};
    return {"ZREM", key, member(chance)};
  case type::hash:
    if (expires_fields_ && chance.chance(35))
      return change_of_field_deadline(key, chance);
    if (kind < 45)
      return {"HSET", key, member(chance), value(chance, false)}; // With a long one it would not tell in this order.
    if (kind < 75)
      return {"HINCRBY", key, member(chance), small_number(chance)};
    return {"HDEL", key, member(chance)};
  }
  return {};
}

// Only two fields get deadlines, since each doubles what `data_search` has to try.
data_command data_draw::change_of_field_deadline(const std::string& key, dice& chance) {
  const auto field = 'm' + std::to_string(chance.below(2));
  if (chance.chance(50))
    return {"HSETEX", key, "PX", some_milliseconds(chance), "FIELDS", "1", field, value(chance, false)};
  if (chance.chance(70))
    return {"HPEXPIRE", key, some_milliseconds(chance), "FIELDS", "1", field};
  return {"HPERSIST", key, "FIELDS", "1", field};
}

data_command data_draw::change(unsigned group, dice& chance) {
  const auto which = chance.below(keys_of_group);
  const auto key = key_of(group, which);
  const auto other = key_of(group, which < 2 ? 1 - which : chance.below(2));
  const auto kind = chance.below(100);
  if (kind < 10)
    return {"PEXPIRE", key, some_milliseconds(chance)};
  if (kind < 12)
    return {"EXPIRE", key, std::to_string(1 + chance.below(5))};
  if (kind < 16)
    return {"PERSIST", key};
  if (kind < 19)
    return {"DEL", key};
  if (kind < 20)
    return {"DEL", key, other};
  if (kind < 22)
    return {"RENAME", key, other};
  if (kind < 23)
    return {"MSET", key, value(chance), other, value(chance)};
  const auto what = chance.chance(4) ? static_cast<type>(chance.below(5)) : usual_type(group, which);
  return change_of(what, key, other, chance);
}

data_command data_draw::query(unsigned group, dice& chance) {
  const auto which = chance.below(keys_of_group);
  const auto key = key_of(group, which);
  const auto kind = chance.below(100);
  if (kind < 10)
    return {chance.chance(80) ? "PTTL" : "TTL", key};
  if (kind < 15)
    return {"EXISTS", key_of(group, 0), key_of(group, 1), key_of(group, 2)};
  if (kind < 20)
    return {"MGET", key, key_of(group, chance.below(keys_of_group))};
  const bool reports_all = chance.chance(60);
  switch (usual_type(group, which)) {
  case type::string: return {"GET", key};
  case type::list: return reports_all ? data_command{"LRANGE", key, "0", "-1"} : data_command{"LLEN", key};
  case type::set:
    return reports_all      ? data_command{"SMEMBERS", key}
        : chance.chance(50) ? data_command{"SCARD", key}
                            : data_command{"SISMEMBER", key, member(chance)};
  case type::sorted_set:
    return reports_all      ? data_command{"ZRANGE", key, "0", "-1", "WITHSCORES"}
        : chance.chance(50) ? data_command{"ZCARD", key}
                            : data_command{"ZSCORE", key, member(chance)};
  case type::hash:
    return reports_all      ? data_command{"HGETALL", key}
        : chance.chance(50) ? data_command{"HLEN", key}
                            : data_command{"HGET", key, member(chance)};
  }
  return {};
}

data_request data_draw::transaction(unsigned group, dice& chance) {
  data_request request;
  request.what = data_request::kind::transaction;
  request.group = group;
  for (auto left = 2 + chance.below(3); left > 0; --left) {
    auto next = chance.chance(75) ? change(group, chance) : query(group, chance);
    if (!next.front().ends_with("TTL")) // What clients alone saw can be judged without knowing the time.
      request.commands.push_back(std::move(next));
  }
  if (request.commands.empty())
    request.commands.push_back(change(group, chance));
  return request;
}

data_request data_draw::watch(dice& chance) {
  data_request request;
  request.what = data_request::kind::watch;
  request.group = group(chance);
  const auto first = chance.below(keys_of_group);
  request.watched.push_back(key_of(request.group, first));
  if (chance.chance(30))
    request.watched.push_back(key_of(request.group, (first + 1) % keys_of_group));
  return request;
}

data_request data_draw::any(dice& chance) {
  const auto about = group(chance);
  if (!chance.chance(read_percent_) && chance.chance(20))
    return transaction(about, chance);
  data_request request;
  request.group = about;
  request.commands.push_back(chance.chance(read_percent_) ? query(about, chance) : change(about, chance));
  return request;
}

} // namespace troupe
