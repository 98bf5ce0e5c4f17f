#include "app/kv/record.hpp"

#include "app/kv/fork_budget.hpp"
#include "app/kv/hash.hpp"
#include "app/kv/stream.hpp"
#include "messages/allocation_meter.hpp"
#include "messages/drop_queue.hpp"
#include "troupe/assert.hpp"

#include <sys/mman.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <limits>
#include <memory>
#include <new>
#include <utility>

namespace troupe::kv {

namespace {

// An empty string_view may point nowhere, and memcpy wants a place even for nothing.
void copy_to(char* to, std::string_view bytes) {
  if (!bytes.empty())
    std::memcpy(to, bytes.data(), bytes.size());
}

/// Calls `does` with a null pointer to the type that goes with a kind, which is no string.
template <class F>
decltype(auto) with_type(kind what, F does) {
  switch (what) {
  case kind::list: return does(static_cast<list_value*>(nullptr));
  case kind::set: return does(static_cast<set_value*>(nullptr));
  case kind::sorted_set: return does(static_cast<sorted_set_value*>(nullptr));
  case kind::hash: return does(static_cast<hash_value*>(nullptr));
  case kind::stream: return does(static_cast<stream_value*>(nullptr));
  case kind::string: break;
  }
  TROUPE_ASSERT(false, "a string is no object");
  std::abort();
}

/// A string that is larger has room for a deadline from the start: to move it would take longer than the room is worth.
constexpr std::size_t small_string_bytes = 1024;

/// Returns whether a string does without a `string_part`. That would be much of its size, and summing it is cheap.
bool is_short_string(std::size_t key_bytes, std::size_t value_room) {
  constexpr std::size_t most_room = 40;
  return value_room <= most_room && key_bytes <= std::numeric_limits<std::uint16_t>::max();
}

/// Returns the room for a string that has grown to `size`. No live bytes count the spare part, so it stays small.
std::size_t room_for_growing(std::size_t size) {
  constexpr std::size_t page_bytes = 4096;
  return size + std::max(std::min(size / 2, page_bytes), size / 8);
}

/// Returns whether freeing a string at once would hold up clients.
/// One that is changed in place will probably be copied again. Below 32 MiB, malloc keeps its pages for that.
bool is_slow_to_free(const record_block& block, std::size_t bytes) {
  return bytes >= std::size_t{block.is_raw ? 32U : 8U} << 20;
}

/// Returns the pages of the block's first `bytes` to the system, the last ones first. Then freeing it costs little.
void free_in_slices(void* block, std::size_t bytes) {
  drop_queue::drop([block, bytes] {
    constexpr std::size_t step = drop_queue::slice_work * drop_queue::bytes_per_work;
    drop_queue::spend(0, step);
    if (bytes < 2 * step)
      return std::free(block);
    const auto rest = bytes - (reinterpret_cast<std::uintptr_t>(block) + bytes) % step - step;
    (void)::madvise(static_cast<char*>(block) + rest, step, MADV_DONTNEED); // If it fails, `free` does the work.
    free_in_slices(block, rest);
  });
}

/// glibc merges all freed small blocks of an arena at its next large request, which could take a second.
/// So each slice makes such a request. Only `realloc` reaches the arena of the thread that has made the block.
void free_and_merge(void* block) {
  void* const grown = std::realloc(block, std::size_t{64} << 10);
  void* volatile last = grown != nullptr ? grown : block; // No compiler may skip the request.
  std::free(last);
}

} // namespace

void release(record_block* block) {
  if (auto* budget = fork_budget::active()) [[unlikely]]
    budget->remove(block);
  auto* part = reinterpret_cast<char*>(block + 1) + (block->has_deadline ? sizeof(std::int64_t) : 0);
  if (block->what != kind::string)
    with_type(block->what, [&]<class T>(T*) { std::destroy_at(reinterpret_cast<T*>(part)); });
  std::size_t bytes = 0;
  if (block->what == kind::string)
    bytes = block->is_short ? block->sizes.value_bytes : reinterpret_cast<record::string_part*>(part)->value_bytes;
  const bool is_slow = is_slow_to_free(*block, bytes);
  block->~record_block();
  if (is_slow && drop_queue::is_slicing()) [[unlikely]]
    return free_in_slices(block, bytes);
  if (drop_queue::spend(1, bytes) && bytes <= small_string_bytes) [[unlikely]]
    return free_and_merge(block);
  std::free(block);
}

std::size_t record::part_bytes(kind what) {
  static constexpr std::size_t sizes[] = {sizeof(string_part),      sizeof(list_value), sizeof(set_value),
                                          sizeof(sorted_set_value), sizeof(hash_value), sizeof(stream_value)};
  return sizes[static_cast<std::size_t>(what)];
}

/// The part before the key is still to be made, if it is no string's.
held<record_block> record::make(generation now, kind what, std::string_view key, std::size_t value_room,
                                bool has_deadline) {
  constexpr std::size_t limit = std::numeric_limits<std::uint32_t>::max();
  TROUPE_ASSERT(key.size() <= limit && value_room <= limit, "keys and values come from log entries, which are shorter");
  has_deadline = has_deadline || value_room > small_string_bytes;
  const auto head = sizeof(record_block) + (has_deadline ? sizeof(std::int64_t) : 0);
  const bool is_short = what == kind::string && is_short_string(key.size(), value_room);
  // Verdicts in logs depend on when a string outgrows its room. So the room must be the same in both forms.
  static_assert(sizeof(string_part) % 16 == 0);
  const auto before_key = head + (is_short ? 0 : part_bytes(what));
  const auto before = before_key + key.size();
  const auto whole = (before + value_room + 8 + 15) / 16 * 16 - 8; // As the C library's blocks are.
  auto* const budget = fork_budget::active();
  if (budget != nullptr) [[unlikely]]
    budget->require(); // A string that grows frees its old record at once, so this one may pass the budget.
  auto* place = std::malloc(whole);
  if (place == nullptr) [[unlikely]] {
    drop_queue::finish_active();
    place = std::malloc(whole);
  }
  if (place == nullptr)
    throw std::bad_alloc{};
  allocation_meter::note(whole);
  auto* block = new (place) record_block{now, what, has_deadline, static_cast<std::uint32_t>(key.size())};
  if (budget != nullptr) [[unlikely]]
    budget->add(block, bytes_beside_key + key.size() + value_room);
  if (has_deadline)
    new (block + 1) std::int64_t{0};
  copy_to(static_cast<char*>(place) + before_key, key);
  const auto room = static_cast<std::uint32_t>(std::min(whole - before, limit));
  block->is_short = is_short;
  if (is_short)
    block->sizes = {static_cast<std::uint16_t>(key.size()), 0, static_cast<std::uint8_t>(room)};
  else if (what == kind::string)
    new (static_cast<char*>(place) + head) string_part{0, 0, room};
  return held<record_block>{block};
}

record::record(generation made, std::string_view key, std::string_view value)
    : block_{make(made, kind::string, key, value.size())} {
  assign(made, value);
}

record::record(generation made, std::string_view key, kind what) : block_{make(made, what, key, 0)} {
  with_type(what, [&]<class T>(T*) { new (part()) T{}; });
}

/// A copy in a block of its own, under any key.
record record::with_room(generation now, std::string_view key, std::size_t value_room, bool gets_deadline) const {
  record copy;
  copy.block_ = make(now, what(), key, value_room, gets_deadline || deadline() != 0);
  copy.block_->is_raw = is_raw();
  copy.block_->has_outgrown = has_outgrown();
  if (copy.block_->has_deadline)
    copy.deadline_place() = deadline();
  if (what() == kind::string) {
    copy_to(copy.bytes() + key.size(), value());
    copy.set_string_bytes(string_bytes());
    if (!copy.block_->is_short)
      copy.string().sum = string_sum();
  } else {
    with_type(what(), [&]<class T>(T*) { new (copy.part()) T{as<T>()}; });
  }
  return copy;
}

void record::set_string_bytes(std::size_t size) {
  if (block_->is_short)
    block_->sizes.value_bytes = static_cast<std::uint8_t>(size);
  else
    string().value_bytes = static_cast<std::uint32_t>(size);
}

std::uint64_t record::string_sum() const {
  return block_->is_short ? words_sum(value()) : string().sum;
}

std::uint64_t record::state_hash(std::uint64_t key_hash) const {
  if (what() == kind::string) {
    const auto plain = entry_hash(key_hash, string_sum(), string_bytes());
    return deadline() == 0 ? plain : entry_hash(plain, static_cast<std::uint64_t>(deadline()), 0);
  }
  const auto sum = with_type(what(), [&]<class T>(T*) { return as<T>().sum(); });
  const auto plain = entry_hash(key_hash + static_cast<std::uint64_t>(what()), sum, size());
  return entry_hash(plain, static_cast<std::uint64_t>(deadline()), 1);
}

std::uint64_t record::size() const {
  return with_type(what(), [&]<class T>(T*) { return as<T>().size(); });
}

std::uint64_t record::live_bytes_of_elements() const {
  const std::uint64_t head_bytes = what() == kind::stream ? 88 : 16;
  const bool is_listed = what() == kind::hash && as<hash_value>().has_deadlines();
  return head_bytes + (is_listed ? bytes_of_deadline + key().size() : 0) + with_type(what(), [&]<class T>(T*) { return as<T>().live_bytes(); });
}

shared_bytes record::shared_value() const {
  return {std::make_shared<const record>(*this), value()};
}

// The load acquires what the last reader released (counted.hpp).
bool record::is_only_owner() const {
  return block_->owners.load(std::memory_order_acquire) == 1;
}

bool record::is_value_writable(generation now) const {
  return made() == now && is_only_owner();
}

void record::make_writable(generation now) {
  if (made() != now)
    *this = with_room(now, key(), value_bytes());
}

void record::set_deadline(generation now, std::int64_t deadline) {
  if (deadline != 0 && (!block_->has_deadline || made() != now))
    *this = with_room(now, key(), value_bytes(), true);
  make_writable(now);
  if (block_->has_deadline)
    deadline_place() = deadline;
}

void record::assign(generation now, std::string_view value) {
  // A budget counts a record's room, and verdicts in logs rest on that count.
  const auto most_room = fork_budget::active() != nullptr ? 2 * value.size() + 129 : value.size() / 4 * 5 + 24;
  const auto fits = [&](std::size_t room) { return value.size() <= room && room <= most_room; };
  if (what() != kind::string || !is_value_writable(now) || !fits(string_room())) {
    *this = record{now, key(), value};
    return;
  }
  copy_to(bytes() + key_bytes(), value);
  set_string_bytes(value.size());
  if (!block_->is_short)
    string().sum = words_sum(value);
  block_->is_raw = false;
  if (block_->has_deadline)
    deadline_place() = 0;
}

void record::append(generation now, std::string_view suffix) {
  const auto size = value().size() + suffix.size();
  if (!is_value_writable(now) || size > string_room())
    *this = with_room(now, key(), room_for_growing(size));
  write_in_room(string_bytes(), suffix);
  block_->is_raw = true;
}

void record::extend(generation now, std::string_view suffix, std::size_t room) {
  if (const auto size = value().size() + suffix.size(); size > string_room())
    *this = with_room(now, key(), std::max(size, room));
  write_in_room(string_bytes(), suffix);
}

void record::write(generation now, std::size_t at, std::string_view part) {
  const auto old = value().size();
  const auto size = std::max(old, at + part.size());
  if (!is_value_writable(now) || size > string_room())
    *this = with_room(now, key(), old == 0 || size == old ? size : room_for_growing(size));
  write_in_room(at, part);
  block_->is_raw = true;
}

void record::write_in_room(std::size_t at, std::string_view part) {
  const auto old = value().size();
  const auto size = std::max(old, at + part.size());
  const auto first = std::min(at, old) / 8 * 8; // Words change from here to `end`.
  const auto end = std::min((at + part.size() + 7) / 8 * 8, size);
  const auto words = [&] { return words_sum(value().substr(first, end - first), first / 8); };
  if (!block_->is_short)
    string().sum -= words();
  auto* const place = bytes() + key_bytes();
  if (at > old)
    std::fill(place + old, place + at, '\0');
  copy_to(place + at, part);
  set_string_bytes(size);
  if (!block_->is_short)
    string().sum += words();
}

record record::renamed(generation now, std::string_view key) const {
  return with_room(now, key, value_bytes());
}

record record::copied(generation now, std::string_view key) const {
  auto copy = renamed(now, key);
  if (what() != kind::string)
    with_type(what(), [&]<class T>(T*) {
      auto rows = as<T>().rows();
      for (auto& row : rows)
        row = row.copied(now);
      copy.change<T>() = T::from_rows(as<T>().about(), std::move(rows), now);
    });
  return copy;
}

} // namespace troupe::kv
