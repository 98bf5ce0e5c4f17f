#include "app/kv/field_map.hpp"

#include "app/kv/command.hpp"
#include "app/kv/hash.hpp"

#include <algorithm>
#include <stdexcept>
#include <string>
#include <utility>

namespace troupe::kv {

namespace {

constexpr std::size_t field_rank_bytes = 8;

/// An item: of a large map the field's hash first; then the field's length, the field and its value.
std::string item_of(bool is_small, std::uint64_t hash, std::string_view field, std::string_view value) {
  std::string item;
  item.reserve(field_rank_bytes + encoded_argument_bytes(field.size()) + value.size());
  if (!is_small)
    append_ordered(item, hash);
  append_argument(item, field);
  item += value;
  return item;
}

std::uint64_t hash_of(std::uint64_t hash, std::string_view value) {
  return entry_hash(hash, words_sum(value), value.size());
}

/// What the fields at a place and before it add to the sum by being neighbours, in a small map: clients see its order.
std::uint64_t link_before(const field_map& map, std::uint64_t place) {
  if (!map.is_small() || place == 0 || place >= map.size())
    return 0;
  const auto hash_at = [&](std::uint64_t i) { return hash_of(key_hash(map.at(i).field), map.at(i).value); };
  return entry_hash(hash_at(place - 1), hash_at(place), 0);
}

} // namespace

field_map::entry field_map::entry_of(std::string_view item) const {
  if (!is_small_)
    item.remove_prefix(field_rank_bytes);
  std::size_t length = 0;
  std::size_t at = 0;
  for (unsigned shift = 0;; shift += 7) {
    const auto byte = static_cast<unsigned char>(item[at++]);
    length |= static_cast<std::size_t>(byte & 0x7f) << shift;
    if (byte < 0x80)
      break;
  }
  return {item.substr(at, length), item.substr(at + length)};
}

/// Where the field is; the size if it is nowhere.
std::uint64_t field_map::place_of(std::string_view field, std::uint64_t hash) const {
  std::uint64_t place = 0;
  if (is_small_) {
    const auto is_missing = items_.walk(0, [&](std::string_view item) {
      if (entry_of(item).field == field)
        return false;
      ++place;
      return true;
    });
    return is_missing ? items_.size() : place;
  }
  place = items_.first_not_before(hash, [&](std::string_view item) { return entry_of(item).field < field; });
  return place < items_.size() && entry_of(items_.at(place)).field == field ? place : items_.size();
}

std::optional<std::string_view> field_map::find(std::string_view field) const {
  const auto place = place_of(field, is_small_ ? 0 : key_hash(field));
  return place < size() ? std::optional{at(place).value} : std::nullopt;
}

void field_map::note_length(const entry& given) {
  const auto length = std::max(given.field.size(), given.value.size());
  longest_ = std::max(longest_, static_cast<std::uint16_t>(std::min<std::size_t>(length, 0xffff)));
}

bool field_map::put(generation now, std::string_view field, std::string_view value, std::size_t most_small_bytes) {
  const auto hash = key_hash(field);
  const auto place = place_of(field, hash);
  const bool is_new = place == size();
  const bool fits = std::max(field.size(), value.size()) <= most_small_bytes && size() + is_new <= most_small_;
  if (is_small_ && !fits) {
    make_large(now);
    return put(now, field, value);
  }
  note_length({field, value});
  const auto item = item_of(is_small_, hash, field, value);
  if (!is_new) {
    sum_ -= hash_of(hash, at(place).value) + link_before(*this, place) + link_before(*this, place + 1);
    items_.replace(now, place, item);
    sum_ += link_before(*this, place) + link_before(*this, place + 1);
  } else if (is_small_) {
    items_.push_back(now, item);
    sum_ += link_before(*this, place);
  } else {
    items_.insert(now,
                  items_.first_not_before(hash, [&](std::string_view other) { return entry_of(other).field < field; }),
                  item);
  }
  sum_ += hash_of(hash, value);
  return is_new;
}

bool field_map::erase(generation now, std::string_view field) {
  const auto hash = key_hash(field);
  const auto place = place_of(field, hash);
  if (place == size())
    return false;
  sum_ -= hash_of(hash, at(place).value) + link_before(*this, place) + link_before(*this, place + 1);
  items_.erase(now, place);
  sum_ += link_before(*this, place);
  return true;
}

void field_map::make_large(generation now) {
  auto small = std::exchange(*this, field_map{});
  is_small_ = false;
  small.walk([&](const entry& each) { return put(now, each.field, each.value), true; });
}

field_map field_map::from_row(sequence items, bool is_small, std::uint16_t most_small) {
  field_map made{most_small};
  made.is_small_ = is_small;
  std::string last;
  const auto is_sound = items.walk(0, [&](std::string_view item) {
    auto parts = command_reader{item.substr(is_small ? 0 : std::min(field_rank_bytes, item.size()))};
    const auto field = parts.next();
    if (!field)
      return false;
    const auto hash = key_hash(*field);
    if (!is_small && (item.size() < field_rank_bytes || ordered_at(item) != hash))
      return false;
    const auto each = made.entry_of(item);
    made.note_length(each);
    made.sum_ += hash_of(hash, each.value);
    return true;
  });
  if (!is_sound)
    throw std::runtime_error{"key-value snapshot: a field makes no sense"};
  made.items_ = std::move(items);
  for (std::uint64_t place = 1; is_small && place < made.size(); ++place)
    made.sum_ += link_before(made, place);
  return made;
}

field_map field_map::copied(generation now) const {
  auto copy = *this;
  copy.items_ = items_.copied(now);
  return copy;
}

} // namespace troupe::kv
