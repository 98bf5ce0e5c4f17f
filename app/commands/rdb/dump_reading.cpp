#include "app/commands/call.hpp"
#include "app/commands/rdb/dump_old_rows.hpp"
#include "app/commands/rdb/dump_stream.hpp"
#include "app/commands/rdb/dump_values.hpp"
#include "app/kv/stream.hpp"
#include "app/kv/values.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/numbers.hpp"

#include <bit>
#include <cmath>
#include <limits>
#include <optional>
#include <utility>

namespace troupe::commands::dump {

namespace {

/// The key's record, while its value is being filled.
template <class T>
class filled {
public:
  filled(kv::generation now, std::string_view key, const splitting& split)
      : now{now}, key_{key}, split_{split}, made_{now, key, T::of} {}

  /// Returns the value to which an element of so many bytes is added. Hands over a part that is full first.
  T& with_capacity_for(std::size_t bytes) {
    constexpr std::size_t overhead = 8;
    if (bytes_ > 0 && bytes_ + bytes > split_.bytes) {
      split_.take(std::exchange(made_, {now, key_, T::of}));
      bytes_ = 0;
    }
    bytes_ += bytes + overhead;
    return made_.change<T>();
  }

  /// Redis refuses an empty value in RESTORE, and skips it in a file.
  kv::record done(const reader& from) {
    require(made_.size() > 0 || !from.is_strict());
    return std::move(made_);
  }

