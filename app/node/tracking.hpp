/// \file
/// CLIENT TRACKING: which clients of a node may hold what they have read, and which of them have to hear that it has
/// changed. No CAF, no sockets, no clock.
#pragma once

#include "app/store/key_changes.hpp"
#include "app/store/store_statistics.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::resp {

/// A read of a client that caches.
struct tracked_read {
  std::uint64_t command = 0; ///< The client's number of it.
  /// The last entry that the node's replica had applied when the read was handed in. The read sees it, wherever it is
  /// answered: replicas apply only what is committed.
  std::uint64_t since = 0;
};

/// What a client has to be told.
struct invalidation {
  std::span<const std::string> keys; ///< None: all.
  /// The last entry that changed them. Reads that were handed in behind it see it.
  std::uint64_t entry = std::numeric_limits<std::uint64_t>::max();
  std::optional<std::uint64_t> own; ///< The client has done it itself, by this command.
  std::uint64_t read = 0;           ///< Its first command whose reply may hold what was there before.
};

/// All clients of a node that cache. It hears what the replica tells, in order, and says who has to be told.
///
/// A key is remembered for a client from when its read is handed in; the replica may be behind the reply, or ahead of
/// it. The first change that the read does not see is told, and then the key is forgotten, as in Redis.
class tracking_table {
public:
  using notifier = std::function<void(std::uint64_t client, const invalidation&)>;

  /// The replica is asked to tell changes as long as a client caches. `replica` are those of that replica. One that
  /// `skips_own` does not hear what it has changed itself (NOLOOP). Said again it only changes that.
  void begin(std::uint64_t client, bool skips_own, std::shared_ptr<const commands::store_statistics> replica);
  /// Of the last client this ends nothing until changes are heard: it may begin at once anew, and keep what it has.
  void end(std::uint64_t client);
  /// The client hears of all keys that begin like this, whether or not it has read them.
  void add_prefix(std::uint64_t client, std::string_view prefix);

  /// The last entry that the replica is known to have applied.
  [[nodiscard]] std::uint64_t applied() const { return replica_ ? replica_->applied() : 0; }
  /// The client reads a key, and may keep what it is told.
  void remember(std::string_view key, std::uint64_t client, const tracked_read& read);

  /// `home` is the node, as authors are called by it.
  void invalidate(const commands::key_changes& changes, const commands::node_start& home, const notifier& notify);
  /// Changes may have been missed: any key may have changed.
  void invalidate_all(const notifier& notify);
  /// `tracking-table-max-keys`; 0: any number may be there.
  void limit_keys(std::uint64_t most) { most_keys_ = most; }
  [[nodiscard]] bool is_over_limit() const { return most_keys_ != 0 && keys() > most_keys_; }
  /// Forgets keys until that is obeyed, and has them taken for changed.
  void shrink(const notifier& notify);

  [[nodiscard]] std::size_t clients() const { return clients_.size(); }
  /// Keys that clients may hold, and for how many clients each, in sum. Those of clients that are gone count until the
  /// keys change.
  [[nodiscard]] std::size_t keys() const { return readers_.size(); }
  [[nodiscard]] std::size_t items() const { return items_; }
  [[nodiscard]] std::size_t prefixes() const { return prefixes_.size(); }

private:
  /// A client that has read a key: when first, and when last.
  struct reader {
    std::uint64_t client = 0;
    tracked_read first;
    tracked_read last;
  };
  struct change {
    std::uint64_t entry = 0;
    const commands::author* by = nullptr; ///< If it is one of this node's clients.

    /// The client's command that did it, if it was that client.
    [[nodiscard]] std::optional<std::uint64_t> own(std::uint64_t client) const {
      return by != nullptr && by->client == client ? std::optional{by->command} : std::nullopt;
    }
  };
  /// Keys that were changed under a prefix; `by` is null for one that several clients have changed.
  using changed_keys = std::map<std::string, change>;

  void stop();
  [[nodiscard]] bool skips_own(std::uint64_t client) const;
  void invalidate_key(const std::string& key, const change& what, const notifier& notify);
  void invalidate_databases(const change& what, const notifier& notify);
  void broadcast(const std::map<std::string, changed_keys>& changed, const notifier& notify) const;

  std::shared_ptr<const commands::store_statistics> replica_;
  std::map<std::uint64_t, bool> clients_;                        ///< Whether each skips its own changes.
  std::unordered_map<std::string, std::vector<reader>> readers_; ///< By key; each in the order of the clients.
  std::map<std::string, std::set<std::uint64_t>, std::less<>> prefixes_;
  std::size_t items_ = 0;
  std::uint64_t most_keys_ = 1'000'000;
  std::size_t hand_ = 0; ///< The bucket of `readers_` that makes room next.
};

} // namespace troupe::resp
