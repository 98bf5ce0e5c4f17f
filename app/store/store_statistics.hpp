/// \file
/// What a node tells of its databases without asking the cluster.
#pragma once

#include "app/kv/databases.hpp"
#include "troupe/types.hpp"

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace troupe::commands {

/// Statistics of a node's own replica, as of the last entries that it has applied.
///
/// The actor that applies entries writes them, and others read them on their threads; hence the atomics. Each value
/// stands for itself: no reader concludes anything from two of them, so their order is free.
///
/// The other way goes `want_changes`, which the gateway writes before it hands in a read whose client caches. An entry
/// that such a read does not see is told of: it is committed behind the moment when the node's peer has taken the read,
/// and whoever applies it hears of it from that peer, so behind the gateway's write. What was applied without looking
/// was committed before, and the read sees it. Messages between actors see to that order; the atomic needs none.
class store_statistics {
public:
  store_statistics() { use_limits({}); }

  [[nodiscard]] std::uint64_t keys(unsigned database) const {
    return keys_[database].load(std::memory_order_relaxed) + in_shards(shard_keys + database);
  }
  /// Keys with a deadline.
  [[nodiscard]] std::uint64_t expiring(unsigned database) const {
    return expiring_[database].load(std::memory_order_relaxed) + in_shards(shard_expiring + database);
  }
  [[nodiscard]] std::uint64_t expired_keys() const {
    return expired_keys_.load(std::memory_order_relaxed) + in_shards(shard_expired);
  }
  /// Keys written to, as `rdb_changes_since_last_save` counts them.
  [[nodiscard]] std::uint64_t changes() const { return changes_.load(std::memory_order_relaxed); }

  /// Whether commands that may take more memory are refused.
  [[nodiscard]] bool is_full() const { return is_full_.load(std::memory_order_relaxed); }

  /// When the last backup was completed, in milliseconds since 1970; 0 if none was.
  [[nodiscard]] std::int64_t last_backup() const { return last_backup_.load(std::memory_order_relaxed); }
  /// Whether an import is under way, so that clients cannot write.
  [[nodiscard]] bool is_importing() const { return is_importing_.load(std::memory_order_relaxed); }

  /// Whether the log holds entries that release 0.1 cannot read.
  [[nodiscard]] bool has_new_forms() const { return has_new_forms_.load(std::memory_order_relaxed); }
  /// The memory of large values that are under way (uploads.hpp).
  [[nodiscard]] std::uint64_t upload_bytes() const {
    return upload_bytes_.load(std::memory_order_relaxed) + in_shards(shard_uploads);
  }
  /// An estimate of the memory for client sessions (sessions.hpp).
  [[nodiscard]] std::uint64_t session_bytes() const {
    return session_bytes_.load(std::memory_order_relaxed) + in_shards(shard_sessions);
  }

  /// The last entry that is applied, or an earlier one: whatever is read from now on sees it.
  [[nodiscard]] std::uint64_t applied() const { return applied_.load(std::memory_order_relaxed); }

  /// Whether the replica is to tell which keys entries change (`keys_changed`). Its readers decide it.
  void want_changes(bool are_wanted) const { are_wanted_.store(are_wanted, std::memory_order_relaxed); }
  [[nodiscard]] bool are_changes_wanted() const { return are_wanted_.load(std::memory_order_relaxed); }

  /// The limits by which this node answers OBJECT ENCODING. The gateway sets them, and whoever applies entries goes by
  /// them: for an entry that was asked for later, for the same reason. CONFIG SET is answered behind that.
  void use_limits(const kv::encoding_limits& limits) const {
    limits_[0].store(limits.hash_entries, std::memory_order_relaxed);
    limits_[1].store(limits.hash_bytes, std::memory_order_relaxed);
    limits_[2].store(limits.set_integers, std::memory_order_relaxed);
    limits_[3].store(limits.sorted_set_entries, std::memory_order_relaxed);
    limits_[4].store(limits.sorted_set_bytes, std::memory_order_relaxed);
  }
  [[nodiscard]] kv::encoding_limits limits() const {
    const auto at = [this](std::size_t i) { return limits_[i].load(std::memory_order_relaxed); };
    return {at(0), at(1), at(2), at(3), at(4)};
  }

  /// The bytes of scripts and libraries, and how many scripts, functions and libraries there are.
  [[nodiscard]] std::array<std::uint64_t, 4> scripts() const {
    const auto at = [this](std::size_t i) { return scripts_[i].load(std::memory_order_relaxed); };
    return {at(0), at(1), at(2), at(3)};
  }

  /// SCRIPT KILL: the gateway ends a script that the applier is running. No other data depends on this value.
  void begin_script(instant now) const { script_began_.store(now, std::memory_order_relaxed); }
  /// Returns when the script began that is running, and is not killed.
  [[nodiscard]] std::optional<instant> script_began() const {
    const auto at = script_began_.load(std::memory_order_relaxed);
    return at == no_script || at == killed_script ? std::nullopt : std::optional{at};
  }
  [[nodiscard]] bool is_script_killed() const { return script_began_.load(std::memory_order_relaxed) == killed_script; }
  /// Returns false if no script runs.
  [[nodiscard]] bool kill_script() const {
    auto began = script_began();
    return began && script_began_.compare_exchange_strong(*began, killed_script, std::memory_order_relaxed);
  }
  /// Returns whether the script that has just ended was killed.
  [[nodiscard]] bool end_script() const {
    return script_began_.exchange(no_script, std::memory_order_relaxed) == killed_script;
  }

  /// The sums over a node's shards. The first two have one value for each database.
  enum shard_sum : unsigned {
    shard_keys = 0,
    shard_expiring = kv::databases::count,
    shard_expired = 2 * kv::databases::count,
    shard_uploads,
    shard_sessions,
    shard_sums,
  };
  /// Any shard's thread may add. A negative `delta` wraps around.
  void add_to_shards(unsigned sum, std::uint64_t delta) { shards_[sum].fetch_add(delta, std::memory_order_relaxed); }

  void note(const kv::databases& all, std::uint64_t upload_bytes, std::uint64_t session_bytes) {
    session_bytes_.store(session_bytes, std::memory_order_relaxed);
    has_new_forms_.store(all.has_new_forms(), std::memory_order_relaxed);
    upload_bytes_.store(upload_bytes, std::memory_order_relaxed);
    for (unsigned number = 0; number < kv::databases::count; ++number) {
      keys_[number].store(all.at(number).size(), std::memory_order_relaxed);
      expiring_[number].store(all.at(number).expiring(), std::memory_order_relaxed);
    }
    expired_keys_.store(all.shared().expired_keys, std::memory_order_relaxed);
    changes_.store(all.shared().changes, std::memory_order_relaxed);
    is_full_.store(all.shared().is_full, std::memory_order_relaxed);
    last_backup_.store(all.shared().notes.last_backup(), std::memory_order_relaxed);
    is_importing_.store(all.shared().notes.is_importing(), std::memory_order_relaxed);
    const auto& catalog = all.scripts();
    scripts_[0].store(catalog.source_bytes() + catalog.library_bytes(), std::memory_order_relaxed);
    scripts_[1].store(catalog.source_count(), std::memory_order_relaxed);
    scripts_[2].store(catalog.function_count(), std::memory_order_relaxed);
    scripts_[3].store(catalog.library_count(), std::memory_order_relaxed);
    applied_.store(all.clock().index, std::memory_order_relaxed);
  }

private:
  [[nodiscard]] std::uint64_t in_shards(unsigned sum) const { return shards_[sum].load(std::memory_order_relaxed); }

  static constexpr instant no_script = instant::max();
  static constexpr instant killed_script = instant::min();

  std::array<std::atomic<std::uint64_t>, kv::databases::count> keys_{};
  std::array<std::atomic<std::uint64_t>, kv::databases::count> expiring_{};
  std::atomic<std::uint64_t> expired_keys_{0};
  std::atomic<std::uint64_t> changes_{0};
  std::atomic<bool> is_full_{false};
  std::atomic<std::int64_t> last_backup_{0};
  std::atomic<bool> is_importing_{false};
  std::atomic<bool> has_new_forms_{false};
  std::atomic<std::uint64_t> upload_bytes_{0};
  std::atomic<std::uint64_t> session_bytes_{0};
  std::array<std::atomic<std::uint64_t>, 4> scripts_{};
  std::atomic<std::uint64_t> applied_{0};
  std::array<std::atomic<std::uint64_t>, shard_sums> shards_{};
  mutable std::atomic<bool> are_wanted_{false};
  mutable std::atomic<instant> script_began_{no_script};
  mutable std::array<std::atomic<std::uint64_t>, 5> limits_;
};

} // namespace troupe::commands