  const kv::generation now;

private:
  std::string_view key_;
  const splitting& split_;
  kv::record made_;
  std::size_t bytes_ = 0;
};

/// Calls `see(item)` with what is in a row: a listpack, ziplist or zipmap, as `Row` says.
template <class Row, class F>
void walk(std::string_view bytes, F see) {
  Row items{bytes};
  for (std::string item; items.next(item);)
    see(item);
}

/// Calls `see(first, second)` with what is in a row in pairs.
template <class Row, class F>
void walk_pairs(std::string_view bytes, F see) {
  Row items{bytes};
  std::string first;
  std::string second;
  while (items.next(first)) {
    require(items.next(second));
    see(first, second);
  }
}

// -- lists ------------------------------------------------------------------------------------------------------------

// Equal items may be compressed to next to nothing, but adding each takes time. Beyond so many, each counts as bytes.
constexpr std::uint64_t most_free_items = 2'000'000;
constexpr std::uint64_t bytes_of_item = 20;

kv::record list_from(reader& from, form how, filled<kv::list_value> list) {
  const auto add = [&](std::string_view item) {
    auto& value = list.with_capacity_for(item.size());
    if (value.size() >= most_free_items)
      from.grow(bytes_of_item);
    value.push_back(list.now, item);
  };
  if (how == form::small_list_old) {
    walk<ziplist_reader>(from.string(), add);
    return list.done(from);
  }
  for (auto left = from.length(); left > 0; --left) {
    const auto what = how == form::list ? from.length() : one_item;
    require(what == one_item || what == many_items);
    const auto piece = from.string();
    if (how == form::pieced_list_old)
      walk<ziplist_reader>(piece, add);
    else if (what == many_items)
      walk<listpack_reader>(piece, add);
    else
      add(piece);
  }
  return list.done(from);
}

// -- sets -------------------------------------------------------------------------------------------------------------

void add_member(filled<kv::set_value>& set, std::string_view member) {
  require(set.with_capacity_for(member.size()).add(set.now, member));
}

kv::record set_from(reader& from, filled<kv::set_value> set) {
  for (auto left = from.length(); left > 0; --left)
    add_member(set, from.string());
  return set.done(from);
}

kv::record small_set_from(reader& from, filled<kv::set_value> set) {
  walk<listpack_reader>(from.string(), [&](std::string_view member) { add_member(set, member); });
  return set.done(from);
}

kv::record integers_from(reader& from, filled<kv::set_value> set) {
  constexpr std::size_t head_bytes = 8;
  const auto integers = from.string();
  require(integers.size() >= head_bytes);
  const auto size = number_at(integers, 0, 4);
  require((size == 2 || size == 4 || size == 8) && integers.size() == head_bytes + size * number_at(integers, 4, 4));
  for (auto at = head_bytes; at < integers.size(); at += size)
    add_member(set, std::to_string(signed_of(number_at(integers, at, size), size)));
  return set.done(from);
}

// -- sorted sets ------------------------------------------------------------------------------------------------------

/// A score as Redis before 4.0 wrote it: its length and text, or what it is in the place of the length.
std::optional<double> old_score_from(reader& from) {
  constexpr std::uint8_t not_a_number = 253;
  constexpr std::uint8_t infinite = 254; // And 255 the negative one.
  const auto size = from.byte();
  if (size < not_a_number)
    return real_of(from.bytes(size));
  require(size != not_a_number);
  constexpr auto infinity = std::numeric_limits<double>::infinity();
  return size == infinite ? infinity : -infinity;
}

kv::record sorted_set_from(reader& from, form how, filled<kv::sorted_set_value> set) {
  const auto put = [&](std::string_view member, std::optional<double> score) {
    require(score && !std::isnan(*score) && set.with_capacity_for(member.size()).put(set.now, member, *score));
  };
  const auto put_text = [&](std::string_view member, std::string_view score) { put(member, real_of(score)); };
  if (how == form::small_sorted_set) {
    walk_pairs<listpack_reader>(from.string(), put_text);
  } else if (how == form::small_sorted_set_old) {
    walk_pairs<ziplist_reader>(from.string(), put_text);
  } else {
    for (auto left = from.length(); left > 0; --left) {
      const auto member = from.string();
      put(member,
          how == form::sorted_set_old ? old_score_from(from) : std::bit_cast<double>(number_at(from.bytes(8), 0, 8)));
    }
  }
  return set.done(from);
}

// -- hashes -----------------------------------------------------------------------------------------------------------

kv::record hash_from(reader& from, form how, filled<kv::hash_value> hash) {
  const auto put = [&](std::string_view field, std::string_view value) {
    require(
        hash.with_capacity_for(field.size() + value.size()).fields.put(hash.now, field, value, from.small_hash_bytes));
  };
  if (how == form::small_hash) {
    walk_pairs<listpack_reader>(from.string(), put);
  } else if (how == form::small_hash_old) {
    walk_pairs<ziplist_reader>(from.string(), put);
  } else if (how == form::zipmap_hash_old) {
    walk_pairs<zipmap_reader>(from.string(), put);
  } else {
    for (auto left = from.length(); left > 0; --left) {
      const auto field = from.string();
      put(field, from.string());
    }
  }
  return hash.done(from);
}

kv::record expiring_hash_from(reader& from, form how, filled<kv::hash_value> hash) {
  constexpr auto latest = static_cast<std::uint64_t>(kv::hash_value::latest_deadline);
  const auto put = [&](std::string_view field, std::string_view value, std::uint64_t deadline) {
    from.grow(deadline != 0 ? 2 * field.size() : 0);
    auto& into = hash.with_capacity_for(field.size() + value.size());
    require(into.fields.put(hash.now, field, value, from.small_hash_bytes));
    into.set_deadline(hash.now, field, static_cast<std::int64_t>(std::min(deadline, latest)));
  };
  const auto take_time = [&from] { return number_at(from.bytes(8), 0, 8); };
  const auto first = how >= form::expiring_hash ? take_time() : 1;
  if (how == form::small_expiring_hash || how == form::small_expiring_hash_early) {
    const auto bytes = from.string();
    listpack_reader items{bytes};
    for (std::string field, value, time; items.next(field);) {
      require(items.next(value) && items.next(time));
      const auto deadline = strict_integer(time).value_or(-1);
      require(deadline >= 0);
      put(field, value, static_cast<std::uint64_t>(deadline));
    }
    return hash.done(from);
  }
  for (auto left = from.length(); left > 0; --left) {
    const auto distance = from.is_of_valkey ? 0 : from.length(); // From `first`, plus one. 0: no deadline.
    const auto field = from.string();
    const auto value = from.string();
    const auto deadline = from.is_of_valkey ? take_time() : first + distance - 1;
    const bool has_none = from.is_of_valkey ? deadline == ~std::uint64_t{} : distance == 0;
    require(has_none || (deadline | distance) >> 63 == 0);
    put(field, value, has_none ? 0 : std::max<std::uint64_t>(deadline, 1));
  }
  return hash.done(from);
}

constexpr std::size_t footer_bytes = 10; // The version, and the checksum of all before that.

std::uint64_t version_of(std::string_view payload) {
  return payload.size() < footer_bytes ? 0 : number_at(payload, payload.size() - footer_bytes, 2);
}

} // namespace

bool is_newer(std::string_view payload) {
  const auto version = version_of(payload);
  return (version > payload_version && version <= newest_version) || version == valkey_version;
}

std::string_view body_of(std::string_view payload, bool knows_newer) {
  const auto end = payload.size() - footer_bytes;
  const bool is_known = version_of(payload) <= payload_version || (knows_newer && is_newer(payload));
  if (payload.size() < footer_bytes || !is_known
      || number_at(payload, end + 2, 8) != checksum(payload.substr(0, end + 2)))
    call::refuse("ERR DUMP payload version or checksum are wrong");
  return payload.substr(0, end);
}

reader reader_of(std::string_view payload, origin from, bool knows_newer) {
  reader made{body_of(payload, knows_newer), from};
  made.has_newer_forms = is_newer(payload);
  made.is_of_valkey = version_of(payload) == valkey_version;
  return made;
}

kv::record value_from(reader& from, kv::generation now, std::string_view key) {
  const auto how = static_cast<form>(from.byte());
  require(how <= form::stream || from.has_newer_forms); // That is the last one of Redis 7.0.
  require(how <= form::expiring_hash_of_valkey || !from.is_of_valkey);
  return value_from(from, how, now, key);
}

kv::record value_from(reader& from, form how, kv::generation now, std::string_view key, const splitting& split) {
  switch (how) {
  case form::string: return {now, key, from.string()};
  case form::list_old:
  case form::small_list_old:
  case form::pieced_list_old:
  case form::list: return list_from(from, how, {now, key, split});
  case form::set: return set_from(from, {now, key, split});
  case form::integers: return integers_from(from, {now, key, split});
  case form::sorted_set_old:
  case form::small_sorted_set_old:
  case form::small_sorted_set:
  case form::sorted_set: return sorted_set_from(from, how, {now, key, split});
  case form::zipmap_hash_old:
  case form::small_hash_old:
  case form::small_hash:
  case form::hash: return hash_from(from, how, {now, key, split});
  case form::expiring_hash_of_valkey:
  case form::small_expiring_hash_early:
  case form::expiring_hash:
  case form::small_expiring_hash: return expiring_hash_from(from, how, {now, key, split});
  case form::small_set: return small_set_from(from, {now, key, split});
  case form::stream_old:
  case form::stream:
  case form::stream_of_7_2:
  case form::stream_of_8_6:
  case form::stream_of_8_8: return stream_from(from, how, now, key, split);
  }
  refuse_format();
}

} // namespace troupe::commands::dump
