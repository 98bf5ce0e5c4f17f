// A stream's payload: its entries in blocks, each with its id (two numbers of 8 bytes, the highest byte first) and a
// listpack; how many entries there are; what the stream knows of its past; its groups. A listpack begins with
//
//     entries | those of them that were deleted since | number of fields | fields | 0
//
// where the fields are those of the first entry. Behind that stands for each entry
//
//     marks | ms and seq of its id, less the block's | number of fields | fields and values by turns | items it took
//
// or, if it has the first entry's fields, its values alone.
#include "app/commands/rdb/dump_stream.hpp"

#include "app/kv/command.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::commands::dump {

namespace {

using kv::stream_id;
using kv::stream_value;
using delivery = stream_value::delivery;

constexpr std::int64_t is_deleted = 1;
constexpr std::int64_t has_first_fields = 2;

constexpr std::size_t id_bytes = 16;
constexpr auto not_known = std::numeric_limits<std::uint64_t>::max(); // How many entries a group has read.

/// What the last item of an entry says.
std::int64_t items_of_entry(std::size_t fields, bool has_its_own) {
  return static_cast<std::int64_t>(has_its_own ? 2 * fields + 4 : fields + 3);
}

// -- writing ----------------------------------------------------------------------------------------------------------

void append_id(std::string& out, stream_id id) {
  append_length(out, id.ms);
  append_length(out, id.seq);
}

void append_ordered(std::string& out, stream_id id) {
  kv::append_ordered(out, id.ms);
  kv::append_ordered(out, id.seq);
}

/// Fields and values by turns.
void split(std::string_view parts, std::vector<std::string_view>& out) {
  out.clear();
  for (kv::command_reader each{parts}; const auto part = each.next();)
    out.push_back(*part);
}

bool has_fields(const std::vector<std::string_view>& parts, const std::vector<std::string_view>& of) {
  if (parts.size() != of.size())
    return false;
  for (std::size_t i = 0; i < parts.size(); i += 2)
    if (parts[i] != of[i])
      return false;
  return true;
}

/// The entries from one place to another. The block began with `first`, which may be gone.
void append_block(std::string& out, const stream_value& stream, stream_id first, std::uint64_t from, std::uint64_t to) {
  std::vector<std::string_view> its_parts;
  split(stream.at(from).parts, its_parts);
  listpack_writer block;
  block.append(static_cast<std::int64_t>(to - from));
  block.append(0);
  block.append(static_cast<std::int64_t>(its_parts.size() / 2));
  for (std::size_t i = 0; i < its_parts.size(); i += 2)
    block.append(its_parts[i]);
  block.append(0);
  std::vector<std::string_view> parts;
  stream.walk(from, [&](const stream_value::entry& each) {
    split(each.parts, parts);
    const bool has_its_own = !has_fields(parts, its_parts);
    block.append(has_its_own ? 0 : has_first_fields);
    block.append(static_cast<std::int64_t>(each.id.ms - first.ms));
    block.append(static_cast<std::int64_t>(each.id.seq - first.seq));
    if (has_its_own)
      block.append(static_cast<std::int64_t>(parts.size() / 2));
    for (std::size_t i = 0; i < parts.size(); ++i)
      if (has_its_own || i % 2 != 0)
        block.append(parts[i]);
    block.append(items_of_entry(parts.size() / 2, has_its_own));
    return ++from < to;
  });
  std::string id;
  append_ordered(id, first);
  append_string(out, id);
  append_string(out, block.take());
}

void append_entries(std::string& out, const stream_value& stream) {
  std::vector<stream_id> firsts;
  stream.walk_blocks([&](stream_id first) { firsts.push_back(first); });
  append_length(out, firsts.size());
  for (std::size_t i = 0; i < firsts.size(); ++i)
    append_block(out, stream, firsts[i], stream.first_from(firsts[i]),
                 i + 1 < firsts.size() ? stream.first_from(firsts[i + 1]) : stream.size());
}

void append_group(std::string& out, const stream_value& stream, const stream_value::group& group) {
  append_string(out, group.name);
  append_id(out, group.last);
  append_length(out, group.read ? static_cast<std::uint64_t>(*group.read) : not_known);
  append_length(out, stream.delivery_count(group.number));
  stream.walk_deliveries(group.number, {}, [&](const delivery& each) {
    append_ordered(out, each.id);
    append_number(out, static_cast<std::uint64_t>(each.time), 8);
    append_length(out, each.count);
    return true;
  });
  append_length(out, stream.consumer_count(group.number));
  stream.walk_consumers(group.number, [&](const stream_value::consumer& consumer) {
    append_string(out, consumer.name);
    append_number(out, static_cast<std::uint64_t>(consumer.seen), 8);
    append_length(out, stream.held_count(consumer.number));
    stream.walk_held(group.number, consumer.number, {},
                     [&](const delivery& each) { return append_ordered(out, each.id), true; });
  });
}

} // namespace

