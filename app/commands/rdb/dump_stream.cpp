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

#include "app/commands/call.hpp"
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

/// Returns a visitor of pending entries. It passes a batch to `append`, and leaves the id of the next one in `next`.
template <class F>
auto batch_of(std::optional<stream_id>& next, F append) {
  return [&next, append, left = std::size_t{1024}](const delivery& each) mutable {
    if (left-- == 0)
      next = each.id;
    else
      append(each);
    return !next;
  };
}

} // namespace

bool stream_writer::append_next(std::string& out) {
  switch (step_) {
  case step::begin:
    append_length(out, stream_->blocks());
    step_ = step::blocks;
    break;
  case step::blocks: append_block_or_counters(out); break;
  case step::group:
    if (groups_ == stream_->group_count())
      return false;
    append_group(out);
    break;
  case step::pending: append_pending(out); break;
  case step::consumer: append_consumer(out); break;
  case step::held: append_held(out); break;
  }
  return true;
}

void stream_writer::append_block_or_counters(std::string& out) {
  const auto& stream = *stream_;
  if (blocks_ < stream.blocks()) {
    const auto first = stream.block_at(blocks_++);
    const auto end = blocks_ < stream.blocks() ? stream.first_from(stream.block_at(blocks_)) : stream.size();
    return append_block(out, stream, first, stream.first_from(first), end);
  }
  append_length(out, stream.size());
  append_id(out, stream.last);
  append_id(out, stream.size() > 0 ? stream.at(0).id : stream_id{});
  append_id(out, stream.greatest_deleted);
  append_length(out, stream.added);
  append_length(out, stream.group_count());
  step_ = step::group;
}

void stream_writer::append_group(std::string& out) {
  const auto group = stream_->nth_group(groups_++);
  append_string(out, group.name);
  append_id(out, group.last);
  append_length(out, group.read ? static_cast<std::uint64_t>(*group.read) : not_known);
  append_length(out, stream_->delivery_count(group.number));
  group_ = group.number;
  consumers_ = 0;
  step_ = step::pending;
}

void stream_writer::append_pending(std::string& out) {
  std::optional<stream_id> next;
  stream_->walk_deliveries(group_, next_pending_, batch_of(next, [&](const delivery& each) {
                             append_ordered(out, each.id);
                             append_number(out, static_cast<std::uint64_t>(each.time), 8);
                             append_length(out, each.count);
                           }));
  next_pending_ = next.value_or(stream_id{});
  if (next)
    return;
  append_length(out, stream_->consumer_count(group_));
  step_ = step::consumer;
}

void stream_writer::append_consumer(std::string& out) {
  if (consumers_ == stream_->consumer_count(group_)) {
    step_ = step::group;
    return;
  }
  const auto consumer = stream_->nth_consumer(group_, consumers_++);
  append_string(out, consumer.name);
  append_number(out, static_cast<std::uint64_t>(consumer.seen), 8);
  append_length(out, stream_->held_count(consumer.number));
  consumer_ = consumer.number;
  step_ = step::held;
}

void stream_writer::append_held(std::string& out) {
  std::optional<stream_id> next;
  stream_->walk_held(group_, consumer_, next_pending_,
                     batch_of(next, [&](const delivery& each) { append_ordered(out, each.id); }));
  next_pending_ = next.value_or(stream_id{});
  if (!next)
    step_ = step::consumer;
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

constexpr std::uint64_t most_signed = std::numeric_limits<std::int64_t>::max();

/// XSETID, XGROUP and XCLAIM can set a counter so high that it overflows later. RESTORE refuses that.
std::uint64_t counter_from(reader& from) {
  const auto count = from.length();
  require(count <= most_signed || !from.is_strict());
  return count;
}

std::int64_t time_from(reader& from) {
  const auto time = number_at(from.bytes(8), 0, 8);
  require(time <= most_signed || !from.is_strict());
  return time <= most_signed ? static_cast<std::int64_t>(time) : 0;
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
    const auto count = number();
    require(count >= 0);
    return static_cast<std::size_t>(count);
  }

private:
  listpack_reader items_;
  std::string item_;
};

/// The pending entries of a group. They stay in the payload until a consumer names them, so that they take little
/// memory.
class pending_list {
public:
  explicit pending_list(reader& from) {
    stream_id last;
    for (auto left = from.length(); left > 0; --left) {
      const auto rest = from.rest();
      const auto id = delivery_from(from).id;
      require(is_taken_.empty() || last < id);
      last = id;
      if (is_taken_.size() % stride == 0)
        marks_.push_back({id, rest});
      is_taken_.push_back(false);
    }
  }

  /// Throws `refused` unless the entry is there, and no consumer has taken it.
  [[nodiscard]] delivery take(stream_id id) {
    const auto behind =
        std::partition_point(marks_.begin(), marks_.end(), [&](const mark& each) { return each.id <= id; });
    require(behind != marks_.begin());
    reader from{(behind - 1)->bytes, origin::file}; // The constructor has checked these bytes.
    for (auto place = static_cast<std::size_t>(behind - 1 - marks_.begin()) * stride; place < is_taken_.size(); ++place)
      if (const auto each = delivery_from(from); each.id >= id) {
        require(each.id == id && !is_taken_[place]);
        is_taken_[place] = true;
        ++taken_;
        return each;
      }
    refuse_format();
  }

