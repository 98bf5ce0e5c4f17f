// Groups of a stream, their consumers, and the entries that these were given.
#include "app/kv/stream.hpp"
#include "app/kv/stream_items.hpp"

namespace troupe::kv {

std::uint64_t stream_value::number_of(std::string_view name_item) {
  return ordered_at(name_item.substr(name_item.size() - rank_bytes));
}

std::uint64_t stream_value::put_name(generation now, std::uint64_t owner, std::string_view name) {
  put(now, names, key_of(owner, name), key_of(++numbers_));
  return numbers_;
}

stream_value::group stream_value::group_at(std::uint64_t number) const {
  item_reader parts{rest_of(members, key_of(number)).value_or("")};
  const auto last = parts.id();
  const auto read = parts.number();
  return {parts.rest(), last, read > 0 ? std::optional{static_cast<std::int64_t>(read - 1)} : std::nullopt, number};
}

std::optional<stream_value::group> stream_value::find_group(std::string_view name) const {
  const auto number = rest_of(names, key_of(0, name));
  return number ? std::optional{group_at(ordered_at(*number))} : std::nullopt;
}

void stream_value::put_group(generation now, group& changed) {
  auto rest = key_of(changed.last);
  append_short(rest, changed.read ? static_cast<std::uint64_t>(*changed.read) + 1 : 0);
  rest += changed.name;
  if (changed.number == 0)
    changed.number = put_name(now, 0, changed.name);
  put(now, members, key_of(changed.number), rest);
}

void stream_value::erase_group(generation now, std::uint64_t number) {
  std::vector<std::uint64_t> gone;
  walk_consumers(number, [&](const consumer& each) { gone.push_back(each.number); });
  for (const auto each : gone) {
    erase_at(now, held_ids, first_of(held_ids, each), held_count(each));
    erase_key(now, members, key_of(each));
    erase_key(now, members, key_of_activity(each));
  }
  erase_at(now, deliveries, first_of(deliveries, number), delivery_count(number));
  erase_at(now, names, first_of(names, number), consumer_count(number));
  erase_key(now, names, key_of(0, group_at(number).name));
  erase_key(now, members, key_of(number));
}

stream_value::consumer stream_value::consumer_at(std::uint64_t number) const {
  item_reader parts{rest_of(members, key_of(number)).value_or("")};
  const auto seen = static_cast<std::int64_t>(parts.number());
  const auto active = rest_of(members, key_of_activity(number));
  return {parts.rest(), seen, number,
          active ? std::optional{static_cast<std::int64_t>(ordered_at(*active))} : std::nullopt};
}

std::optional<stream_value::consumer> stream_value::find_consumer(std::uint64_t group, std::string_view name) const {
  const auto number = rest_of(names, key_of(group, name));
  return number ? std::optional{consumer_at(ordered_at(*number))} : std::nullopt;
}

void stream_value::put_consumer(generation now, std::uint64_t group, consumer& changed) {
  std::string rest;
  append_short(rest, static_cast<std::uint64_t>(changed.seen));
  rest += changed.name;
  if (changed.number == 0)
    changed.number = put_name(now, group, changed.name);
  put(now, members, key_of(changed.number), rest);
  if (changed.active)
    put(now, members, key_of_activity(changed.number), key_of(static_cast<std::uint64_t>(*changed.active)));
  else
    erase_key(now, members, key_of_activity(changed.number));
}

void stream_value::erase_consumer(generation now, std::uint64_t group, std::uint64_t number) {
  // The walk is over `held_ids`, which stay as they are meanwhile.
  walk_held(group, number, {},
            [&](const delivery& each) { return erase_key(now, deliveries, key_of(group, each.id)), true; });
  erase_at(now, held_ids, first_of(held_ids, number), held_count(number));
  erase_key(now, names, key_of(group, consumer_at(number).name));
  erase_key(now, members, key_of_activity(number));
  erase_key(now, members, key_of(number));
}

void stream_value::merge_groups(generation now, const stream_value& part) {
  part.walk_groups([&](const group& theirs) {
    auto ours = theirs;
    ours.number = find_group(theirs.name).value_or(group{}).number;
    put_group(now, ours);
    part.walk_consumers(theirs.number, [&](const consumer& their_consumer) {
      auto our_consumer = their_consumer;
      our_consumer.number = find_consumer(ours.number, their_consumer.name).value_or(consumer{}).number;
      put_consumer(now, ours.number, our_consumer);
      part.walk_held(theirs.number, their_consumer.number, {}, [&](delivery each) {
        each.consumer = our_consumer.number;
        put_delivery(now, ours.number, each);
        return true;
      });
    });
  });
}

// -- deliveries -------------------------------------------------------------------------------------------------------

stream_value::delivery stream_value::delivery_of(std::string_view item) {
  item_reader parts{item};
  parts.ordered();
  delivery found{parts.id()};
  found.consumer = parts.number();
  found.time = static_cast<std::int64_t>(parts.number());
  found.count = parts.number();
  return found;
}

stream_id stream_value::held_id_of(std::string_view item) {
  item_reader parts{item};
  parts.ordered();
  return parts.id();
}

std::optional<stream_value::delivery> stream_value::find_delivery(std::uint64_t group, stream_id id) const {
  const auto at = spot_of(deliveries, key_of(group, id));
  return at.is_there ? std::optional{delivery_of(rows_[deliveries].at(at.place))} : std::nullopt;
}

void stream_value::put_delivery(generation now, std::uint64_t group, const delivery& changed) {
  auto item = key_of(group, changed.id);
  const auto at = spot_of(deliveries, item);
  const auto before = at.is_there ? delivery_of(rows_[deliveries].at(at.place)).consumer : 0;
  if (before != changed.consumer) {
    if (at.is_there)
      erase_key(now, held_ids, key_of(before, changed.id));
    put(now, held_ids, key_of(changed.consumer, changed.id), {});
  }
  append_short(item, changed.consumer);
  append_short(item, static_cast<std::uint64_t>(changed.time));
  append_short(item, changed.count);
  put_at(now, deliveries, at, item);
}

bool stream_value::erase_delivery(generation now, std::uint64_t group, stream_id id) {
  const auto old = find_delivery(group, id);
  if (old) {
    erase_key(now, held_ids, key_of(old->consumer, id));
    erase_key(now, deliveries, key_of(group, id));
  }
  return old.has_value();
}

} // namespace troupe::kv
