/// \file
/// The kinds of Redis clients in the simulator, and what they see of the cluster.
#pragma once

#include "troupe/dice.hpp"
#include "troupe/resp_reply.hpp"
#include "troupe/state_machine.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::served {

class memory_checker;

using words = std::vector<std::string>;
/// Names a connection. 0 is none.
using line_id = std::uint64_t;

/// A time to live. No clock of a run jumps so far.
inline constexpr auto lasting_seconds = "2000000000";

struct call_end {
  enum kind : std::uint8_t {
    answered,
    refused, ///< The call has certainly had no effect.
    unknown
  } how = unknown;
  resp_reply reply = {};
  std::string bytes = {}; ///< Of the reply.
};

/// Commands that are sent together. The reply to the last one ends the call.
struct redis_call {
  std::vector<words> commands;
  std::function<void(const call_end&)> on_end = [](const call_end&) {};
  /// Whether it is an operation of the ledger, and so has to end in time.
  bool is_counted = true;
};

class redis_cluster {
public:
  virtual ~redis_cluster() = default;

  /// Returns 0 if the node is down.
  [[nodiscard]] virtual line_id connect(peer_id node) = 0;
  /// The call is refused if the connection has ended.
  virtual void send(line_id line, redis_call call) = 0;
  /// `receive` gets all that arrives beside the replies, and null when the connection ends.
  virtual void listen(line_id line, std::function<void(const resp_reply*)> receive) = 0;
  /// The client is about to send `HELLO 3`. It receives maps and pushes as arrays, and `listen` gets the pushes.
  virtual void use_resp3(line_id line) = 0;
  virtual void hang_up(line_id line) = 0;
  /// Sends a call on a connection of its own.
  virtual void call(peer_id node, redis_call call) = 0;

  virtual void after(duration delay, std::function<void()> act) = 0;
  /// Only for `redis_clients::finish`. Runs the clock until `holds`, for `span` at most. Returns whether it holds.
  virtual bool run_until(duration span, const std::function<bool()>& holds) = 0;
  /// Likewise. Repeats the command until it gets an answer or OOM, and else ends the run.
  virtual resp_reply demand(peer_id node, const words& command) = 0;
  /// Kills the node, and starts it again after that time.
  virtual void restart(peer_id node, duration after) = 0;
  virtual void set_memory_limit(std::int64_t bytes) = 0;
  /// Reports a violation, unless `what` is empty.
  virtual void fail(const std::string& what) = 0;

  [[nodiscard]] virtual bool is_sharded() const = 0;
  [[nodiscard]] virtual peer_id any_node() = 0;
  [[nodiscard]] virtual std::int64_t unix_milliseconds(peer_id node) const = 0;
  /// Returns whether all wall clocks have agreed so far, and none has jumped.
  [[nodiscard]] virtual bool are_clocks_right() const = 0;
  /// Returns how often the network has reordered what the node forwarded. Shards keep their order even then.
  [[nodiscard]] virtual std::uint64_t overtaken(peer_id node) const = 0;
};

class redis_clients {
public:
  /// Both must outlive the clients.
  redis_clients(redis_cluster& cluster, dice& chance) : cluster_{cluster}, chance_{chance} {}
  virtual ~redis_clients() = default;

  /// Begins one operation at `node`. `line` leads there, and other kinds of clients use it, too.
  virtual void ask(line_id line, peer_id node) = 0;
  /// A store is about to apply an entry for the first time.
  virtual void applying(const command& /*entry*/) {}
  /// It has applied that entry.
  virtual void applied(std::string_view /*answer*/) {}
  /// That entry has evicted keys, and this one is gone. No client has seen that yet.
  virtual void evicted(const std::string& /*key*/) {}
  /// Makes the last checks. These nodes can serve, and have room.
  virtual void finish(const std::vector<peer_id>& /*healed*/) {}

protected:
  /// Returns a key of one of a few slots. So clients meet at the same shards.
  [[nodiscard]] static std::string key_in(std::uint64_t slot, const std::string& name) {
    return '{' + std::to_string(slot % 6) + '}' + name;
  }
  [[nodiscard]] duration up_to(std::uint64_t milliseconds) {
    return std::chrono::milliseconds{chance_.below(milliseconds)};
  }

  redis_cluster& cluster_;
  dice& chance_;
};

[[nodiscard]] std::unique_ptr<redis_clients> make_journal_clients(redis_cluster& cluster, dice& chance,
                                                                  bool uses_level_2);
[[nodiscard]] std::unique_ptr<redis_clients> make_data_clients(redis_cluster& cluster, dice& chance,
                                                               unsigned read_percent, feature_level wanted_level);
[[nodiscard]] std::unique_ptr<redis_clients> make_watch_clients(redis_cluster& cluster, dice& chance,
                                                                feature_level wanted_level);
[[nodiscard]] std::unique_ptr<redis_clients> make_memory_clients(redis_cluster& cluster, dice& chance,
                                                                 const memory_checker& seen);
[[nodiscard]] std::unique_ptr<redis_clients> make_eviction_clients(redis_cluster& cluster, dice& chance,
                                                                   const memory_checker& seen, bool is_volatile);
[[nodiscard]] std::unique_ptr<redis_clients> make_limit_clients(redis_cluster& cluster, dice& chance);
[[nodiscard]] std::unique_ptr<redis_clients> make_queue_clients(redis_cluster& cluster, dice& chance);
[[nodiscard]] std::unique_ptr<redis_clients> make_channel_clients(redis_cluster& cluster, dice& chance,
                                                                  feature_level wanted_level);
[[nodiscard]] std::unique_ptr<redis_clients> make_script_clients(redis_cluster& cluster, dice& chance);
[[nodiscard]] std::unique_ptr<redis_clients> make_cache_clients(redis_cluster& cluster, dice& chance,
                                                                bool uses_level_2);

} // namespace troupe::served