  [[nodiscard]] bool are_all_taken() const { return taken_ == is_taken_.size(); }

private:
  static constexpr std::size_t stride = 32;
  struct mark {
    stream_id id;
    std::string_view bytes; ///< From this entry on.
  };

  static delivery delivery_from(reader& from) {
    delivery each{ordered_id(from.bytes(id_bytes))};
    each.time = time_from(from);
    each.count = counter_from(from);
    return each;
  }

  std::vector<mark> marks_; ///< One for every `stride` entries.
  std::vector<bool> is_taken_;
  std::size_t taken_ = 0;
};

/// A block as a stream of its own, so that XTRIM and XINFO find the same blocks as before.
class block_builder {
public:
  /// The block keeps `first` as its id, even if that entry is gone.
  block_builder(kv::generation now, stream_id first) : now_{now}, first_{first} {}

  void add(stream_id id, const std::vector<std::string>& parts, std::size_t bytes) {
    const std::vector<std::string_view> views{parts.begin(), parts.end()};
    if (block_.size() == 0 && id > first_) {
      has_placeholder_ = true;
      auto fields_only = views;
      for (std::size_t i = 1; i < fields_only.size(); i += 2)
        fields_only[i] = {};
      block_.add(now_, first_, fields_only);
    }
    has_placeholder_ = has_placeholder_ && id != first_;
    block_.insert(now_, id, views);
    bytes_ += bytes;
  }

  [[nodiscard]] std::size_t bytes() const { return bytes_; }

  [[nodiscard]] stream_value take() {
    if (has_placeholder_)
      block_.erase(now_, first_);
    block_.greatest_deleted = {};
    block_.added = block_.size();
    return std::move(block_);
  }

private:
  kv::generation now_;
  stream_id first_;
  stream_value block_;
  bool has_placeholder_ = false;
  std::size_t bytes_ = 0;
};

class stream_reader {
public:
  stream_reader(reader& from, form how, kv::generation now, std::string_view key, const splitting& split)
      : from_{from}, how_{how}, now_{now}, key_{key}, split_{split} {}

  [[nodiscard]] kv::record read() {
    for (auto left = from_.length(); left > 0; --left)
      read_block();
    read_counters();
    for (auto left = from_.length(); left > 0; --left)
      read_group();
    if (how_ >= form::stream_of_8_6)
      skip_producers();
    return record_of(std::move(part_));
  }

private:
  /// Redis loads irregular streams. XTRIM can leave a block without entries, and XSETID then lets smaller ids follow.
  void require_if_strict(bool is_regular) const { require(is_regular || !from_.is_strict()); }

  [[nodiscard]] kv::record record_of(stream_value part) const {
    kv::record made{now_, key_, kv::kind::stream};
    made.change<stream_value>() = std::move(part);
    return made;
  }

  /// Counts so many bytes for the present part. Returns true if it had to begin a new part for them.
  bool make_room(std::size_t bytes) {
    constexpr std::size_t overhead = 32;
    const bool is_full = bytes_ > 0 && bytes_ + bytes > split_.stream_bytes;
    if (is_full) {
      stream_value next;
      next.last = part_.last;
      split_.take(record_of(std::exchange(part_, std::move(next))));
      bytes_ = 0;
    }
    bytes_ += bytes + overhead;
    return is_full;
  }

  void add_block(block_builder& block) {
    if (block.bytes() == 0)
      return;
    make_room(block.bytes());
    part_.merge(now_, block.take());
  }

  /// Reads the rest of an entry into `parts`, as fields and values by turns. Returns about the bytes that it takes.
  std::size_t read_parts(block_reader& items, const std::vector<std::string>* shared_fields,
                         std::vector<std::string>& parts) {
    const auto count = shared_fields != nullptr ? shared_fields->size() : items.count();
    require(count > 0);
    parts.clear();
    auto bytes = id_bytes;
    for (std::size_t i = 0; i < count; ++i) {
      if (shared_fields != nullptr)
        from_.grow((*shared_fields)[i].size());
      bytes += parts.emplace_back(shared_fields != nullptr ? (*shared_fields)[i] : items.text()).size() + 1;
      bytes += parts.emplace_back(items.text()).size() + 1;
    }
    require(items.number() == items_of_entry(count, shared_fields == nullptr));
    return bytes;
  }

