/// \file
/// What the clients of a sharded node share: the code of scripts, and where the shards are.
#pragma once

#include "actors/link/announcement.hpp"
#include "actors/shards/shard_view.hpp"
#include "app/protocol/slots.hpp"

#include <array>
#include <unordered_map>

namespace troupe::resp {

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
  script_cache scripts;
  slot_map slots;
  std::shared_ptr<const sharding::shard_view> view; ///< Null at first.
  bool is_memory_full = false;                      ///< This node is over its limit.
};

} // namespace troupe::resp
