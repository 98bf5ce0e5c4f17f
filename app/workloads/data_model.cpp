#include "app/workloads/data_model.hpp"

#include "app/workloads/data_step.hpp"
#include "troupe/assert.hpp"

#include <array>
#include <string_view>
#include <unordered_map>

namespace troupe {

namespace data_commands {

namespace {

std::string text_or_nil(const data_value& value) {
  return value.items.empty() ? nil : bulk(value.items[0]);
}

// Strings.

std::string get(model_step& c) {
  return text_or_nil(c.value(c[1], type::string));
}

std::string set(model_step& c) {
  bool if_absent = false;
  bool if_present = false;
  std::int64_t deadline = 0;
  for (std::size_t i = 3; i < c.size(); ++i) {
    if_absent = if_absent || c[i] == "NX";
    if_present = if_present || c[i] == "XX";
    if (c[i] == "PX")
      deadline = c.deadline_in(c.number(++i));
  }
  const bool is_there = c.find(c[1]) != nullptr;
  if ((if_absent && is_there) || (if_present && !is_there))
    return nil;
  c.put(c[1], {type::string, {c[2]}, deadline});
  return ok;
}

std::string getset(model_step& c) {
  auto reply = text_or_nil(c.value(c[1], type::string));
  c.put(c[1], {type::string, {c[2]}, 0});
  return reply;
}

std::string append(model_step& c) {
  auto value = c.value(c[1], type::string);
  if (value.items.empty())
    value.items.emplace_back();
  value.items[0] += c[2];
  const auto size = value.items[0].size();
  c.put(c[1], std::move(value));
  return integer(static_cast<std::int64_t>(size));
}

std::string incrby(model_step& c) {
  auto value = c.value(c[1], type::string);
  if (value.items.empty())
    value.items.emplace_back("0");
  const auto old = number_in(value.items[0]);
  if (!old)
    throw data_error{no_integer};
  value.items[0] = std::to_string(*old + c.number(2));
  auto reply = line(':', value.items[0]);
  c.put(c[1], std::move(value));
  return reply;
}

std::string mget(model_step& c) {
  auto reply = array(c.size() - 1);
  for (const auto& key : c.from(1)) {
    const auto* found = c.find(key);
    reply += found != nullptr && found->what == type::string ? bulk(found->items[0]) : nil;
  }
  return reply;
}

std::string mset(model_step& c) {
  for (std::size_t i = 1; i < c.size(); i += 2)
    c.put(c[i], {type::string, {c[i + 1]}, 0});
  return ok;
}

// Keys.

std::string del(model_step& c) {
  std::int64_t removed = 0;
  for (const auto& key : c.from(1)) {
    removed += c.find(key) != nullptr ? 1 : 0;
    c.erase(key);
  }
  return integer(removed);
}

std::string exists(model_step& c) {
  std::int64_t found = 0;
  for (const auto& key : c.from(1))
    found += c.find(key) != nullptr ? 1 : 0;
  return integer(found);
}

std::string expire_in(model_step& c, std::int64_t milliseconds) {
  const auto* found = c.find(c[1]);
  if (found == nullptr)
    return integer(0);
  auto value = *found;
  value.deadline = c.deadline_in(milliseconds);
  c.put(c[1], std::move(value));
  return integer(1);
}

std::string expire(model_step& c) {
  return expire_in(c, 1000 * c.number(2));
}

std::string pexpire(model_step& c) {
  return expire_in(c, c.number(2));
}

std::string persist(model_step& c) {
  const auto* found = c.find(c[1]);
  if (found == nullptr || found->deadline == 0)
    return integer(0);
  auto value = *found;
  value.deadline = 0;
  c.put(c[1], std::move(value));
  return integer(1);
}

std::string pttl(model_step& c) {
  const auto* found = c.find(c[1]);
  return integer(found == nullptr ? -2 : found->deadline == 0 ? -1 : c.left(found->deadline));
}

std::string ttl(model_step& c) {
  const auto* found = c.find(c[1]);
  return integer(found == nullptr ? -2 : found->deadline == 0 ? -1 : (c.left(found->deadline) + 500) / 1000);
}

std::string rename(model_step& c) {
  const auto* found = c.find(c[1]);
  if (found == nullptr)
    throw data_error{"ERR no such key"};
  auto value = *found;
  c.erase(c[1]);
  c.put(c[2], std::move(value));
  return ok;
}

constexpr std::array rows{
    row{"GET", true, 1, get},        row{"SET", false, 1, set},         row{"GETSET", false, 1, getset},
    row{"APPEND", false, 1, append}, row{"INCRBY", false, 1, incrby},   row{"MGET", true, 0, mget},
    row{"MSET", false, -1, mset},    row{"DEL", false, 0, del},         row{"EXISTS", true, 0, exists},
    row{"EXPIRE", false, 1, expire}, row{"PEXPIRE", false, 1, pexpire}, row{"PERSIST", false, 1, persist},
    row{"TTL", true, 1, ttl},        row{"PTTL", true, 1, pttl},        row{"RENAME", false, 2, rename},
};

} // namespace

} // namespace data_commands

namespace {

using data_commands::row;

const row& row_of(const data_command& command) {
  static const auto by_name = [] {
    std::unordered_map<std::string_view, const row*> all;
    for (const auto some : {std::span<const row>{data_commands::rows}, data_commands::of_collections()})
      for (const auto& each : some)
        all.emplace(each.name, &each);
    return all;
  }();
  const auto found = by_name.find(command.front());
  TROUPE_ASSERT(found != by_name.end(), "the model knows what is asked of it");
  return *found->second;
}

} // namespace

data_reply carry_out(data_state& state, const data_command& command, const data_time& time) {
  data_commands::model_step present{state, command, time};
  data_reply reply;
  try {
    reply.bytes = row_of(command).does(present);
  } catch (const data_commands::data_error& refused) {
    reply.bytes = data_commands::line('-', refused.text);
  }
  reply.is_in_doubt = present.is_in_doubt;
  return reply;
}

std::vector<std::string> keys_of(const data_command& command) {
  const auto count = row_of(command).keys;
  std::vector<std::string> keys;
  for (std::size_t i = 1; i < command.size() && (count <= 0 || i <= static_cast<std::size_t>(count));
       i += count < 0 ? 2 : 1)
    keys.push_back(command[i]);
  return keys;
}

bool is_query(const data_command& command) {
  return row_of(command).is_query;
}

std::string words_of(const data_command& command) {
  std::string words;
  for (const auto& each : command)
    words += (words.empty() ? "" : " ") + shortened(each);
  return words;
}

} // namespace troupe