  void read_block() {
    const auto key = from_.string();
    require(key.size() == id_bytes);
    const auto first = ordered_id(key);
    const auto listpack = from_.string();
    block_reader items{listpack};
    const auto present = items.count();
    auto deleted = items.count();
    std::vector<std::string> fields;
    for (auto left = items.count(); left > 0; --left)
      fields.push_back(items.text());
    require(items.number() == 0);

    const auto entries_before = entries_;
    block_builder block{now_, first};
    for (std::vector<std::string> parts; items.any();) {
      const auto marks = items.found_number();
      require(marks >= 0 && marks <= (is_deleted | has_first_fields));
      stream_id id = first;
      id.ms += static_cast<std::uint64_t>(items.number());
      id.seq += static_cast<std::uint64_t>(items.number());
      const auto bytes = read_parts(items, (marks & has_first_fields) != 0 ? &fields : nullptr, parts);
      if ((marks & is_deleted) != 0) {
        require_if_strict(deleted-- > 0);
        continue;
      }
      require(id != stream_id{});
      require_if_strict(id > greatest_ && id >= first && (entries_ > entries_before || first > greatest_));
      if (block.bytes() > 0 && block.bytes() + bytes > split_.stream_bytes) {
        add_block(block);
        block = {now_, id};
      }
      block.add(id, parts, bytes);
      ++entries_;
      least_ = std::min(least_, id);
      greatest_ = std::max(greatest_, id);
    }
    require_if_strict(present > 0 && entries_ - entries_before == present && deleted == 0);
    add_block(block);
  }

  void read_counters() {
    require_if_strict(from_.length() == entries_);
    const auto last = id_from(from_);
    require_if_strict(last >= greatest_);
    part_.last = std::max(last, greatest_);
    part_.added = entries_;
    if (how_ == form::stream_old)
      return;
    static_cast<void>(id_from(from_)); // Of the first entry.
    part_.greatest_deleted = id_from(from_);
    const auto added = counter_from(from_);
    require_if_strict(added >= entries_);
    part_.added = std::max(added, entries_);
  }

  /// Returns how many entries a group has read. Before 7.0, Redis did not store that, and it is known only at the ends.
  std::optional<std::int64_t> read_progress(stream_id delivered) {
    if (how_ != form::stream_old) {
      const auto read = from_.length();
      require_if_strict(read <= most_signed || read == not_known);
      return read != not_known ? std::optional{static_cast<std::int64_t>(read)} : std::nullopt;
    }
    if (entries_ == 0 || delivered == part_.last)
      return static_cast<std::int64_t>(entries_);
    return delivered <= least_ ? std::optional<std::int64_t>{delivered == least_ ? 1 : 0} : std::nullopt;
  }

  void read_group() {
    const auto name = from_.string();
    require(!part_.find_group(name));
    stream_value::group group{name, id_from(from_), std::nullopt};
    group.read = read_progress(group.last);
    make_room(name.size());
    part_.put_group(now_, group);

    pending_list pending{from_};
    for (auto left = from_.length(); left > 0; --left)
      read_consumer(group, pending);
    const bool has_released = how_ == form::stream_of_8_8 && from_.length() > 0;
    if (has_released && from_.has_newer_forms)
      call::refuse("ERR the stream has entries that XNACK has released; claim or acknowledge them, and DUMP it again");
    if (has_released)
      call::refuse("has pending entries that XNACK has released, which Troupe cannot hold; claim or acknowledge them "
                   "in Redis, save again, and restore that file");
    require(pending.are_all_taken());
  }

  /// A new part repeats the group and the consumer that it continues.
  void read_consumer(stream_value::group& group, pending_list& pending) {
    const auto repeat_group = [&] {
      group.number = 0;
      part_.put_group(now_, group);
    };
    const auto name = from_.string();
    require(!part_.find_consumer(group.number, name));
    stream_value::consumer consumer{name, time_from(from_)};
    if (how_ >= form::stream_of_7_2)
      consumer.active = std::max<std::int64_t>(signed_of(number_at(from_.bytes(8), 0, 8), 8), -1);
    if (make_room(name.size()))
      repeat_group();
    part_.put_consumer(now_, group.number, consumer);
    for (auto left = from_.length(); left > 0; --left) {
      auto held = pending.take(ordered_id(from_.bytes(id_bytes)));
      if (make_room(id_bytes)) {
        repeat_group();
        consumer.number = 0;
        part_.put_consumer(now_, group.number, consumer);
      }
      held.consumer = consumer.number;
      part_.put_delivery(now_, group.number, held);
    }
  }

  /// Skips what only `XADD ... IDMP` needs, which Troupe lacks: two settings, each producer's ids, and two counters.
  void skip_producers() {
    const auto skip_two_numbers = [&] { static_cast<void>(id_from(from_)); };
    skip_two_numbers();
    for (auto producers = from_.length(); producers > 0; --producers) {
      static_cast<void>(from_.string());
      for (auto ids = from_.length(); ids > 0; --ids) {
        static_cast<void>(from_.string());
        skip_two_numbers();
      }
    }
    skip_two_numbers();
  }

  reader& from_;
  form how_;
  kv::generation now_;
  std::string_view key_;
  const splitting& split_;
  stream_value part_;
  std::size_t bytes_ = 0;     ///< Of `part_`.
  std::uint64_t entries_ = 0; ///< In all parts so far; likewise the two ids.
  stream_id least_ = kv::greatest_id;
  stream_id greatest_;
};

} // namespace

kv::record stream_from(reader& from, form how, kv::generation now, std::string_view key, const splitting& split) {
  return stream_reader{from, how, now, key, split}.read();
}

} // namespace troupe::commands::dump
