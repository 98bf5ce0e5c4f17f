#include "app/kv/trie.hpp"

#include "app/kv/fork_budget.hpp"
#include "app/kv/hash.hpp"
#include "messages/drop_queue.hpp"
#include "messages/mutant.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <span>

namespace troupe::kv {

namespace {

// Chosen by measurement, docs/decisions/0008: more ways make paths shorter and leaves emptier after they have split.
constexpr unsigned bits_per_level = 3;
constexpr std::size_t ways = std::size_t{1} << bits_per_level;
// At the lowest level bits have run out: a leaf there takes any number of entries. This bounds all recursion, too.
constexpr unsigned max_depth = 64 / bits_per_level;
constexpr std::size_t leaf_entries = 32;

struct leaf_slot {
  std::uint64_t hash;
  record entry;

  [[nodiscard]] bool is_before(std::uint64_t other_hash, std::string_view key) const {
    return hash != other_hash ? hash < other_hash : entry.key() < key;
  }
  [[nodiscard]] bool is(std::uint64_t other_hash, std::string_view key) const {
    return hash == other_hash && entry.key() == key;
  }
};

std::size_t way(std::uint64_t hash, std::size_t depth) {
  return hash >> (64 - bits_per_level * (depth + 1)) & (ways - 1);
}

} // namespace

/// What it is follows from what it holds: up to `leaf_entries`, or any number at `max_depth`, make a leaf.
struct trie_node {
  generation made;
  bool is_leaf;
};

namespace {

struct leaf_node : trie_node {
  explicit leaf_node(generation now) : trie_node{now, true} {}
  std::vector<leaf_slot> slots; // In order.

  /// The first slot whose hash is not less. It searches without branches: no processor can predict hashes.
  [[nodiscard]] std::size_t first_from(std::uint64_t hash) const {
    std::size_t at = 0;
    for (auto left = slots.size(); left > 0; left /= 2)
      at += static_cast<std::size_t>(slots[at + left / 2].hash < hash) * (left - left / 2);
    return at;
  }
  /// Returns where the key is or belongs, and whether it is there.
  [[nodiscard]] std::pair<std::size_t, bool> place(std::uint64_t hash, std::string_view key) const {
    const auto first = first_from(hash);
    const bool has_hash = first < slots.size() && slots[first].hash == hash;
    if (!has_hash || slots[first].entry.key() == key) // Hardly ever do two keys have the same hash.
      return {first, has_hash};
    const auto at = std::partition_point(slots.begin(), slots.end(),
                                         [&](const leaf_slot& each) { return each.is_before(hash, key); });
    return {static_cast<std::size_t>(at - slots.begin()), at != slots.end() && at->is(hash, key)};
  }
  void prefetch_records() const {
    for (const auto& slot : slots)
      slot.entry.prefetch();
  }
  /// Leaves are many: room is made for a few entries at a time, not for twice as many. But twice where a leaf may be of
  /// any size.
  void make_room() {
    if (slots.size() == slots.capacity())
      slots.reserve(slots.size() + std::max<std::size_t>(4, slots.size() > leaf_entries ? slots.size() : 0));
  }
};

struct trie_branch : trie_node {
  explicit trie_branch(generation now) : trie_node{now, false} {}
  trie_branch(const trie_branch&) = default;
  ~trie_branch() {
    if (count <= leaf_entries) // It has become a leaf, which shares the records.
      return;
    for (auto& child : children)
      if (child.use_count() == 1)
        drop_queue::drop([last = std::move(child)]() mutable {
          drop_queue::spend(1);
          last.reset();
        });
  }

