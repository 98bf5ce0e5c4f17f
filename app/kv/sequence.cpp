#include "app/kv/sequence.hpp"

#include "app/kv/fork_budget.hpp"
#include "app/kv/sequence_leaf.hpp"
#include "messages/drop_queue.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

namespace troupe::kv {

namespace {

using node = sequence_node;
using link = sequence_link;

constexpr std::size_t fan_out = 16;

struct inner_node : node {
  explicit inner_node(generation now) : node{now} { is_leaf = false; }
  struct child_slot {
    link child;
    std::uint64_t size = 0; ///< Items beneath.
    std::uint64_t rank = 0; ///< Of its first item.
  };
  std::uint64_t size = 0;
  std::uint64_t packed_bytes = 0; ///< The sum of all leaves' `used`. Only a root's is right.
  std::array<child_slot, fan_out + added_nodes::most> children;

  void insert(std::size_t at, child_slot added) {
    std::move_backward(children.begin() + at, children.begin() + count, children.begin() + count + 1);
    children[at] = std::move(added);
    ++count;
  }
  void remove(std::size_t from, std::size_t to) {
    std::move(children.begin() + to, children.begin() + count, children.begin() + from);
    for (auto gone = count - (to - from); gone < count; ++gone)
      children[gone] = {};
    count = static_cast<std::uint16_t>(count - (to - from));
  }
};

inner_node& inner(node& of) {
  return static_cast<inner_node&>(of);
}
const inner_node& inner(const node& of) {
  return static_cast<const inner_node&>(of);
}

std::uint64_t size_of(const node& of) {
  return of.is_leaf ? of.count : inner(of).size;
}

std::string_view first_item(const node& of) {
  const auto* at = &of;
  while (!at->is_leaf)
    at = inner(*at).children[0].child.get();
  return item_in_leaf(*at, 0);
}

inner_node::child_slot slot_of(link child) {
  const auto size = size_of(*child);
  const auto rank = child->is_leaf ? ordered_at(first_item(*child)) : inner(*child).children[0].rank;
  return {std::move(child), size, rank};
}

/// An inner node to be written to in generation `now`: itself, or a copy in its place.
inner_node& writable(link& of, generation now) {
  if (of->made != now) {
    auto* copy = new inner_node{now};
    const auto& old = inner(*of);
    copy->count = old.count;
    copy->size = old.size;
    copy->packed_bytes = old.packed_bytes;
    std::copy_n(old.children.begin(), old.count, copy->children.begin());
    of = link{copy};
  }
  return inner(*of);
}

/// `grows_at_end`: the item comes behind all others of the whole sequence.
added_nodes insert_in(link& of, generation now, std::uint64_t place, std::string_view item, bool grows_at_end) {
  if (of->is_leaf)
    return insert_in_leaf(of, now, place, item, grows_at_end);
  auto& mine = writable(of, now);
  std::size_t at = 0;
  while (place > mine.children[at].size)
    place -= mine.children[at++].size;
  auto more = insert_in(mine.children[at].child, now, place, item, grows_at_end);
  mine.children[at] = slot_of(std::move(mine.children[at].child));
  for (std::size_t i = 0; i < more.count; ++i)
    mine.insert(at + 1 + i, slot_of(std::move(more.nodes[i])));
  ++mine.size;
  added_nodes added;
  if (mine.count <= fan_out)
    return added;
  // As with leaves: a row that grows at its end leaves full nodes behind. Elsewhere the next item may come to the same
  // place, and must find room there.
  const std::size_t left = grows_at_end ? fan_out : mine.count / 2U;
  auto* right = new inner_node{now};
  link added_one{right};
  for (auto i = left; i < mine.count; ++i) {
    right->size += mine.children[i].size;
    right->insert(right->count, std::move(mine.children[i]));
  }
  mine.remove(left, mine.count);
  mine.size -= right->size;
  added.add(std::move(added_one));
  return added;
}

bool can_merge(const node& left, const node& right) {
  return left.is_leaf ? can_merge_leaves(left, right) : left.count + right.count <= fan_out;
}

/// Appends the right one to the left one.
void merge(link& left, generation now, const node& right) {
  if (left->is_leaf)
    return merge_leaves(left, now, right);
  auto& mine = writable(left, now);
  for (std::size_t i = 0; i < right.count; ++i)
    mine.insert(mine.count, inner(right).children[i]);
  mine.size += inner(right).size;
}

std::uint64_t packed_bytes_beneath(const node& of) {
  if (of.is_leaf)
    return of.used;
  std::uint64_t sum = 0;
  for (std::size_t i = 0; i < of.count; ++i)
    sum += packed_bytes_beneath(*inner(of).children[i].child);
  return sum;
}

/// Removes the items from `from` to `to`, at least one; the node may have none left then. Returns their packed bytes.
std::uint64_t erase_in(link& of, generation now, std::uint64_t from, std::uint64_t to) {
  if (of->is_leaf) {
    const auto before = of->used;
    erase_in_leaf(of, now, from, to);
    return before - of->used;
  }
  std::uint64_t erased = 0;
  auto& mine = writable(of, now);
  mine.size -= to - from;
  std::uint64_t begin = 0;
  std::size_t first_touched = fan_out;
  for (std::size_t i = 0; i < mine.count && begin < to;) {
    auto& slot = mine.children[i];
    const auto end = begin + slot.size;
    if (end <= from) {
      ++i;
    } else if (from <= begin && end <= to) {
      erased += packed_bytes_beneath(*slot.child);
      mine.remove(i, i + 1);
      first_touched = std::min(first_touched, i);
    } else {
      erased += erase_in(slot.child, now, std::max(from, begin) - begin, std::min(to, end) - begin);
      slot = slot_of(std::move(slot.child));
      first_touched = std::min(first_touched, i);
      ++i;
    }
    begin = end;
  }
  // Nodes that have become small join their neighbours.
  for (auto i = std::max<std::size_t>(first_touched, 1) - 1; i + 1 < mine.count && i <= first_touched + 1;) {
    auto& left = mine.children[i];
    if (!can_merge(*left.child, *mine.children[i + 1].child)) {
      ++i;
      continue;
    }
    merge(left.child, now, *mine.children[i + 1].child);
    left = slot_of(std::move(left.child));
    mine.remove(i + 1, i + 2);
  }
  return erased;
}

bool walk_in(const node& of, std::uint64_t place, item_test see) {
  if (of.is_leaf)
    return see(packed_items(of, place));
  const auto& mine = inner(of);
  for (std::size_t i = 0; i < mine.count; ++i) {
    if (place >= mine.children[i].size) {
      place -= mine.children[i].size;
      continue;
    }
    if (!walk_in(*mine.children[i].child, place, see))
      return false;
    place = 0;
  }
  return true;
}

/// From the item before `end` down.
bool walk_back_in(const node& of, std::uint64_t end, item_test see) {
  if (of.is_leaf)
    return walk_leaf_back(of, end, see);
  const auto& mine = inner(of);
  std::uint64_t begin = mine.size;
  for (std::size_t i = mine.count; i > 0; --i) {
    begin -= mine.children[i - 1].size;
    if (end > begin
        && !walk_back_in(*mine.children[i - 1].child, std::min(end - begin, mine.children[i - 1].size), see))
      return false;
  }
  return true;
}

link copy_of(const node& of, generation now) {
  if (of.is_leaf)
    return copy_of_leaf(of, now);
  auto* copy = new inner_node{now};
  link made{copy};
  copy->size = inner(of).size;
  copy->packed_bytes = inner(of).packed_bytes;
  for (std::size_t i = 0; i < of.count; ++i) {
    const auto& slot = inner(of).children[i];
    copy->insert(i, {copy_of(*slot.child, now), slot.size, slot.rank});
  }
  return made;
}

/// Returns the level above `nodes`. All its nodes but the last are full.
std::vector<link> parents_of(std::vector<link> nodes, generation now) {
  std::vector<link> parents;
  for (auto& child : nodes) {
    if (parents.empty() || parents.back()->count == fan_out)
      parents.push_back(link{new inner_node{now}});
    auto& parent = inner(*parents.back());
    parent.size += size_of(*child);
    parent.packed_bytes += child->is_leaf ? child->used : inner(*child).packed_bytes;
    parent.insert(parent.count, slot_of(std::move(child)));
  }
  return parents;
}

std::size_t memory_of(const node& of) {
  if (of.is_leaf)
    return leaf_memory(of);
  std::size_t sum = sizeof(inner_node) + 8;
  for (std::size_t i = 0; i < of.count; ++i)
    sum += memory_of(*inner(of).children[i].child);
  return sum;
}

/// Charges one change of a sequence to the active budget, under the sequence's root.
/// Replicas split their leaves differently, so it estimates the copies. They never exceed the sequence itself.
class charged_change {
public:
  charged_change(const sequence& of, const link& root, bool is_at_end, std::size_t item_bytes)
      : budget_{fork_budget::active()}, of_{of}, root_{root} {
    constexpr std::uint64_t bytes_of_path = 2048; // A leaf, and its share of the nodes above.
    if (budget_ == nullptr) [[likely]]
      return;
    budget_->require();
    bytes_ = budget_->remove(root.get());
    if (bytes_ == 0 || !is_at_end) // Changes at an end keep to one path.
      bytes_ += bytes_of_path;
    bytes_ += item_bytes + item_bytes / 8 + 8;
    fork_budget::activate(nullptr); // The steps of the change depend on the leaves.
  }
  charged_change(const charged_change&) = delete;
  charged_change& operator=(const charged_change&) = delete;
  ~charged_change() {
    if (budget_ == nullptr) [[likely]]
      return;
    fork_budget::activate(budget_);
    if (root_)
      budget_->add(root_.get(), std::min(bytes_, of_.live_bytes()));
  }

