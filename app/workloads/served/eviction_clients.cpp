// Clients that fill a cache far beyond its limit, and keep a few keys that a volatile policy must spare.
#include "app/workloads/served/memory_checker.hpp"
#include "app/workloads/served/redis_clients.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::served {

namespace {

class eviction_clients final : public redis_clients {
public:
  eviction_clients(redis_cluster& cluster, dice& chance, const memory_checker& seen, bool is_volatile)
      : redis_clients{cluster, chance}, seen_{seen}, is_volatile_{is_volatile} {}

  void ask(line_id line, peer_id node) override {
    switch (seen_.has_limits() ? chance_.below(10) : 0) {
    case 0:
    case 1: return cluster_.send(line, {{{"STRLEN", recent_key()}}});
    case 2: return is_volatile_ ? keep_or_check(line, node) : write_short(line);
    case 3:
    case 4: return write_short(line);
    case 5: return cluster_.send(line, {{script_write()}, [](const call_end&) {}, false});
    default: return write_long(line);
    }
  }

  void finish(const std::vector<peer_id>& healed) override {
    for (const auto& key : kept_)
      require_kept(key, cluster_.demand(healed.front(), {"EXISTS", key}));
  }

private:
  static constexpr std::uint64_t long_bytes = 500;
  static constexpr std::size_t most_kept = 8;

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
            lasting_seconds};
  }

  /// A few strings are so long that their entries must evict.
  [[nodiscard]] words long_write(const std::string& key) {
    const std::string element(long_bytes / 3, 'x');
    switch (chance_.below(10)) {
    case 0: return {"RPUSH", key, element};
    case 1: return {"SADD", key, element};
    case 2: return {"ZADD", key, "1", element};
    case 3: return {"HSETEX", key, "PX", "3000", "FIELDS", "1", "f", element};
    case 4: return {"XADD", key, "*", "f", element};
    default:
      return {"SETRANGE", key, std::to_string(chance_.chance(10) ? 2 * simulated_memory::margin : long_bytes), "x"};
    }
  }

  // No such key is kept. It may be too large, or go with its last field.
  void write_long(line_id line) {
    const auto key = new_key() + "long";
    cluster_.send(
        line,
        {{{"MULTI"}, long_write(key), {"EXPIRE", key, lasting_seconds}, {"EXEC"}}, [](const call_end&) {}, false});
  }

  void write_short(line_id line) {
    cluster_.send(line, {{{"SET", new_key(), std::string(1 + chance_.below(100), 'v'), "EX", lasting_seconds}}});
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

  const memory_checker& seen_;
  bool is_volatile_;
  std::uint64_t keys_ = 0;
  std::size_t persisted_ = 0; ///< The keys that may have lost their deadline.
  std::vector<std::string> kept_;
};

} // namespace

std::unique_ptr<redis_clients> make_eviction_clients(redis_cluster& cluster, dice& chance, const memory_checker& seen,
                                                     bool is_volatile) {
  return std::make_unique<eviction_clients>(cluster, chance, seen, is_volatile);
}

} // namespace troupe::served
