// The numbers here follow app/kv. tests/redis/restore_memory_tests.cpp compares them with malloc's own count.
#include "app/cli/backup/memory_bound.hpp"

#include "app/kv/stream.hpp"
#include "app/kv/values.hpp"

#include <algorithm>
#include <bit>

namespace troupe::backup {

namespace {

/// A leaf of a sequence with more than one item holds no more than this.
constexpr std::uint64_t most_leaf_bytes = 1024;
constexpr std::uint64_t inner_node_bytes = 496;
/// A key's slot in the trie, and its share of the nodes just after a leaf has split.
constexpr std::uint64_t trie_bytes = 64;
/// A hash of a field, a score, or an integer of a set.
constexpr std::size_t number_bytes = 8;

/// malloc's header and rounding. It may also hand out a free block that is 16 bytes larger.
constexpr std::uint64_t block_overhead = 8 + 15 + 16;

/// Returns what rounding to pages may add: malloc maps large blocks on their own.
std::uint64_t page_overhead(std::uint64_t bytes) {
  return bytes >= (std::uint64_t{127} << 10) ? 4096 : 0;
}

/// Returns the size of a string with its length, which has 7 bits in each byte.
std::size_t with_length(std::size_t bytes) {
  return bytes + (static_cast<std::size_t>(std::bit_width(bytes | 1)) + 6) / 7;
}

std::size_t field_item_bytes(std::string_view field, std::size_t value_bytes) {
  return number_bytes + with_length(field.size()) + value_bytes;
}

} // namespace

void row_bound::add(std::size_t item_bytes) {
  const std::uint64_t packed = with_length(item_bytes);
  ++items_;
  packed_ += packed;
  spare_ += packed < most_leaf_bytes ? (packed + 7) / 8 : page_overhead(packed);
  longest_ = std::max(longest_, packed);
}

std::uint64_t row_bound::bytes(bool is_appended) const {
  auto leaves = items_; // Beside a long item, each short one may get a leaf of its own.
  if (packed_ <= most_leaf_bytes)
    leaves = std::min<std::uint64_t>(leaves, 1);
  else if (is_appended) // No two neighbours would fit into one leaf.
    leaves = std::min(leaves, 2 * packed_ / most_leaf_bytes + 1);
  else if (longest_ <= most_leaf_bytes / 4) // Leaves split near their middle. Only those at both ends are smaller.
    leaves = std::min(leaves, 2 * packed_ / (most_leaf_bytes - 3 * longest_) + 2);
  // An inner node has 8 children or more, except for the last of each level.
  const auto levels = leaves > 1 ? 1 + static_cast<std::uint64_t>(std::bit_width(leaves)) / 3 : 0;
  return packed_ + spare_ + leaves * (sizeof(kv::sequence_node) + block_overhead)
      + (leaves / 7 + levels) * inner_node_bytes;
}

/// Counts each element in the form of a large collection: a small part may belong to one.
void key_bound::add(const kv::record& part) {
  kind_ = part.what();
  rows_.resize(kind_ == kv::kind::stream ? kv::stream_value::rows_for({}) : 3);
  const auto add_to = [this](std::size_t row, std::size_t bytes) { return rows_[row].add(bytes), true; };
  switch (kind_) {
  case kv::kind::string: head_bytes_ = 2 * number_bytes + part.value().size(); break;
  case kv::kind::list:
    head_bytes_ = sizeof(kv::list_value);
    part.as<kv::list_value>().items().walk(0, [&](std::string_view item) { return add_to(0, item.size()); });
    break;
  case kv::kind::set:
    head_bytes_ = sizeof(kv::set_value);
    part.as<kv::set_value>().walk([&](std::string_view member) { return add_to(0, field_item_bytes(member, 0)); });
    break;
  case kv::kind::hash:
    head_bytes_ = std::max<std::uint64_t>(head_bytes_, sizeof(kv::hash_value));
    if (part.field_deadline() != 0) // The database lists its name once more.
      head_bytes_ = sizeof(kv::hash_value) + sizeof(kv::field_deadlines) + sizeof(kv::score_map) + 4 * block_overhead
          + 2 * name_bytes_;
    part.as<kv::hash_value>().fields.walk([&](const kv::field_map::entry& each) {
      if (part.as<kv::hash_value>().deadline(each.field) != 0) {
        add_to(1, 1 + number_bytes + each.field.size());
        add_to(2, field_item_bytes(each.field, number_bytes));
      }
      return add_to(0, field_item_bytes(each.field, each.value.size()));
    });
    break;
  case kv::kind::sorted_set:
    head_bytes_ = sizeof(kv::sorted_set_value);
    part.as<kv::sorted_set_value>().walk([&](const kv::sorted_set_value::entry& each) {
      return add_to(0, 1 + number_bytes + each.member.size()) && add_to(1, field_item_bytes(each.member, number_bytes));
    });
    break;
  case kv::kind::stream:
    head_bytes_ = sizeof(kv::stream_value);
    const auto rows = part.as<kv::stream_value>().rows();
    for (std::size_t i = 0; i < rows.size(); ++i)
      rows[i].walk(0, [&](std::string_view item) { return add_to(i, item.size()); });
    break;
  }
}

std::uint64_t key_bound::bytes() const {
  const auto record = sizeof(kv::record_block) + sizeof(std::int64_t) + name_bytes_ + head_bytes_;
  auto sum = trie_bytes + record + block_overhead + page_overhead(record);
  if (kind_ == kv::kind::sorted_set) {
    using zset = kv::sorted_set_value;
    if (rows_[0].items() <= zset::small_members && rows_[0].longest() <= 2 + number_bytes + zset::small_bytes)
      return sum + rows_[0].bytes(); // A small one has no map of scores.
    sum += sizeof(kv::score_map) + block_overhead;
  }
  for (const auto& each : rows_)
    sum += each.bytes(kind_ == kv::kind::list);
  return sum;
}

} // namespace troupe::backup