  std::size_t count = 0;                                 // Entries beneath.
  std::array<std::shared_ptr<trie_node>, ways> children; // Nothing where there is no entry.
};

leaf_node& as_leaf(trie_node& node) {
  return static_cast<leaf_node&>(node);
}
trie_branch& as_inner(trie_node& node) {
  return static_cast<trie_branch&>(node);
}
const leaf_node& as_leaf(const trie_node& node) {
  return static_cast<const leaf_node&>(node);
}
const trie_branch& as_inner(const trie_node& node) {
  return static_cast<const trie_branch&>(node);
}

/// The node, to be written to in generation `now`: itself or, if a view shows it, a copy in its place.
trie_node& writable(std::shared_ptr<trie_node>& link, generation now) {
  if (link->made != now) {
    if (auto* budget = fork_budget::active())
      budget->add(link->is_leaf ? 64 + 16 * as_leaf(*link).slots.size() : 160);
    if (link->is_leaf) {
      as_leaf(*link).prefetch_records(); // The copy counts one more owner in each.
      link = std::make_shared<leaf_node>(as_leaf(*link));
    } else {
      link = std::make_shared<trie_branch>(as_inner(*link));
    }
    link->made = now;
  }
  return *link;
}

/// A leaf that has grown too large becomes an inner node over smaller ones; over one, if all its hashes go one way.
std::shared_ptr<trie_node> split(leaf_node& leaf, std::size_t depth, generation now) {
  auto inner = std::make_shared<trie_branch>(now);
  inner->count = leaf.slots.size();
  for (auto& slot : leaf.slots) {
    auto& child = inner->children[way(slot.hash, depth)];
    if (!child)
      child = std::make_shared<leaf_node>(now);
    as_leaf(*child).make_room();
    as_leaf(*child).slots.push_back(std::move(slot));
  }
  for (auto& child : inner->children)
    if (child && as_leaf(*child).slots.size() > leaf_entries && depth + 1 < max_depth)
      child = split(as_leaf(*child), depth + 1, now);
  return inner;
}

void gather(const trie_node& node, std::vector<leaf_slot>& into) {
  if (node.is_leaf)
    into.insert(into.end(), as_leaf(node).slots.begin(), as_leaf(node).slots.end());
  else
    for (const auto& child : as_inner(node).children)
      if (child)
        gather(*child, into);
}

/// Begins to load a node's head, and the link to its child `next` in case it is a branch. `node` may be null.
void prefetch_node(const trie_node* node, std::size_t next) {
  constexpr auto link_bytes = sizeof(std::shared_ptr<trie_node>);
  const auto link = reinterpret_cast<std::uintptr_t>(node) + sizeof(trie_branch) - (ways - next) * link_bytes;
  __builtin_prefetch(node);
  __builtin_prefetch(reinterpret_cast<const void*>(link)); // NOLINT(performance-no-int-to-ptr)
  asm volatile(""); // GCC drops functions that only prefetch.
}

const leaf_slot* find_slot(const trie_node* node, std::uint64_t hash, std::string_view key) {
  for (std::size_t depth = 0; node && !node->is_leaf; ++depth)
    node = as_inner(*node).children[way(hash, depth)].get();
  if (!node)
    return nullptr;
  const auto [at, is_there] = as_leaf(*node).place(hash, key);
  return is_there ? &as_leaf(*node).slots[at] : nullptr;
}

} // namespace

trie::trie() : root_{std::make_shared<leaf_node>(now_)} {}

std::size_t trie::size() const {
  return root_->is_leaf ? as_leaf(*root_).slots.size() : as_inner(*root_).count;
}

std::optional<std::string_view> trie::find(std::string_view key) const {
  const auto* entry = find_record(key, key_hash(key));
  return entry ? std::optional{entry->value()} : std::nullopt;
}

const record* trie::find_record(std::string_view key, std::uint64_t hash) const {
  const auto* slot = find_slot(root_.get(), hash, key);
  return slot ? &slot->entry : nullptr;
}

void trie::put(std::string_view key, std::uint64_t hash, std::string_view value) {
  change(key, hash, [&] { return record{now_, key, value}; }, [&](record& entry) { entry.assign(now_, value); });
}

void trie::append(std::string_view key, std::uint64_t hash, std::string_view suffix) {
  change(key, hash, [&] { return record{now_, key, suffix}; }, [&](record& entry) { entry.append(now_, suffix); });
}

void trie::write(std::string_view key, std::uint64_t hash, std::size_t at, std::string_view part) {
  const auto how = [&](record& entry) { entry.write(now_, at, part); };
  const auto make = [&] {
    record made{now_, key, std::string_view{}};
    how(made);
    return made;
  };
  change(key, hash, make, how);
}

void trie::put_record(record made, std::uint64_t hash) {
  change(made.key(), hash, [&] { return made; }, [&](record& entry) { entry = made; });
}

void trie::set_deadline(std::string_view key, std::uint64_t hash, std::int64_t deadline) {
  change(key, hash, [&] { return record{now_, key, std::string_view{}}; },
         [&](record& entry) { entry.set_deadline(now_, deadline); });
}

record trie::open(std::string_view key, std::uint64_t hash, kind what) {
  record opened;
  change(key, hash, [&] { return opened = record{now_, key, what}; },
         [&](record& entry) {
           entry.make_writable(now_);
           opened = entry;
         });
  state_hash_ -= opened.state_hash(hash);
  live_bytes_ -= opened.live_bytes();
  return opened;
}

void trie::close(const record& opened, std::uint64_t hash) {
  state_hash_ += opened.state_hash(hash);
  live_bytes_ += opened.live_bytes();
}

template <class Make, class How>
void trie::change(std::string_view key, std::uint64_t hash, const Make& make, const How& how) {
  std::array<trie_branch*, max_depth> path;
  std::size_t depth = 0;
  auto* link = &root_;
  for (;; ++depth) {
    if (!*link)
      *link = std::make_shared<leaf_node>(now_);
    auto& node = (*link)->made == now_ ? **link : writable(*link, now_); // Spares most levels a call.
    if (node.is_leaf)
      break;
    path[depth] = &as_inner(node);
    link = &path[depth]->children[way(hash, depth)];
  }
  auto& leaf = as_leaf(**link);
  const auto [at, is_there] = leaf.place(hash, key);
  if (is_there) {
    auto& entry = leaf.slots[at].entry;
    state_hash_ -= entry.state_hash(hash);
    live_bytes_ -= entry.live_bytes();
    const auto use = entry.use();
    how(entry);
    if (meter_ != nullptr)
      entry.set_use(meter_->next(use, hash));
    state_hash_ += entry.state_hash(hash);
    live_bytes_ += entry.live_bytes();
    return;
  }
  leaf.make_room();
  const auto& added =
      *leaf.slots.insert(leaf.slots.begin() + static_cast<std::ptrdiff_t>(at), leaf_slot{hash, make()});
  state_hash_ += added.entry.state_hash(hash);
  live_bytes_ += added.entry.live_bytes();
  if (meter_ != nullptr)
    added.entry.set_use(meter_->first(hash));
  for (std::size_t i = 0; i < depth; ++i)
    ++path[i]->count;
  if (leaf.slots.size() > leaf_entries && depth < max_depth)
    *link = split(leaf, depth, now_);
}

void trie::clear() {
  root_ = std::make_shared<leaf_node>(now_);
  state_hash_ = 0;
  live_bytes_ = 0;
}

namespace {

/// Walks what is not less than `from`. `last` is the hash of the record before.
bool walk_node(const trie_node& node, std::size_t depth, std::uint64_t from, bool is_bounded, std::optional<std::uint64_t>& last,
               void* who, trie::seen see) {
  if (node.is_leaf) {
    for (const auto& slot : as_leaf(node).slots)
      if (slot.hash >= from && !see(who, slot.hash, slot.entry, std::exchange(last, slot.hash) == slot.hash))
        return false;
    return true;
  }
  const auto first = is_bounded ? way(from, depth) : 0;
  for (auto at = first; at < ways; ++at)
    if (const auto& child = as_inner(node).children[at];
        child && !walk_node(*child, depth + 1, from, is_bounded && at == first, last, who, see))
      return false;
  return true;
}

} // namespace

void trie::walk_from(std::uint64_t from, void* who, seen see) const {
  std::optional<std::uint64_t> last;
  walk_node(*root_, 0, from, true, last, who, see);
}

bool trie::erase(std::string_view key, std::uint64_t hash) {
  const auto* found = find_slot(root_.get(), hash, key);
  if (!found) // Known before a path is copied for nothing.
    return false;
  state_hash_ -= found->entry.state_hash(hash);
  live_bytes_ -= found->entry.live_bytes();
  auto* link = &root_;
  for (std::size_t depth = 0;; ++depth) {
    auto& node = writable(*link, now_);
    if (node.is_leaf)
      break;
    auto& inner = as_inner(node);
    if (--inner.count <= leaf_entries) {
      // As few as a leaf would hold: a leaf it becomes, whatever is beneath.
      auto leaf = std::make_shared<leaf_node>(now_);
      leaf->slots.reserve(inner.count + 1);
      gather(inner, leaf->slots);
      *link = std::move(leaf);
      break;
    }
    link = &inner.children[way(hash, depth)];
  }
  auto& leaf = as_leaf(**link);
  leaf.slots.erase(leaf.slots.begin() + static_cast<std::ptrdiff_t>(leaf.place(hash, key).first));
  if (leaf.slots.empty() && link != &root_)
    link->reset();
  else if (leaf.slots.capacity() > 2 * leaf.slots.size() + leaf_entries / 2)
    leaf.slots.shrink_to_fit();
  return true;
}

trie_view trie::view() {
  TROUPE_ASSERT(now_ < ~generation{}, "generations last longer than nodes");
  ++now_;
  return {root_, size(), state_hash_};
}

// Each side writes only parts of its present generation, and all that they share is older. Neither can reach what the
// other makes later. So each may have its own thread: only counts and use stamps change in shared parts, atomically.
trie trie::fork(fork_kind of_kind) {
  auto made = *this;
  if (of_kind == fork_kind::trial) {
    static_cast<void>(made.view());
    return made;
  }
  if (TROUPE_MUTANT(V1))
    return made;
  static_cast<void>(view());
  made.now_ = now_;
  return made;
}

std::size_t count_nodes(const trie_node& root) {
  std::size_t count = 1;
  if (!root.is_leaf)
    for (const auto& child : as_inner(root).children)
      count += child ? count_nodes(*child) : 0;
  return count;
}

void trie_prefetch::add(const trie& in, std::string_view key) {
  // Hashing a long key twice costs more than the wait.
  constexpr std::size_t most_key_bytes = 256;
  if (count_ < most_keys && in.size() >= least_entries_ && key.size() <= most_key_bytes)
    lookups_[count_++] = {in.root_.get(), key_hash(key)};
}

void trie_prefetch::add(const trie& in, std::uint64_t hash) {
  if (count_ < most_keys && in.size() >= least_entries_)
    lookups_[count_++] = {in.root_.get(), hash};
}

void trie_prefetch::run() {
  const auto all = std::span{lookups_}.first(std::exchange(count_, 0));
  bool descends = true;
  for (std::size_t depth = 0; std::exchange(descends, false); ++depth)
    for (auto& [node, hash] : all)
      if (node && !node->is_leaf) {
        node = as_inner(*node).children[way(hash, depth)].get();
        prefetch_node(node, way(hash, std::min<std::size_t>(depth + 1, max_depth - 1)));
        descends = true;
      }
  for (const auto& [node, hash] : all)
    if (node)
      prefetch_bytes(as_leaf(*node).slots.data(), as_leaf(*node).slots.size() * sizeof(leaf_slot));
  for (const auto& [node, hash] : all)
    if (node)
      if (const auto at = as_leaf(*node).first_from(hash); at < as_leaf(*node).slots.size())
        as_leaf(*node).slots[at].entry.prefetch();
}

trie_walk::trie_walk(const trie_node& root) : path_{{&root, 0}} {}

const record* trie_walk::next() {
  while (!path_.empty()) {
    const auto [node, at] = path_.back();
    if (at == (node->is_leaf ? as_leaf(*node).slots.size() : ways)) {
      path_.pop_back();
      continue;
    }
    ++path_.back().second;
    if (node->is_leaf && at == 0)
      as_leaf(*node).prefetch_records();
    if (node->is_leaf)
      return &as_leaf(*node).slots[at].entry;
    if (const auto& child = as_inner(*node).children[at])
      path_.emplace_back(child.get(), 0);
  }
  return nullptr;
}

} // namespace troupe::kv
