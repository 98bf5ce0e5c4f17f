#include "app/kv/field_map.hpp"

#include "app/kv/command.hpp"
#include "app/kv/fork_budget.hpp"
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

/// What two entries with these hashes add to the sum by being neighbours, in a small map: clients see its order.
std::uint64_t link_between(std::optional<std::uint64_t> left, std::optional<std::uint64_t> right) {
  return left && right ? entry_hash(*left, *right, 0) : 0;
}

/// What an entry adds to the sum, with its links.
std::uint64_t linked_sum(std::optional<std::uint64_t> before, std::uint64_t own, std::optional<std::uint64_t> behind) {
  return link_between(before, own) + own + link_between(own, behind);
}

} // namespace

/// Where a field is, or where it would be added.
struct field_map::position {
  std::uint64_t place = 0;
  std::optional<std::string_view> value;
  std::string_view before; ///< The neighbours' items, in a small map. Empty if there is none.
  std::string_view behind;
};

field_map::position field_map::position_of(std::string_view field, std::uint64_t hash) const {
  position found;
  if (!is_small_) {
    const auto next = items_.find(hash, [&](std::string_view item) { return entry_of(item).field < field; });
    found.place = next.place;
    if (!next.item.empty() && ordered_at(next.item) == hash && entry_of(next.item).field == field)
      found.value = entry_of(next.item).value;
    return found;
  }
  items_.walk(0, [this, field, &found](std::string_view item) {
    if (found.value) {
      found.behind = item;
      return false;
    }
    // Most fields differ in their last byte, which saves the call of memcmp.
    const auto each = entry_of(item);
    if (each.field.size() == field.size() && (field.empty() || each.field.back() == field.back())
        && each.field == field) {
      found.value = each.value;
    } else {
      found.before = item;
      ++found.place;
    }
    return true;
  });
  return found;
}

std::optional<std::uint64_t> field_map::hash_of_neighbour(std::string_view item) const {
  if (item.empty())
    return std::nullopt;
  const auto each = entry_of(item);
  return hash_of(key_hash(each.field), each.value);
}

std::optional<std::string_view> field_map::find(std::string_view field) const {
  return position_of(field, is_small_ ? 0 : key_hash(field)).value;
}

void field_map::note_length(const entry& given) {
  const auto length = std::max(given.field.size(), given.value.size());
  longest_ = std::max(longest_, static_cast<std::uint16_t>(std::min<std::size_t>(length, 0xffff)));
}

bool field_map::put(generation now, std::string_view field, std::string_view value, std::size_t most_small_bytes) {
  const auto hash = key_hash(field);
  const auto found = position_of(field, hash);
  const bool is_new = !found.value;
  const bool fits = std::max(field.size(), value.size()) <= most_small_bytes && size() + is_new <= most_small_;
  if (is_small_ && !fits) {
    make_large(now);
    return put(now, field, value);
  }
  note_length({field, value});
  const auto item = item_of(is_small_, hash, field, value);
  const auto before = hash_of_neighbour(found.before);
  const auto behind = hash_of_neighbour(found.behind);
  if (is_new) {
    items_.insert(now, found.place, item);
  } else {
    sum_ -= linked_sum(before, hash_of(hash, *found.value), behind);
    items_.replace(now, found.place, item);
  }
  sum_ += linked_sum(before, hash_of(hash, value), behind);
  return is_new;
}

bool field_map::erase(generation now, std::string_view field) {
  const auto hash = key_hash(field);
  const auto found = position_of(field, hash);
  if (!found.value)
    return false;
  const auto before = hash_of_neighbour(found.before);
  const auto behind = hash_of_neighbour(found.behind);
  sum_ -= linked_sum(before, hash_of(hash, *found.value), behind);
  items_.erase(now, found.place);
  sum_ += link_between(before, behind);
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
  std::optional<std::uint64_t> before;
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
    const auto own = hash_of(hash, each.value);
    made.sum_ += link_between(before, own) + own;
    if (is_small)
      before = own;
    return true;
  });
  if (!is_sound)
    throw std::runtime_error{"key-value snapshot: a field makes no sense"};
  made.items_ = std::move(items);
  return made;
}

field_map field_map::copied(generation now) const {
  auto copy = *this;
  copy.items_ = items_.copied(now);
  return copy;
}

field_map field_map::hashed(generation now) const {
  const fork_budget::pause uncounted;
  auto copy = *this;
  copy.make_large(now);
  return copy;
}

} // namespace troupe::kv
