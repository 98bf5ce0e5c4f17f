// Lists, sets, sorted sets and hashes of the model. See data_model.hpp.
#include "app/workloads/data_step.hpp"

#include <array>

namespace troupe::data_commands {

namespace {

std::string all_of(const std::vector<std::string>& items) {
  auto reply = array(items.size());
  for (const auto& each : items)
    reply += bulk(each);
  return reply;
}

/// Where a member or field stands, if it is there.
std::vector<std::string>::iterator member(data_value& of, const std::string& name) {
  const auto width = of.what == type::set ? 1 : 2;
  for (auto at = of.items.begin(); at != of.items.end(); at += width)
    if (*at == name)
      return at;
  return of.items.end();
}

// Lists.

std::string push(model_step& c) {
  auto list = c.value(c[1], type::list);
  for (const auto& each : c.from(2))
    list.items.insert(c[0] == "LPUSH" ? list.items.begin() : list.items.end(), each);
  const auto size = list.items.size();
  c.put(c[1], std::move(list));
  return integer(static_cast<std::int64_t>(size));
}

std::string taken_from(data_value& list, bool is_left) {
  const auto at = is_left ? list.items.begin() : list.items.end() - 1;
  auto element = std::move(*at);
  list.items.erase(at);
  return element;
}

std::string pop(model_step& c) {
  auto list = c.value(c[1], type::list);
  if (list.items.empty())
    return nil;
  auto reply = bulk(taken_from(list, c[0] == "LPOP"));
  c.put(c[1], std::move(list));
  return reply;
}

/// Between two lists.
std::string lmove(model_step& c) {
  auto source = c.value(c[1], type::list);
  if (source.items.empty())
    return nil;
  auto target = c.value(c[2], type::list);
  const auto element = taken_from(source, c[3] == "LEFT");
  target.items.insert(c[4] == "LEFT" ? target.items.begin() : target.items.end(), element);
  c.put(c[1], std::move(source));
  c.put(c[2], std::move(target));
  return bulk(element);
}

/// The whole list.
std::string lrange(model_step& c) {
  return all_of(c.value(c[1], type::list).items);
}

// Sets, sorted sets and hashes.

template <type what>
std::string size(model_step& c) {
  const auto value = c.value(c[1], what);
  c.read_fields(value);
  const auto items = value.items.size();
  return integer(static_cast<std::int64_t>(what == type::hash || what == type::sorted_set ? items / 2 : items));
}

/// All of it, in order.
template <type what>
std::string reply_all(model_step& c) {
  const auto value = c.value(c[1], what);
  c.read_fields(value);
  return all_of(value.items);
}

std::string sadd(model_step& c) {
  auto set = c.value(c[1], type::set);
  std::int64_t added = 0;
  for (const auto& each : c.from(2))
    if (member(set, each) == set.items.end()) {
      set.items.push_back(each);
      ++added;
    }
  c.put(c[1], std::move(set));
  return integer(added);
}

template <type what>
std::string remove(model_step& c) {
  auto value = c.value(c[1], what);
  std::int64_t removed = 0;
  for (const auto& each : c.from(2))
    if (const auto at = member(value, each); at != value.items.end()) {
      value.items.erase(at, at + (what == type::set ? 1 : 2));
      value.field_deadlines.erase(each);
      ++removed;
    }
  c.put(c[1], std::move(value));
  return integer(removed);
}

std::string sismember(model_step& c) {
  auto set = c.value(c[1], type::set);
  return integer(member(set, c[2]) != set.items.end() ? 1 : 0);
}

/// Between two sets.
std::string smove(model_step& c) {
  if (c.find(c[1]) == nullptr)
    return integer(0);
  auto source = c.value(c[1], type::set);
  auto target = c.value(c[2], type::set);
  const auto at = member(source, c[3]);
  if (at == source.items.end())
    return integer(0);
  source.items.erase(at);
  if (member(target, c[3]) == target.items.end())
    target.items.push_back(c[3]);
  c.put(c[1], std::move(source));
  c.put(c[2], std::move(target));
  return integer(1);
}

/// Members by their scores, and equal ones by their bytes.
void insert_scored(data_value& set, const std::string& name, std::int64_t score) {
  auto at = set.items.begin();
  while (at != set.items.end() && std::pair{number_in(at[1]).value_or(0), at[0]} < std::pair{score, name})
    at += 2;
  set.items.insert(at, {name, std::to_string(score)});
}

std::string zincrby(model_step& c) {
  auto set = c.value(c[1], type::sorted_set);
  auto score = c.number(2);
  if (const auto at = member(set, c[3]); at != set.items.end()) {
    score += number_in(at[1]).value_or(0);
    set.items.erase(at, at + 2);
  }
  insert_scored(set, c[3], score);
  c.put(c[1], std::move(set));
  return bulk(std::to_string(score));
}

std::string zadd(model_step& c) {
  auto set = c.value(c[1], type::sorted_set);
  const auto at = member(set, c[3]);
  const bool is_new = at == set.items.end();
  if (!is_new)
    set.items.erase(at, at + 2);
  insert_scored(set, c[3], c.number(2));
  c.put(c[1], std::move(set));
  return integer(is_new ? 1 : 0);
}

std::string zpopmin(model_step& c) {
  auto set = c.value(c[1], type::sorted_set);
  if (set.items.empty())
    return array(0);
  auto reply = all_of({set.items[0], set.items[1]});
  set.items.erase(set.items.begin(), set.items.begin() + 2);
  c.put(c[1], std::move(set));
  return reply;
}

template <type what>
std::string after_member(model_step& c) {
  auto value = c.value(c[1], what);
  c.read_fields(value, c[2]);
  const auto at = member(value, c[2]);
  return at == value.items.end() ? nil : bulk(at[1]);
}

std::string hset(model_step& c) {
  auto hash = c.value(c[1], type::hash);
  const auto at = member(hash, c[2]);
  const bool is_new = at == hash.items.end();
  if (is_new)
    hash.items.insert(hash.items.end(), {c[2], c[3]});
  else
    at[1] = c[3];
  hash.field_deadlines.erase(c[2]);
  c.put(c[1], std::move(hash));
  return integer(is_new ? 1 : 0);
}

std::string hincrby(model_step& c) {
  auto hash = c.value(c[1], type::hash);
  auto at = member(hash, c[2]);
  if (at == hash.items.end())
    at = hash.items.insert(at, {c[2], "0"});
  const auto old = number_in(at[1]);
  if (!old)
    throw data_error{"ERR hash value is not an integer"};
  at[1] = std::to_string(*old + c.number(3));
  auto reply = line(':', at[1]);
  c.put(c[1], std::move(hash));
  return reply;
}

/// HPEXPIRE and HPERSIST, of one field.
std::string change_field_deadline(model_step& c) {
  auto hash = c.value(c[1], type::hash);
  const auto& field = c[c.size() - 1];
  if (member(hash, field) == hash.items.end())
    return array(1) + integer(-2);
  if (c[0] == "HPEXPIRE")
    hash.field_deadlines[field] = c.deadline_in(c.number(2));
  else if (hash.field_deadlines.erase(field) == 0)
    return array(1) + integer(-1);
  c.put(c[1], std::move(hash));
  return array(1) + integer(1);
}

/// HSETEX key PX milliseconds FIELDS 1 field value
std::string hsetex(model_step& c) {
  auto hash = c.value(c[1], type::hash);
  if (const auto at = member(hash, c[6]); at != hash.items.end())
    at[1] = c[7];
  else
    hash.items.insert(at, {c[6], c[7]});
  hash.field_deadlines[c[6]] = c.deadline_in(c.number(3));
  c.put(c[1], std::move(hash));
  return integer(1);
}

constexpr std::array collection_rows{
    row{"LPUSH", false, 1, push},
    row{"RPUSH", false, 1, push},
    row{"LPOP", false, 1, pop},
    row{"RPOP", false, 1, pop},
    row{"LMOVE", false, 2, lmove},
    row{"LRANGE", true, 1, lrange},
    row{"LLEN", true, 1, size<type::list>},
    row{"SADD", false, 1, sadd},
    row{"SREM", false, 1, remove<type::set>},
    row{"SMOVE", false, 2, smove},
    row{"SISMEMBER", true, 1, sismember},
    row{"SMEMBERS", true, 1, reply_all<type::set>},
    row{"SCARD", true, 1, size<type::set>},
    row{"ZADD", false, 1, zadd},
    row{"ZINCRBY", false, 1, zincrby},
    row{"ZREM", false, 1, remove<type::sorted_set>},
    row{"ZPOPMIN", false, 1, zpopmin},
    row{"ZRANGE", true, 1, reply_all<type::sorted_set>},
    row{"ZSCORE", true, 1, after_member<type::sorted_set>},
    row{"ZCARD", true, 1, size<type::sorted_set>},
    row{"HSET", false, 1, hset},
    row{"HSETEX", false, 1, hsetex},
    row{"HPEXPIRE", false, 1, change_field_deadline},
    row{"HPERSIST", false, 1, change_field_deadline},
    row{"HINCRBY", false, 1, hincrby},
    row{"HDEL", false, 1, remove<type::hash>},
    row{"HGET", true, 1, after_member<type::hash>},
    row{"HGETALL", true, 1, reply_all<type::hash>},
    row{"HLEN", true, 1, size<type::hash>},
};

} // namespace

std::span<const row> of_collections() {
  return collection_rows;
}

} // namespace troupe::data_commands
