/// \file
/// What the clients of a sharded node share: the operations on their way to shards, and where the shards are.
#pragma once

#include "actors/link/announcement.hpp"
#include "actors/shards/routed.hpp"
#include "actors/shards/shard_view.hpp"
#include "app/protocol/slots.hpp"

#include <array>
#include <unordered_map>

namespace troupe::resp {

/// Gathers operations for the node's router, and bounds those without an answer.
class shard_outbox {
public:
  explicit shard_outbox(std::size_t most_bytes) : most_bytes_{most_bytes} {}

  [[nodiscard]] bool has_room(std::size_t bytes) const { return open_bytes_ + bytes + cost_bytes <= most_bytes_; }
  /// Begins an operation. Its content is to be appended to the result, and `end` follows.
  [[nodiscard]] std::string& begin() {
    began_at_ = batch_.contents.size();
    return batch_.contents;
  }
  void end(sharding::operation_tag tag, shard_id shard, operation what, std::size_t answer_bytes = 0) {
    const auto bytes = batch_.contents.size() - began_at_;
    batch_.items.push_back({tag, shard, what, static_cast<std::uint32_t>(bytes),
                            static_cast<std::uint32_t>(std::min<std::size_t>(answer_bytes, ~std::uint32_t{}))});
    open_bytes_ += bytes + cost_bytes;
  }
  /// An operation of so many bytes has ended.
  void note_outcome(std::size_t bytes) { open_bytes_ -= bytes + cost_bytes; }

  [[nodiscard]] bool empty() const { return batch_.items.empty(); }
  [[nodiscard]] sharding::shard_batch take() { return std::exchange(batch_, {}); }

private:
  static constexpr auto cost_bytes = sharding::routed_operation::operation_overhead_bytes;

  std::size_t most_bytes_;
  sharding::shard_batch batch_;
  std::size_t began_at_ = 0;
  std::size_t open_bytes_ = 0;
};

/// The code of scripts and functions that this node has fetched from group 0: see app/store/shard_scripts.hpp.
class script_cache {
public:
  /// A script's name is its hash, but a function can be replaced. So its code counts only for this long after it was
  /// asked for, and the reply to a change of functions waits as long.
  static constexpr auto function_lease = std::chrono::milliseconds{250};

  /// Returns null if `name` is not cached.
  [[nodiscard]] std::shared_ptr<const std::string> find(const std::string& name, instant now) const;
  /// Does nothing if the cache was cleared since `generation`: the code may be outdated.
  void add(const std::string& name, std::shared_ptr<const std::string> code, std::uint64_t generation,
           instant asked_at);
  void clear();
  [[nodiscard]] std::uint64_t generation() const { return generation_; }

private:
  struct cached {
    std::shared_ptr<const std::string> code;
    instant expires_at;
  };

  std::unordered_map<std::string, cached> codes_;
  std::size_t bytes_ = 0;
  std::uint64_t generation_ = 0;
};

/// The masters that clients of Redis Cluster see: each node has the slots of the groups that it leads.
class slot_map {
public:
  struct range {
    slot_number first = 0;
    slot_number last = 0;
    peer_id master;
  };

  /// `addresses` has the nodes that serve such clients. A group without such a leader gets a stand-in, which forwards.
  void update(peer_id self, const sharding::shard_view& view, std::map<peer_id, endpoint> addresses);

  [[nodiscard]] peer_id master_of(shard_id shard) const { return masters_[shard]; }
  /// Returns the address of another node that leads the shard; null if this node is to forward.
  [[nodiscard]] const endpoint* redirect_of(shard_id shard) const {
    return is_redirected_[shard] ? &addresses_.at(masters_[shard]) : nullptr;
  }
  [[nodiscard]] std::vector<range> ranges() const;
  /// Of the connected nodes.
  [[nodiscard]] const std::map<peer_id, endpoint>& addresses() const { return addresses_; }

private:
  std::array<peer_id, shard_count> masters_{};
  std::array<bool, shard_count> is_redirected_{};
  std::map<peer_id, endpoint> addresses_;
};

struct shard_state {
  explicit shard_state(std::size_t unanswered_bytes) : outbox{unanswered_bytes} {}

  shard_outbox outbox;
  script_cache scripts;
  slot_map slots;
  std::shared_ptr<const sharding::shard_view> view; ///< Null at first.
  /// By shard: the clients that have ever blocked there.
  std::array<std::set<std::uint64_t>, shard_count> waiters;
  bool is_memory_full = false; ///< This node is over its limit.
};

} // namespace troupe::resp
