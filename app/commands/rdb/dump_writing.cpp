#include "app/commands/rdb/dump_stream.hpp"
#include "app/commands/rdb/dump_values.hpp"
#include "app/kv/stream.hpp"
#include "app/kv/values.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/numbers.hpp"

#include <bit>

namespace troupe::commands::dump {

namespace {

void append_list(std::string& out, const kv::list_value& list) {
  constexpr std::size_t most_bytes = 8192; // As in Redis, where a piece is rewritten as a whole.
  std::string pieces;
  std::uint64_t count = 0;
  listpack_writer piece;
  const auto finish = [&] {
    append_length(pieces, many_items);
    append_string(pieces, piece.take());
    ++count;
  };
  list.items().walk(0, [&](std::string_view item) {
    if (!piece.is_empty() && piece.size() + item.size() + 8 > most_bytes)
      finish();
    piece.append(item);
    return true;
  });
  finish();
  append_length(out, count);
  out += pieces;
}

void append_set(std::string& out, const kv::set_value& set, bool has_outgrown) {
  if (has_outgrown || !set.is_integers()) {
    out += static_cast<char>(form::set);
    append_length(out, set.size());
    set.walk([&](std::string_view member) { return append_string(out, member), true; });
    return;
  }
  // In their order, all in as many bytes as the one that needs the most.
  std::size_t size = 2;
  const auto walk = [&](auto see) {
    set.walk([&](std::string_view member) { return see(*strict_integer(member)), true; });
  };
  walk([&](std::int64_t number) {
    while (size < 8 && (number < -(std::int64_t{1} << (8 * size - 1)) || number >= std::int64_t{1} << (8 * size - 1)))
      size *= 2;
  });
  std::string integers;
  append_number(integers, size, 4);
  append_number(integers, set.size(), 4);
  walk([&](std::int64_t number) { append_number(integers, static_cast<std::uint64_t>(number), size); });
  out += static_cast<char>(form::integers);
  append_string(out, integers);
}

void append_sorted_set(std::string& out, const kv::sorted_set_value& set, bool has_outgrown) {
  if (!has_outgrown) {
    listpack_writer all;
    set.walk([&](const kv::sorted_set_value::entry& each) {
      all.append(each.member);
      all.append(plain_text_of(each.score));
      return true;
    });
    out += static_cast<char>(form::small_sorted_set);
    return append_string(out, all.take());
  }
  out += static_cast<char>(form::sorted_set);
  append_length(out, set.size());
  // The last one first: so Redis reads it faster.
  set.walk_back(
      [&](const kv::sorted_set_value::entry& each) {
        append_string(out, each.member);
        append_number(out, std::bit_cast<std::uint64_t>(each.score), 8);
        return true;
      },
      set.size() - 1);
}

void append_hash(std::string& out, const kv::hash_value& hash, bool has_outgrown) {
  if (!has_outgrown && !hash.has_deadlines()) {
    listpack_writer all;
    hash.fields.walk(
        [&](const kv::field_map::entry& each) { return all.append(each.field), all.append(each.value), true; });
    out += static_cast<char>(form::small_hash);
    return append_string(out, all.take());
  }
  out += static_cast<char>(hash.has_deadlines() ? form::expiring_hash : form::hash);
  if (hash.has_deadlines())
    append_number(out, static_cast<std::uint64_t>(hash.first_deadline()), 8);
  append_length(out, hash.size());
  hash.fields.walk([&](const kv::field_map::entry& each) { return append_field(out, hash, each), true; });
}

} // namespace

void append_field(std::string& out, const kv::hash_value& hash, const kv::field_map::entry& field) {
  if (const auto deadline = hash.deadline(field.field); hash.has_deadlines())
    append_length(out, static_cast<std::uint64_t>(deadline == 0 ? 0 : deadline - hash.first_deadline() + 1));
  append_string(out, field.field);
  append_string(out, field.value);
}

void append_value(std::string& out, const kv::record& of) {
  switch (of.what()) {
  case kv::kind::string: out += static_cast<char>(form::string); return append_string(out, of.value());
  case kv::kind::list: out += static_cast<char>(form::list); return append_list(out, of.as<kv::list_value>());
  case kv::kind::set: return append_set(out, of.as<kv::set_value>(), of.has_outgrown());
  case kv::kind::sorted_set: return append_sorted_set(out, of.as<kv::sorted_set_value>(), of.has_outgrown());
  case kv::kind::hash: return append_hash(out, of.as<kv::hash_value>(), of.has_outgrown());
  case kv::kind::stream:
    out += static_cast<char>(form::stream);
    for (stream_writer stream{of.as<kv::stream_value>()}; stream.append_next(out);) {
    }
  }
}

std::string payload_of(const kv::record& of) {
  std::string out;
  append_value(out, of);
  append_number(out, of.field_deadline() != 0 ? expiring_hash_version : payload_version, 2);
  append_number(out, checksum(out), 8);
  return out;
}

} // namespace troupe::commands::dump
