// Clients that fill a cache far beyond its limit, and keep a few keys that a volatile policy must spare.
#include "app/cli/sim/served/redis_clients.hpp"
#include "app/cli/sim/served/simulated_memory.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::served {

namespace {

class eviction_clients final : public redis_clients {
public:
  eviction_clients(redis_cluster& cluster, dice& chance, simulated_memory& memory)
      : redis_clients{cluster, chance}, memory_{memory} {}

  void ask(line_id line, peer_id node) override {
    switch (memory_.has_limits() ? chance_.below(10) : 0) {
    case 0:
    case 1: return cluster_.send(line, {{{"STRLEN", recent_key()}}});
    case 2: return kv::is_volatile(memory_.policy()) ? keep_or_check(line, node) : write_short(line);
    case 3:
    case 4: return write_short(line);
    case 5: return cluster_.send(line, {{script_write()}, [](const call_end&) {}, false});
    default: return write_long(line);
    }
  }

  // No write evicts for memory that the node needs otherwise. So only a leader can make this room.
  void finish(const std::vector<peer_id>& healed) override {
    if (!memory_.has_limits() || healed.empty())
      return;
    constexpr auto room = simulated_memory::room;
    const auto node = healed.front();
    for (std::uint64_t bytes = 0; bytes < 2 * room; bytes += long_bytes)
      static_cast<void>(cluster_.demand(node, script_write()));
    memory_.squeeze(room / 2);
    cluster_.run_until(std::chrono::seconds{3}, [] { return false; });
    if (!cluster_.run_until(std::chrono::minutes{1}, [&] { return memory_.live_bytes(node) <= room / 2; }))
      return cluster_.fail("L13: node " + std::to_string(node.value())
                           + " stays over its limit, and has keys to evict");
    if (!cluster_.is_sharded() && memory_.live_bytes(node) < room / 8)
      return cluster_.fail("I40: eviction has emptied the cache");
    for (const auto& key : kept_)
      require_kept(key, cluster_.demand(node, {"EXISTS", key}));
  }

private:
  static constexpr std::uint64_t long_bytes = 500;
  static constexpr std::size_t most_kept = 8;
  /// No clock of a run jumps so far.
  static constexpr auto seconds_to_live = "2000000000";

  [[nodiscard]] static std::string key_numbered(std::uint64_t number) {
    return key_in(number, 'e' + std::to_string(number));
  }
  [[nodiscard]] std::string new_key() { return key_numbered(++keys_); }
  [[nodiscard]] std::string recent_key() { return key_numbered(keys_ - std::min(keys_, chance_.below(60))); }

  [[nodiscard]] words script_write() {
    return {"EVAL",
            "redis.call('set',KEYS[1],string.rep('x',ARGV[1]),'ex',ARGV[2])",
            "1",
            new_key(),
            std::to_string(long_bytes),
            seconds_to_live};
  }

  void write_long(line_id line) {
    const auto key = new_key();
    std::vector<words> commands{
        {"MULTI"}, {"SETRANGE", key, std::to_string(long_bytes), "x"}, {"EXPIRE", key, seconds_to_live}, {"EXEC"}};
    cluster_.send(line, {std::move(commands), [](const call_end&) {}, false});
  }

  // A shard may have no keys of its own to evict.
  void write_short(line_id line) {
    const auto on_end = [this](const call_end& end) {
      if (end.reply.is_error("OOM") && !cluster_.is_sharded())
        cluster_.fail("I40: a write gets OOM, though keys could be evicted");
    };
    cluster_.send(line,
                  {{{"SET", new_key(), std::string(1 + chance_.below(100), 'v'), "EX", seconds_to_live}}, on_end});
  }

  void keep_or_check(line_id line, peer_id node) {
    if (persisted_ < most_kept) {
      ++persisted_;
      const auto key = recent_key();
      const auto on_end = [this, key](const call_end& end) {
        if (end.how == call_end::answered && end.reply.number == 1)
          kept_.push_back(key);
        else if (end.how != call_end::unknown)
          --persisted_;
      };
      cluster_.send(line, {{{"PERSIST", key}}, on_end});
    } else if (!kept_.empty()) {
      const auto key = kept_[chance_.below(kept_.size())];
      const auto on_end = [this, key](const call_end& end) {
        if (end.how == call_end::answered)
          require_kept(key, end.reply);
      };
      cluster_.call(node, {{{"EXISTS", key}}, on_end, false});
    }
  }

  void require_kept(const std::string& key, const resp_reply& exists) {
    if (exists.number != 1)
      cluster_.fail("I39: a volatile policy has evicted " + key + ", which has no deadline");
  }

  simulated_memory& memory_;
  std::uint64_t keys_ = 0;
  std::size_t persisted_ = 0; ///< The keys that may have lost their deadline.
  std::vector<std::string> kept_;
};

} // namespace

std::unique_ptr<redis_clients> make_eviction_clients(redis_cluster& cluster, dice& chance, simulated_memory& memory) {
  return std::make_unique<eviction_clients>(cluster, chance, memory);
}

} // namespace troupe::served