  [[nodiscard]] bool has_budget() const { return budget_ != nullptr; }

private:
  fork_budget* budget_;
  const sequence& of_;
  const link& root_;
  std::uint64_t bytes_ = 0;
};

} // namespace

void release(sequence_node* node) {
  if (auto* budget = fork_budget::active()) [[unlikely]]
    budget->remove(node);
  if (!node->is_leaf)
    return drop_queue::drop([node] { delete static_cast<inner_node*>(node); });
  drop_queue::spend(1, node->room);
  free_leaf(node);
}

void append_ordered(std::string& out, std::uint64_t number) {
  if constexpr (std::endian::native == std::endian::little)
    number = std::byteswap(number);
  char bytes[sizeof number];
  std::memcpy(bytes, &number, sizeof number);
  out.append(bytes, sizeof bytes);
}

std::uint64_t ordered_at(std::string_view item) {
  std::uint64_t number = 0;
  if (item.size() >= 8) {
    std::memcpy(&number, item.data(), 8);
    if constexpr (std::endian::native == std::endian::little)
      number = std::byteswap(number);
    return number;
  }
  for (std::size_t i = 0; i < item.size(); ++i)
    number |= static_cast<std::uint64_t>(static_cast<unsigned char>(item[i])) << (56 - 8 * i);
  return number;
}

sequence sequence::of(generation now, std::uint64_t count, const item_source& next) {
  auto level = leaves_of(now, count, next);
  while (level.size() > 1)
    level = parents_of(std::move(level), now);
  sequence made;
  if (!level.empty())
    made.root_ = std::move(level.front());
  return made;
}

std::uint64_t sequence::size() const {
  return root_ ? size_of(*root_) : 0;
}

std::size_t sequence::memory_bytes() const {
  return root_ ? memory_of(*root_) : 0;
}

// Nodes and spare room add about an eighth to short items, and a constant to long ones.
std::uint64_t sequence::live_bytes() const {
  constexpr std::uint64_t root_bytes = 40;
  constexpr std::uint64_t most_bytes_beside_item = 128;
  const auto bytes = packed_bytes();
  return root_ ? root_bytes + bytes + std::min(bytes / 8, most_bytes_beside_item * size()) : 0;
}

std::uint64_t sequence::packed_bytes() const {
  return !root_ ? 0 : root_->is_leaf ? root_->used : inner(*root_).packed_bytes;
}

void sequence::set_packed_bytes(generation now, std::uint64_t bytes) {
  if (!root_->is_leaf)
    writable(root_, now).packed_bytes = bytes;
}

std::string_view sequence::at(std::uint64_t place) const {
  TROUPE_ASSERT(place < size(), "there is an item at that place");
  const auto* of = root_.get();
  while (!of->is_leaf) {
    std::size_t i = 0;
    const auto& children = inner(*of).children;
    for (; place >= children[i].size; ++i)
      place -= children[i].size;
    of = children[i].child.get();
  }
  return item_in_leaf(*of, place);
}

void sequence::insert(generation now, std::uint64_t place, std::string_view item) {
  TROUPE_ASSERT(place <= size(), "an item is added between others, or at an end");
  const charged_change charged{*this, root_, place == 0 || place == size(), item.size()};
  if (!root_)
    root_ = empty_leaf(now);
  const auto bytes = packed_bytes() + bytes_in_leaf(item);
  auto added = insert_in(root_, now, place, item, place == size());
  if (added.count == 0)
    return set_packed_bytes(now, bytes);
  auto* above = new inner_node{now};
  above->packed_bytes = bytes;
  link root{above};
  above->insert(0, slot_of(std::move(root_)));
  for (std::size_t i = 0; i < added.count; ++i)
    above->insert(above->count, slot_of(std::move(added.nodes[i])));
  for (std::size_t i = 0; i < above->count; ++i)
    above->size += above->children[i].size;
  root_ = std::move(root);
}

void sequence::replace(generation now, std::uint64_t place, std::string_view item) {
  TROUPE_ASSERT(place < size(), "there is an item at that place");
  const charged_change charged{*this, root_, place == 0 || place + 1 == size(), item.size()};
  // On the way down nodes are made writable, whether or not the item fits.
  auto* of = &root_;
  auto within = place;
  std::array<inner_node::child_slot*, 64> path;
  std::size_t depth = 0;
  while (!(*of)->is_leaf) {
    auto& mine = writable(*of, now);
    std::size_t i = 0;
    for (; within >= mine.children[i].size; ++i)
      within -= mine.children[i].size;
    path[depth++] = &mine.children[i];
    of = &mine.children[i].child;
  }
  const auto other_bytes = packed_bytes() - (*of)->used;
  if (!replace_in_leaf(*of, now, within, item)) {
    erase(now, place);
    insert(now, place, item);
    return;
  }
  set_packed_bytes(now, other_bytes + (*of)->used);
  if (within == 0) // The ranks above are those of the first item.
    while (depth > 0) {
      auto& slot = *path[--depth];
      slot = slot_of(std::move(slot.child));
    }
}

void sequence::erase(generation now, std::uint64_t place, std::uint64_t count) {
  TROUPE_ASSERT(place + count <= size(), "what is removed is there");
  if (count == 0)
    return;
  if (count == size())
    return clear();
  const charged_change charged{*this, root_, place == 0 || place + count == size(), 0};
  const auto before = packed_bytes();
  const auto erased = erase_in(root_, now, place, place + count);
  while (!root_->is_leaf && root_->count == 1) {
    const auto& only = inner(*root_).children[0].child;
    if (charged.has_budget() && only->is_leaf && only->made != now) // A budget needs a root that the fork alone owns.
      break;
    root_ = link{only};
  }
  set_packed_bytes(now, before - erased);
}

sequence sequence::copied(generation now) const {
  sequence copy;
  if (!root_)
    return copy;
  auto* const budget = fork_budget::active();
  if (budget != nullptr)
    budget->require(live_bytes());
  copy.root_ = copy_of(*root_, now);
  if (budget != nullptr)
    budget->add(copy.root_.get(), live_bytes());
  return copy;
}

template <class F>
sequence::found sequence::find_by(std::uint64_t rank, item_test is_before, F find_in_leaf) const {
  if (!root_)
    return {};
  const auto* of = root_.get();
  std::uint64_t place = 0;
  while (!of->is_leaf) {
    const auto* child = inner(*of).children.data();
    const auto* last = child + of->count - 1;
    while (child != last && child[1].rank < rank) // Among so few, a binary search mispredicts more than it saves.
      place += child++->size;
    if (child != last && child[1].rank == rank) {
      const auto* behind = std::partition_point(child + 1, last + 1, [&](const inner_node::child_slot& each) {
        return each.rank == rank && is_before(first_item(*each.child));
      });
      while (child + 1 != behind)
        place += child++->size;
    }
    of = child->child.get();
  }
  const found within = find_in_leaf(*of);
  place += within.place;
  const bool begins_next_leaf = within.place == of->count && place < size();
  return {place, begins_next_leaf ? at(place) : within.item};
}

sequence::found sequence::find(std::uint64_t rank, item_test is_before) const {
  return find_by(rank, is_before, [&](const node& leaf) { return first_in_leaf(leaf, rank, is_before); });
}

sequence::found sequence::find_number(std::uint64_t number) const {
  const auto is_before = [](std::string_view) { return false; };
  return find_by(number, is_before, [&](const node& leaf) { return first_number_in_leaf(leaf, number); });
}

bool sequence::walk_leaves(std::uint64_t place, item_test see) const {
  return place >= size() || walk_in(*root_, place, see);
}

bool sequence::walk_back(std::uint64_t place, item_test see) const {
  return !root_ || walk_back_in(*root_, std::min(place + 1, size()), see);
}

} // namespace troupe::kv
