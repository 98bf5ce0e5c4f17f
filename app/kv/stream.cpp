#include "app/kv/stream.hpp"

#include "app/kv/command.hpp"
#include "app/kv/hash.hpp"
#include "app/kv/stream_items.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>
#include <bit>
#include <stdexcept>
#include <utility>

namespace troupe::kv {

std::optional<stream_id> id_after(stream_id id) {
  if (id == greatest_id)
    return std::nullopt;
  ++id.seq;
  id.ms += id.seq == 0 ? 1 : 0;
  return id;
}

std::optional<stream_id> id_before(stream_id id) {
  if (id == stream_id{})
    return std::nullopt;
  id.ms -= id.seq == 0 ? 1 : 0;
  --id.seq;
  return id;
}

// -- rows -------------------------------------------------------------------------------------------------------------

std::uint64_t stream_value::place_of(row in, std::string_view key) const {
  const auto after_key = in == names ? rank_bytes : 0;
  return rows_[in].first_not_before(
      ordered_at(key), [&](std::string_view item) { return item.substr(0, item.size() - after_key) < key; });
}

stream_value::spot stream_value::spot_of(row in, std::string_view key) const {
  const auto place = place_of(in, key);
  if (place == rows_[in].size())
    return {place, false};
  const auto item = rows_[in].at(place);
  return {place, item.starts_with(key) && (in != names || item.size() == key.size() + rank_bytes)};
}

std::optional<std::string_view> stream_value::rest_of(row in, std::string_view key) const {
  const auto at = spot_of(in, key);
  return at.is_there ? std::optional{rows_[in].at(at.place).substr(key.size())} : std::nullopt;
}

std::uint64_t stream_value::first_of(row in, std::uint64_t owner, stream_id from) const {
  return place_of(in, from == stream_id{} ? key_of(owner) : key_of(owner, from));
}

std::uint64_t stream_value::count_of(row in, std::uint64_t owner) const {
  return rows_[in].is_empty() ? 0 : first_of(in, owner + 1) - first_of(in, owner);
}

namespace {

std::uint64_t item_sum(std::size_t row, std::string_view item) {
  return entry_hash(row, words_sum(item), item.size());
}

} // namespace

void stream_value::put_at(generation now, row in, spot at, std::string_view item) {
  if (at.is_there) {
    sum_ -= item_sum(in, rows_[in].at(at.place));
    rows_[in].replace(now, at.place, item);
  } else {
    rows_[in].insert(now, at.place, item);
  }
  sum_ += item_sum(in, item);
}

void stream_value::put(generation now, row in, std::string_view key, std::string_view rest) {
  put_at(now, in, spot_of(in, key), std::string{key}.append(rest));
}

void stream_value::erase_at(generation now, row in, std::uint64_t place, std::uint64_t count) {
  if (count == 0)
    return;
  auto left = count;
  rows_[in].walk(place, [&](std::string_view item) {
    sum_ -= item_sum(in, item);
    return --left > 0;
  });
  rows_[in].erase(now, place, count);
}

bool stream_value::erase_key(generation now, row in, std::string_view key) {
  const auto at = spot_of(in, key);
  erase_at(now, in, at.place, at.is_there ? 1 : 0);
  return at.is_there;
}

// -- entries ----------------------------------------------------------------------------------------------------------

stream_value::entry stream_value::entry_of(std::string_view item) {
  item_reader parts{item};
  const auto id = parts.id();
  return {id, parts.rest()};
}

std::uint64_t stream_value::first_from(stream_id id) const {
  return place_of(entries, key_of(id));
}

std::optional<stream_value::entry> stream_value::find(stream_id id) const {
  const auto parts = rest_of(entries, key_of(id));
  return parts ? std::optional{entry{id, *parts}} : std::nullopt;
}

namespace {

std::string entry_item(stream_id id, std::span<const std::string_view> parts) {
  auto item = key_of(id);
  for (const auto part : parts)
    append_argument(item, part);
  return item;
}

} // namespace

void stream_value::add(generation now, stream_id id, std::span<const std::string_view> parts,
                       std::uint64_t block_entries) {
  note_in_block(now, id, parts, block_entries);
  put_at(now, entries, {size(), false}, entry_item(id, parts));
  last = id;
  ++added;
}

void stream_value::insert(generation now, stream_id id, std::span<const std::string_view> parts) {
  if (id > last)
    return add(now, id, parts);
  insert_item(now, entry_item(id, parts));
  added = std::max(added, size());
}

bool stream_value::erase(generation now, stream_id id) {
  if (!erase_key(now, entries, key_of(id)))
    return false;
  greatest_deleted = std::max(greatest_deleted, id);
  const auto block = block_of(id);
  if (before_block(block) == before_block(block + 1))
    erase_at(now, block_starts, block, 1);
  return true;
}

void stream_value::erase_first(generation now, std::uint64_t count) {
  if (count == 0)
    return;
  erase_at(now, entries, 0, count);
  erase_at(now, block_starts, 0, size() == 0 ? blocks() : block_of(at(0).id));
}

bool stream_value::has_gap_from(stream_id id) const {
  return size() > 0 && id <= greatest_deleted && at(0).id <= greatest_deleted;
}

std::optional<std::int64_t> stream_value::added_up_to(stream_id id) const {
  const auto all = static_cast<std::int64_t>(added);
  if (all == 0 || id == last || (size() == 0 && id < last))
    return all;
  if (id > last || size() == 0)
    return std::nullopt;
  const auto first = at(0).id;
  if (id > first || has_gap_from(first))
    return std::nullopt;
  return static_cast<std::int64_t>(added - size() + (id == first ? 1 : 0));
}

// -- blocks: as many entries as Redis packs into one piece with its default settings ----------------------------------

namespace {

constexpr std::uint64_t most_in_block = 100;
constexpr std::uint64_t most_block_bytes = 4096;

/// What a block was given, whether or not it is still there.
struct block {
  stream_id first;
  stream_id last;
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0; ///< What it takes in Redis.
  std::string_view fields; ///< Of the first entry: those with the same take less.
};

block block_in(std::string_view item) {
  item_reader parts{item};
  block found;
  found.first = parts.id();
  found.last = parts.id();
  found.entries = parts.number();
  found.bytes = parts.number();
  found.fields = parts.rest();
  return found;
}

std::string block_item(const block& of) {
  auto item = key_of(of.first);
  item += key_of(of.last);
  append_short(item, of.entries);
  append_short(item, of.bytes);
  if (of.bytes < most_block_bytes) // Else there will be no other entry.
    item += of.fields;
  return item;
}

/// What an element of such a piece takes.
std::uint64_t listpack_bytes(std::int64_t number) {
  if (number >= 0 && number < 128)
    return 2;
  const auto bits = 65 - std::countl_zero(static_cast<std::uint64_t>(number < 0 ? ~number : number));
  return bits <= 13 ? 3 : bits <= 16 ? 4 : bits <= 24 ? 5 : bits <= 32 ? 6 : 10;
}

std::uint64_t listpack_bytes(std::string_view text) {
  if (const auto number = strict_integer(text))
    return listpack_bytes(*number);
  const auto whole = text.size() + (text.size() < 64 ? 1 : text.size() < 4096 ? 2 : 5);
  return whole + (whole < 128 ? 1 : whole < 16383 ? 2 : whole < 2097151 ? 3 : 4);
}

} // namespace

/// The block that an entry with this id is in, or was.
std::uint64_t stream_value::block_of(stream_id id) const {
  const auto at = spot_of(block_starts, key_of(id));
  return at.is_there ? at.place : at.place - 1;
}

/// How many entries stand before a block, or before the end.
std::uint64_t stream_value::before_block(std::uint64_t place) const {
  return place < blocks() ? first_from(block_in(rows_[block_starts].at(place)).first) : size();
}

void stream_value::note_in_block(generation now, stream_id id, std::span<const std::string_view> parts,
                                 std::uint64_t block_entries) {
  const auto count = static_cast<std::int64_t>(parts.size() / 2);
  std::uint64_t text_bytes = 0;
  std::uint64_t field_bytes = 0;
  std::uint64_t value_bytes = 0;
  std::string fields;
  for (std::size_t i = 0; i < parts.size(); i += 2) {
    text_bytes += parts[i].size() + parts[i + 1].size();
    field_bytes += listpack_bytes(parts[i]);
    value_bytes += listpack_bytes(parts[i + 1]);
    append_argument(fields, parts[i]);
  }
  auto its = blocks() > 0 ? block_in(rows_[block_starts].at(blocks() - 1)) : block{};
  const bool is_full = its.entries == 0 || (block_entries != 0 && its.entries >= block_entries)
      || its.bytes + text_bytes >= most_block_bytes;
  if (is_full)
    its = {id, id, 0, 7 + 2 + 2 + listpack_bytes(count) + field_bytes + 2, fields};
  const bool has_its_fields = its.fields == fields;
  its.last = id;
  ++its.entries;
  its.bytes += 2 + listpack_bytes(static_cast<std::int64_t>(id.ms - its.first.ms))
      + listpack_bytes(static_cast<std::int64_t>(id.seq - its.first.seq)) + value_bytes
      + listpack_bytes(has_its_fields ? count + 3 : 2 * count + 4)
      + (has_its_fields ? 0 : listpack_bytes(count) + field_bytes);
  put_at(now, block_starts, {blocks() - (is_full ? 0 : 1), !is_full}, block_item(its));
}

/// The entry joins the block before its id. If there is none, it gets a full block of its own.
void stream_value::insert_item(generation now, std::string_view item) {
  const auto id = entry_of(item).id;
  const bool has_block = blocks() > 0 && block_at(0) <= id;
  const auto place = has_block ? block_of(id) : 0;
  auto its = has_block ? block_in(rows_[block_starts].at(place)) : block{id, id, most_in_block, 0, {}};
  its.last = std::max(its.last, id);
  put_at(now, block_starts, {place, has_block}, block_item(its));
  put_at(now, entries, spot_of(entries, key_of(id)), item);
}

std::uint64_t stream_value::in_whole_blocks(std::uint64_t most) const {
  return most < size() ? before_block(block_of(at(most).id)) : size();
}

std::uint64_t stream_value::in_whole_blocks_before(stream_id id) const {
  const auto begin_before = place_of(block_starts, key_of(id));
  if (begin_before == 0)
    return 0;
  const bool ends_before = block_in(rows_[block_starts].at(begin_before - 1)).last < id;
  return before_block(begin_before - (ends_before ? 0 : 1));
}

// -- as a whole -------------------------------------------------------------------------------------------------------

void stream_value::merge(generation now, const stream_value& part) {
  if (size() == 0 || part.size() == 0 || part.block_at(0) > at(size() - 1).id) {
    for (const auto in : {entries, block_starts})
      part.rows_[in].walk(0, [&](std::string_view item) {
        put_at(now, in, {rows_[in].size(), false}, item);
        return true;
      });
  } else {
    part.rows_[entries].walk(0, [&](std::string_view item) { return insert_item(now, item), true; });
  }
  last = std::max(last, part.last);
  greatest_deleted = std::max(greatest_deleted, part.greatest_deleted);
  added = std::max({added, part.added, size()});
  merge_groups(now, part);
}

std::array<std::uint64_t, stream_value::head_numbers> stream_value::head() const {
  return {last.ms, last.seq, greatest_deleted.ms, greatest_deleted.seq, added, numbers_};
}

std::uint64_t stream_value::sum() const {
  auto sum = sum_;
  for (const auto number : head())
    sum = entry_hash(sum, number, sizeof number);
  return sum;
}

std::string stream_value::about() const {
  std::string numbers;
  for (const auto number : head())
    append_ordered(numbers, number);
  return numbers;
}

stream_value stream_value::from_rows(std::string_view about, std::vector<sequence> rows, generation) {
  if (about.size() != head_numbers * rank_bytes || rows.size() != row_count)
    throw std::runtime_error{"key-value snapshot: a stream has other parts than it should"};
  stream_value made;
  item_reader head{about};
  made.last.ms = head.ordered();
  made.last.seq = head.ordered();
  made.greatest_deleted.ms = head.ordered();
  made.greatest_deleted.seq = head.ordered();
  made.added = head.ordered();
  made.numbers_ = head.ordered();
  for (std::size_t i = 0; i < row_count; ++i) {
    const auto is_sound = rows[i].walk(0, [&](std::string_view item) {
      made.sum_ += item_sum(i, item);
      return item.size() >= (i == names ? 2 * rank_bytes : rank_bytes + 1);
    });
    if (!is_sound)
      throw std::runtime_error{"key-value snapshot: a part of a stream makes no sense"};
    made.rows_[i] = std::move(rows[i]);
  }
  return made;
}

} // namespace troupe::kv