void append_stream(std::string& out, const stream_value& stream) {
  append_entries(out, stream);
  append_length(out, stream.size());
  append_id(out, stream.last);
  append_id(out, stream.size() > 0 ? stream.at(0).id : stream_id{});
  append_id(out, stream.greatest_deleted);
  append_length(out, stream.added);
  append_length(out, stream.group_count());
  stream.walk_groups([&](const stream_value::group& each) { append_group(out, stream, each); });
}

// -- reading ----------------------------------------------------------------------------------------------------------

namespace {

stream_id id_from(reader& from) {
  const auto ms = from.length();
  return {ms, from.length()};
}

stream_id ordered_id(std::string_view bytes) {
  return {kv::ordered_at(bytes), kv::ordered_at(bytes.substr(id_bytes / 2))};
}

/// Times and counts are never negative.
std::int64_t as_signed(std::uint64_t number) {
  require(number <= std::numeric_limits<std::int64_t>::max());
  return static_cast<std::int64_t>(number);
}

/// The items of a block, which must be there.
class block_reader {
public:
  explicit block_reader(std::string_view listpack) : items_{listpack} {}

  [[nodiscard]] bool any() { return items_.next(item_); }
  /// The item that `any` has found.
  [[nodiscard]] std::int64_t found_number() const {
    const auto number = strict_integer(item_);
    require(number.has_value());
    return *number;
  }
  [[nodiscard]] const std::string& text() {
    require(any());
    return item_;
  }
  [[nodiscard]] std::int64_t number() {
    require(any());
    return found_number();
  }
  [[nodiscard]] std::size_t count() {
    return static_cast<std::size_t>(as_signed(static_cast<std::uint64_t>(number())));
  }

private:
  listpack_reader items_;
  std::string item_;
};

/// A block as a stream of its own. Its entries come behind `last`.
stream_value block_from(reader& from, stream_id last, kv::generation now) {
  const auto key = from.string();
  require(key.size() == id_bytes);
  const auto first = ordered_id(key);
  const auto listpack = from.string();
  block_reader items{listpack};
  const auto present = items.count();
  auto deleted = items.count();
  std::vector<std::string> fields;
  for (auto left = items.count(); left > 0; --left)
    fields.push_back(items.text());
  require(items.number() == 0);

  stream_value block;
  bool begins_with_gone = false;
  std::vector<std::string> parts;
  while (items.any()) {
    const auto marks = items.found_number();
    require(marks >= 0 && marks <= (is_deleted | has_first_fields));
    stream_id id = first;
    id.ms += static_cast<std::uint64_t>(items.number());
    id.seq += static_cast<std::uint64_t>(items.number());
    const bool has_its_own = (marks & has_first_fields) == 0;
    const auto count = has_its_own ? items.count() : fields.size();
    require(count > 0);
    parts.clear();
    for (std::size_t i = 0; i < count; ++i) {
      if (!has_its_own)
        from.grow(fields[i].size());
      parts.push_back(has_its_own ? items.text() : fields[i]);
      parts.push_back(items.text());
    }
    require(items.number() == items_of_entry(count, has_its_own));
    if ((marks & is_deleted) != 0) {
      require(deleted-- > 0);
      continue;
    }
    const std::vector<std::string_view> its_parts{parts.begin(), parts.end()};
    if (block.size() == 0 && id != first) { // The block keeps the id that it began with.
      require(id > first && first > last);
      begins_with_gone = true;
      auto small = its_parts;
      for (std::size_t i = 1; i < small.size(); i += 2)
        small[i] = {};
      block.add(now, first, small);
    }
    require(id > last);
    last = id;
    block.add(now, id, its_parts);
  }
  if (begins_with_gone)
    block.erase(now, first);
  require(present > 0 && block.size() == present && deleted == 0);
  return block;
}

/// So that XTRIM and XINFO find the same blocks as before, each is filled by itself.
stream_value entries_from(reader& from, kv::generation now) {
  std::vector<kv::sequence> rows(stream_value::rows_for({}));
  stream_id last;
  for (auto left = from.length(); left > 0; --left) {
    const auto block = block_from(from, last, now);
    last = block.last;
    const auto its_rows = block.rows();
    for (std::size_t i = 0; i < rows.size(); ++i)
      its_rows[i].walk(0, [&](std::string_view item) { return rows[i].push_back(now, item), true; });
  }
  auto stream = stream_value::from_rows(stream_value{}.about(), std::move(rows), now);
  stream.last = last;
  return stream;
}

/// In the order of their ids, and not yet said to whom.
std::vector<delivery> deliveries_from(reader& from) {
  std::vector<delivery> all;
  for (auto left = from.length(); left > 0; --left) {
    delivery each{ordered_id(from.bytes(id_bytes))};
    each.time = as_signed(number_at(from.bytes(8), 0, 8));
    each.count = static_cast<std::uint64_t>(as_signed(from.length()));
    require(all.empty() || all.back().id < each.id);
    all.push_back(each);
  }
  return all;
}

void add_group_from(reader& from, stream_form form, stream_value& stream, kv::generation now) {
  const auto name = from.string();
  require(!stream.find_group(name));
  stream_value::group group{name, id_from(from), std::nullopt};
  if (form == stream_form::before_7)
    group.read = stream.added_up_to(group.last);
  else if (const auto read = from.length(); read != not_known)
    group.read = as_signed(read);
  stream.put_group(now, group);

  auto deliveries = deliveries_from(from);
  auto open = deliveries.size();
  for (auto consumers = from.length(); consumers > 0; --consumers) {
    const auto its_name = from.string();
    require(!stream.find_consumer(group.number, its_name));
    stream_value::consumer consumer{its_name, as_signed(number_at(from.bytes(8), 0, 8))};
    stream.put_consumer(now, group.number, consumer);
    if (form == stream_form::of_7_2)
      static_cast<void>(from.bytes(8)); // When it was given something last: Redis 7.0 does not keep that.
    for (auto held = from.length(); held > 0; --held) {
      const auto id = ordered_id(from.bytes(id_bytes));
      const auto found = std::lower_bound(deliveries.begin(), deliveries.end(), id,
                                          [](const delivery& each, stream_id wanted) { return each.id < wanted; });
      require(found != deliveries.end() && found->id == id && found->consumer == 0);
      found->consumer = consumer.number;
      stream.put_delivery(now, group.number, *found);
      --open;
    }
  }
  require(open == 0);
}

} // namespace

stream_value stream_from(reader& from, stream_form form, kv::generation now) {
  auto stream = entries_from(from, now);
  require(from.length() == stream.size());
  const auto last = id_from(from);
  require(last >= stream.last);
  stream.last = last;
  stream.added = stream.size();
  if (form != stream_form::before_7) {
    static_cast<void>(id_from(from)); // Of the first entry.
    stream.greatest_deleted = id_from(from);
    stream.added = static_cast<std::uint64_t>(as_signed(from.length()));
    require(stream.added >= stream.size());
  }
  for (auto groups = from.length(); groups > 0; --groups)
    add_group_from(from, form, stream, now);
  return stream;
}

} // namespace troupe::commands::dump
