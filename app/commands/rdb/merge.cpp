#include "app/commands/rdb/merge.hpp"

#include "app/commands/rdb/dump_values.hpp"
#include "app/kv/stream.hpp"
#include "app/kv/values.hpp"

#include <string>

namespace troupe::commands {

namespace {

void merge_elements(kv::generation now, kv::list_value& into, const kv::list_value& part) {
  part.items().walk(0, [&](std::string_view item) { return into.push_back(now, item), true; });
}

void merge_elements(kv::generation now, kv::set_value& into, const kv::set_value& part) {
  part.walk([&](std::string_view member) { return into.add(now, member), true; });
}

void merge_elements(kv::generation now, kv::sorted_set_value& into, const kv::sorted_set_value& part) {
  part.walk([&](const kv::sorted_set_value::entry& each) { return into.put(now, each.member, each.score), true; });
}

void merge_elements(kv::generation now, kv::hash_value& into, const kv::hash_value& part) {
  part.fields.walk([&](const kv::field_map::entry& each) {
    into.fields.put(now, each.field, each.value);
    into.set_deadline(now, each.field, part.deadline(each.field));
    return true;
  });
}

void merge_elements(kv::generation now, kv::stream_value& into, const kv::stream_value& part) {
  into.merge(now, part);
}

template <class T>
void merge_collection(call& c, const kv::record& part) {
  if (part.size() == 0 && T::of != kv::kind::stream)
    return;
  auto value = c.open<T>(c[2]);
  merge_elements(value.now(), *value, part.as<T>());
}

/// `pieces` is the key that the command removes afterwards, or null.
void merge_into_key(call& c, std::string_view payload, const kv::record* pieces = nullptr) {
  auto from = dump::reader_of(payload, dump::origin::merge, c.knows_newer());
  from.grows_for = &c;
  const auto part = dump::value_from(from, c.db.now(), {});
  c.require_memory(part.live_bytes(), pieces);
  switch (part.what()) {
  case kv::kind::string:
    static_cast<void>(c.string(c[2])); // Refuses another type.
    return c.db.put_in_place(c[2], part.value());
  case kv::kind::list: return merge_collection<kv::list_value>(c, part);
  case kv::kind::set: return merge_collection<kv::set_value>(c, part);
  case kv::kind::sorted_set: return merge_collection<kv::sorted_set_value>(c, part);
  case kv::kind::hash: return merge_collection<kv::hash_value>(c, part);
  case kv::kind::stream: return merge_collection<kv::stream_value>(c, part);
  }
}

} // namespace

void merge_payload(call& c) {
  merge_into_key(c, c[3]);
  c.reply.ok();
}

void merge_pieces(call& c) {
  const auto* pieces = c.find<kv::list_value>(c[3]);
  if (pieces == nullptr)
    call::refuse(no_such_key);
  if (c[2] == c[3])
    call::refuse("ERR source and destination objects are the same");
  std::string payload;
  pieces->items().walk(0, [&](std::string_view piece) {
    if (payload.size() + piece.size() > most_merged_bytes)
      call::refuse_at_limit("ERR the pieces exceed the limit of 128 MiB; merge the value in smaller parts");
    payload += piece;
    return true;
  });
  merge_into_key(c, payload, c.db.find(c[3]));
  c.db.erase(c[3]);
  c.reply.ok();
}

} // namespace troupe::commands
