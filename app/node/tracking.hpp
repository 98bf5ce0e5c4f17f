/// \file
/// CLIENT TRACKING: which keys the node's clients may have cached, and which clients to notify of a change. No CAF, no
/// sockets, no clock.
#pragma once

#include "app/store/key_changes.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::resp {

/// A read by a caching client.
struct tracked_read {
  std::uint64_t command = 0; ///< The client's sequence number for the command.
  /// The last entry whose changes the node knew when the read was submitted. The read sees that entry on any
  /// node, since replicas apply only committed entries.
  std::uint64_t since = 0;
};

/// An invalidation for one client.
struct invalidation {
  std::span<const std::string> keys; ///< Empty: all keys.
  /// The last entry that changed the keys. Reads submitted after that entry see the change.
  std::uint64_t entry = std::numeric_limits<std::uint64_t>::max();
  std::optional<std::uint64_t> own; ///< The client's own command that made the change, if any.
  std::uint64_t read = 0;           ///< The client's first command whose reply may hold the old value.
};

/// All caching clients of a node. Receives the replica's changes in order, and decides which clients to notify.
///
/// A key is tracked for a client from when its read is submitted. The replica may be behind the reply or ahead of it.
/// The first change that the read does not see invalidates the key. Then the key is forgotten, as in Redis.
///
/// To invalidate all keys is always right, and costs little. It takes the place of any work that would take long.
class tracking_table {
public:
  using notifier = std::function<void(std::uint64_t client, const invalidation&)>;

  /// Beyond this size, keys are invalidated and forgotten as beyond `limit_keys`.
  static constexpr std::size_t most_bytes = std::size_t{256} << 20;

  /// Registers a client. With `skips_own` (NOLOOP) it is not notified of its own changes.
  /// A repeated call only updates `skips_own`.
  void begin(std::uint64_t client, bool skips_own);
  /// Returns whether the replica has to report changes.
  [[nodiscard]] bool wants_changes() const { return wants_changes_; }
  /// Removes a client. After the last client, tracking stops only when the next changes arrive. So that client may
  /// begin again at once and keep its cache.
  void end(std::uint64_t client);
  /// Notifies the client of all changed keys with this prefix, whether or not it has read them.
  void add_prefix(std::uint64_t client, std::string_view prefix);

  /// Returns the last entry that the replica is known to have applied.
  [[nodiscard]] std::uint64_t applied() const { return applied_; }
  /// Records that the client reads `key` and may cache the reply.
  void remember(std::string_view key, std::uint64_t client, const tracked_read& read);

  /// Notifies the clients that `changes` affect. `home` identifies this node in the authors of entries.
  void invalidate(const commands::key_changes& changes, const commands::node_start& home, const notifier& notify);
  /// Invalidates all keys. Call when changes may have been missed.
  void invalidate_all(const notifier& notify);
  /// Sets `tracking-table-max-keys`; 0: no limit.
  void limit_keys(std::uint64_t most) { most_keys_ = most; }
  [[nodiscard]] bool is_over_limit() const { return (most_keys_ != 0 && keys() > most_keys_) || bytes() > most_bytes; }
  /// Invalidates and forgets some keys, about a millisecond's worth. Call it again while `is_over_limit`.
  void shrink(const notifier& notify);

  [[nodiscard]] std::size_t clients() const { return clients_.size(); }
  /// `keys` counts the tracked keys, and `items` the pairs of key and client. The keys of departed clients count until
  /// those keys change.
  [[nodiscard]] std::size_t keys() const { return readers_.size(); }
  [[nodiscard]] std::size_t items() const { return items_; }
  /// Returns an estimate of the memory that keys and items take.
  [[nodiscard]] std::size_t bytes() const { return key_bytes_ + 96 * keys() + 2 * sizeof(reader) * items_; }
  [[nodiscard]] std::size_t prefixes() const { return prefixes_.size(); }

private:
  /// A client that has read a key, with its first and last read.
  struct reader {
    std::uint64_t client = 0;
    tracked_read first;
    tracked_read last;
  };
  struct change {
    std::uint64_t entry = 0;
    const commands::author* by = nullptr; ///< Null unless the author is a client of this node.

    /// Returns the command that made the change, if `client` is its author.
    [[nodiscard]] std::optional<std::uint64_t> own(std::uint64_t client) const {
      return by != nullptr && by->client == client ? std::optional{by->command} : std::nullopt;
    }
  };
  /// The changed keys under one prefix. `by` is null for a key that several clients have changed.
  using changed_keys = std::map<std::string_view, change>;
  using changes_by_prefix = std::map<std::string_view, changed_keys>;
  using reader_map = std::unordered_map<std::string, std::vector<reader>>;
  using prefix_map = std::map<std::string, std::set<std::uint64_t>, std::less<>>;
  struct subscriber {
    bool skips_own = false;
    std::vector<prefix_map::iterator> prefixes;
  };

  void stop();
  [[nodiscard]] bool skips_own(std::uint64_t client) const;
  void invalidate_key(const std::string& key, const change& what, const notifier& notify);
  void invalidate_databases(const change& what, const notifier& notify);
  /// Returns the next key. Forgets this one if it has no readers left.
  reader_map::iterator tidy(reader_map::iterator key);
  void gather(std::string_view key, const change& what, changes_by_prefix& changed);
  void broadcast(const changes_by_prefix& changed, const notifier& notify) const;

  bool wants_changes_ = false;
  std::uint64_t applied_ = 0;
  std::map<std::uint64_t, subscriber> clients_;
  reader_map readers_; ///< By key; sorted by client id.
  prefix_map prefixes_;
  std::size_t key_bytes_ = 0;
  std::size_t work_ = 0; ///< Of the present call, in bytes of messages or their equal.
  std::size_t items_ = 0;
  std::uint64_t most_keys_ = 1'000'000;
  std::size_t hand_ = 0; ///< The bucket of `readers_` that `shrink` visited last.
};

} // namespace troupe::resp
