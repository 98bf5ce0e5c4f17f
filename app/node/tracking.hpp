/// \file
/// CLIENT TRACKING: which keys the node's clients may have cached, and which clients to notify of a change. No CAF, no
/// sockets, no clock.
#pragma once

#include "app/kv/key_log.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::resp {

class caching_client;

/// All caching clients of a node. It follows the replica's reads and changes in their order, as Redis follows its own:
/// a read tracks its key, and the next change invalidates and forgets it.
///
/// To invalidate all keys is always right, and costs little. It takes the place of any work that would take long.
class tracking_table {
public:
  /// The clients that have new invalidations, or a newly placed operation.
  using client_list = std::vector<std::uint64_t>;

  /// The default of `limit_bytes`.
  static constexpr std::size_t most_bytes = std::size_t{256} << 20;

  /// `is_sharded`: the changes come from the leaders of shards, in no order with the replies.
  explicit tracking_table(bool is_sharded = false) : is_sharded_{is_sharded} {}
  [[nodiscard]] bool is_sharded() const { return is_sharded_; }

  /// Registers a client, which must stay in place until `end`.
  void begin(std::uint64_t id, caching_client& client);
  /// Returns whether the replica has to report changes.
  [[nodiscard]] bool wants_changes() const { return wants_changes_; }
  /// Removes a client. After the last client, tracking stops only when the next changes arrive. So that client may
  /// begin again at once and keep its cache.
  void end(std::uint64_t client);
  /// Notifies the client of all changed keys with this prefix, whether or not it has read them.
  void add_prefix(std::uint64_t client, std::string_view prefix);
  /// A client's REDIRECT changes from one target to another; 0: none.
  void redirect(std::uint64_t from, std::uint64_t to);
  /// Returns whether the client caches, or is the target of a REDIRECT.
  [[nodiscard]] bool concerns(std::uint64_t client) const {
    return clients_.contains(client) || targets_.contains(client);
  }

  /// Returns a number for a client's next operation.
  [[nodiscard]] std::uint64_t next_number() { return ++last_number_; }
  /// Records that the replica has just read `key` for the client, which may cache the reply.
  void remember(std::string_view key, std::uint64_t client);

  /// Takes the replica's next events. `start` is the node's present one.
  [[nodiscard]] client_list receive(std::span<const kv::key_event> events, std::uint64_t start);
  /// Sets `tracking-table-max-keys`; 0: no limit.
  void limit_keys(std::uint64_t most) { most_keys_ = most; }
  /// Beyond this size, keys are invalidated and forgotten as beyond `limit_keys`.
  void limit_bytes(std::size_t most) { most_bytes_ = most; }
  [[nodiscard]] bool is_over_limit() const { return (most_keys_ != 0 && keys() > most_keys_) || bytes() > most_bytes_; }
  [[nodiscard]] bool needs_shrinking() const { return !forgotten_.empty() || is_over_limit(); }
  /// Invalidates and frees some keys, about a millisecond's worth. Call it again while `needs_shrinking`.
  [[nodiscard]] client_list shrink();

  [[nodiscard]] std::size_t clients() const { return clients_.size(); }
  /// `keys` counts the tracked keys, and `items` the pairs of key and client. The keys of departed clients count until
  /// those keys change.
  [[nodiscard]] std::size_t keys() const { return readers_.size(); }
  [[nodiscard]] std::size_t items() const { return items_; }
  /// Returns an estimate of the memory that keys and items take.
  [[nodiscard]] std::size_t bytes() const { return key_bytes_ + 96 * keys() + 2 * sizeof(std::uint64_t) * items_; }
  [[nodiscard]] std::size_t prefixes() const { return prefixes_.size(); }

private:
  /// The last change of a key.
  struct change {
    kv::key_user by;
    bool is_by_one = true; ///< The earlier ones had the same user.
  };
  using changed_keys = std::map<std::string_view, change>;
  using changes_by_prefix = std::map<std::string_view, changed_keys>;
  using reader_map = std::unordered_map<std::string, std::vector<std::uint64_t>>;
  using prefix_map = std::map<std::string, std::set<std::uint64_t>, std::less<>>;
  struct subscriber {
    caching_client* client = nullptr;
    std::vector<prefix_map::iterator> prefixes;
    bool is_listed = false; ///< In `listed_`.
  };

  /// Returns the client, and adds it to the present call's list; null if it is gone.
  [[nodiscard]] caching_client* touch(std::uint64_t id);
  [[nodiscard]] client_list take_listed();
  [[nodiscard]] bool has_time() const;
  void follow(const kv::key_event& event, const kv::key_user& by, changes_by_prefix& changed);
  void place(const kv::key_user& by, changes_by_prefix& changed);
  void forget_keys();
  void free_forgotten_keys();
  void invalidate_key(const std::string& key, const kv::key_user& by);
  void invalidate_all(const kv::key_user& by);
  void gather(std::string_view key, const kv::key_user& by, changes_by_prefix& changed);
  void broadcast(const changes_by_prefix& changed);

  bool is_sharded_;
  bool wants_changes_ = false;
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, subscriber> clients_;
  std::multiset<std::uint64_t> targets_;
  reader_map readers_;                ///< By key; sorted by client id.
  std::vector<reader_map> forgotten_; ///< Former `readers_`, which `shrink` frees.
  prefix_map prefixes_;
  client_list listed_;
  std::size_t key_bytes_ = 0;
  std::size_t work_ = 0; ///< Of the present call, in bytes of messages or their equal.
  std::size_t items_ = 0;
  std::uint64_t most_keys_ = 1'000'000;
  std::size_t most_bytes_ = most_bytes;
  std::size_t hand_ = 0; ///< The bucket of `readers_` that `shrink` visited last.
};

} // namespace troupe::resp
