/// \file
/// The 16 databases of a store, and the time they go by.
#pragma once

#include "app/kv/keyspace.hpp"
#include "app/kv/script_catalog.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

namespace troupe::kv {

class databases {
public:
  static constexpr unsigned count = 16;

  databases();

  [[nodiscard]] keyspace& at(unsigned number) { return all_[number]; }
  [[nodiscard]] const keyspace& at(unsigned number) const { return all_[number]; }
  [[nodiscard]] const machine_clock& clock() const { return shared_->clock; }
  [[nodiscard]] apply_context& context() { return shared_->context; }
  [[nodiscard]] const shared_state& shared() const { return *shared_; }
  [[nodiscard]] shared_state& shared() { return *shared_; }
  [[nodiscard]] script_catalog& scripts() { return scripts_; }
  [[nodiscard]] const script_catalog& scripts() const { return scripts_; }
  [[nodiscard]] std::uint64_t state_hash() const;
  /// Returns the sum of `record::live_bytes` over all keys.
  [[nodiscard]] std::uint64_t live_bytes() const {
    std::uint64_t sum = 0;
#pragma GCC unroll 16
    for (unsigned number = 0; number < count; ++number)
      sum += all_[number].live_bytes();
    return sum;
  }
  /// Returns whether the present entry has added more than `apply_context::most_live_bytes` allows, or has tried to.
  [[nodiscard]] bool is_over_budget() const {
    return shared_->context.lacks_room || live_bytes() > shared_->context.most_live_bytes;
  }
  /// Returns a copy that shares the values. Changes to either leave the other as it is. See `trie::fork`.
  [[nodiscard]] databases fork(fork_kind of_kind = fork_kind::lasting);

  /// An entry is applied: its time never goes back. Removes some of the keys that are due by it.
  void begin_entry(std::uint64_t index, std::int64_t now);
  /// Raises the clock's offset at an entry of `log_time`. No key may be due. Returns by how many milliseconds the time
  /// has gone back.
  std::int64_t set_time_back(std::int64_t log_time, std::int64_t offset);
  /// Removes up to `most` keys that are due, the earliest of each database first.
  void expire(std::uint64_t most);
  /// The first deadline of any key; 0 if there is none.
  [[nodiscard]] std::int64_t next_deadline() const;
  /// A query is answered, by a node whose clock says so.
  void begin_query(std::int64_t asked_at);
  /// Whether the query has met a key of which only an entry can tell whether it is gone.
  [[nodiscard]] bool is_in_doubt() const {
    return shared_->context.is_in_doubt;
  }
  /// Asked by a command that reads, and has found something that is worth keeping: whether it may. If not, this is a
  /// query, which is asked again as an entry; nobody hears what it answers now.
  [[nodiscard]] bool may_keep();
  /// Milliseconds since 1970, as a reader should see them.
  [[nodiscard]] std::int64_t read_time() const {
    return std::max(shared_->clock.now, shared_->context.asked_at);
  }

  /// Whether an entry was applied that release 0.1 does not know. Until then snapshots are written as it
  /// writes them.
  [[nodiscard]] bool has_new_forms() const {
    return has_new_forms_;
  }
  void use_new_forms() {
    has_new_forms_ = true;
  }
  /// Nothing was changed yet: what is there was read from a snapshot.
  void forget_changes();

  /// Whether the key has changed since an entry was applied, or is gone by its deadline.
  /// Unless the key was in the `watch_table` all the while, it may say so for no reason.
  [[nodiscard]] bool has_changed(unsigned number, std::string_view key, std::uint64_t since);

  /// Counts a read that another replica or the speculative state has answered.
  void note_use(read_sample of);

  void swap(unsigned one, unsigned other);
  void clear();

private:
  std::unique_ptr<shared_state> shared_; // Where the databases find it, wherever this is moved.
  std::vector<keyspace> all_;
  script_catalog scripts_;
  bool has_new_forms_ = false;
  bool is_query_ = false;
};

} // namespace troupe::kv
