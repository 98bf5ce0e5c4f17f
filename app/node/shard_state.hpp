/// \file
/// What the clients of a sharded node share: the code of scripts, and where the shards are.
#pragma once

#include "actors/link/announcement.hpp"
#include "actors/shards/map/shard_view.hpp"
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

struct shard_state {
  script_cache scripts;
  std::shared_ptr<const sharding::shard_view> view; ///< Null at first.
  bool is_memory_full = false;                      ///< This node is over its limit.
  bool is_tracking = false; ///< The shards report their changed keys to this node, as far as they are up.
};

} // namespace troupe::resp
