// Clients that cache counters under CLIENT TRACKING, and the writers of those counters.
#include "app/workloads/served/cache_checker.hpp"
#include "app/workloads/served/redis_clients.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace troupe::served {

namespace {

constexpr std::size_t most_caches = 4;
constexpr std::size_t most_calls_of_cache = 8;

class cache_clients final : public redis_clients {
public:
  cache_clients(redis_cluster& cluster, dice& chance, bool uses_scripts)
      : redis_clients{cluster, chance}, uses_scripts_{uses_scripts} {}

  void ask(line_id line, peer_id node) override {
    if (caches_.size() < most_caches && chance_.chance(30))
      return connect(node);
    if (caches_.empty() || chance_.chance(30))
      return cluster_.send(line, {raise_all({})});
    const auto chosen = std::next(caches_.begin(), static_cast<std::ptrdiff_t>(chance_.below(caches_.size())));
    const auto own = chosen->first;
    if (!chosen->second.is_tracking || chosen->second.calls >= most_calls_of_cache)
      return;
    const std::string key = keys_.at(chance_.below(keys_.size()));
    switch (chance_.below(uses_scripts_ ? 7 : 6)) {
    case 0: return write(own, key);
    case 1: return read(own, key, {{"MULTI"}, {"GET", key}, {"EXEC"}});
    case 2: return ping(own);
    case 6: return read(own, key, {{"EVAL", "return redis.call('get',ARGV[1])", "1", "{1}other", key}});
    default: return read(own, key, {{"GET", key}});
    }
  }

  // The counters differ from now on, so new ones take over. Their versions reveal a client that keeps the evicted key.
  void evicted(const std::string& key) override {
    if (std::ranges::count(keys_, key) == 0)
      return;
    first_version_ += 1'000'000;
    for (auto& each : keys_) {
      for (auto& [line, one] : caches_)
        if (each != key)
          one.seen.invalidate(each);
      each = each.substr(0, each.find('v')) + 'v' + std::to_string(first_version_);
    }
  }

  // One more write and read reveal a value that would stay for ever.
  void finish(const std::vector<peer_id>& healed) override {
    std::vector<line_id> last;
    for (const auto& [line, one] : caches_)
      if (one.is_tracking && std::ranges::count(healed, one.node) > 0)
        last.push_back(line);
    for (const auto line : last)
      write(line, keys_[0]);
    for (const auto line : last)
      read(line, keys_[1], {{"GET", keys_[1]}});
    const auto is_answered = [this](line_id line) { return !caches_.contains(line) || caches_.at(line).calls == 0; };
    if (!cluster_.run_until(std::chrono::minutes{2}, [&] { return std::ranges::all_of(last, is_answered); }))
      cluster_.fail("I36: a caching client of a healed node stays connected, and gets no reply");
  }

private:
  struct cache {
    peer_id node;
    bool skips_own = false;
    bool reads_stale = false;
    bool is_tracking = false;
    std::size_t calls = 0;
    cache_checker seen = {};
    /// With shards, PING misses the writes of a leader that the node does not know yet. Then a gap must follow.
    std::string unless_gap = {};
    std::uint64_t gaps = 0;
    bool is_gap_overdue = false;
  };

  /// Returns the transaction that raises all counters. With a `key`, it reads that first.
  [[nodiscard]] std::vector<words> raise_all(const std::string& key) const {
    std::vector<words> commands{words{"MULTI"}};
    if (!key.empty())
      commands.push_back({"GET", key});
    for (const auto& each : keys_)
      commands.push_back({"INCR", each});
    commands.push_back({"EXEC"});
    return commands;
  }

  void connect(peer_id node) {
    const auto line = cluster_.connect(node);
    if (line == 0)
      return;
    const auto& one = caches_[line] = {node, chance_.chance(25), chance_.chance(20)};
    cluster_.use_resp3(line);
    cluster_.listen(line, [this, line](const resp_reply* pushed) {
      if (pushed == nullptr)
        caches_.erase(line);
      else if (!pushed->is_error()) // An error precedes the end of the connection.
        invalidate(caches_.at(line), pushed->elements.at(1));
    });
    words track{"CLIENT", "TRACKING", "ON"};
    if (one.skips_own)
      track.emplace_back("NOLOOP");
    if (chance_.chance(25))
      track.insert(track.end(), {"BCAST", "PREFIX", "{1}cached"});
    set_up(line, {"HELLO", "3"});
    if (one.reads_stale)
      set_up(line, {"TROUPE", "READS", "STALE", "500"});
    set_up(line, track);
    if (chance_.chance(30))
      cluster_.after(up_to(10'000), [this, line] { cluster_.hang_up(line); });
  }

  void set_up(line_id line, const words& command) {
    const auto on_end = [this, line, is_last = command.front() == "CLIENT"](const call_end& end) {
      if (end.how != call_end::answered || end.reply.is_error())
        cluster_.hang_up(line);
      else
        caches_.at(line).is_tracking = is_last;
    };
    cluster_.send(line, {{command}, on_end, false});
  }

  static void invalidate(cache& one, const resp_reply& keys) {
    if (keys.what == resp_reply::kind::null) {
      one.seen.invalidate_all();
      one.unless_gap.clear();
      one.is_gap_overdue = false;
      ++one.gaps;
    }
    for (const auto& each : keys.elements)
      one.seen.invalidate(each.text);
  }

  void read(line_id line, const std::string& key, std::vector<words> commands) {
    send(line, key, std::move(commands), false);
  }
  /// The reply shows the version before the write, whose own invalidations follow it.
  void write(line_id line, const std::string& key) { send(line, key, raise_all(key), true); }

  /// The reply stands for all writes that any client has seen by now.
  void ping(line_id line) {
    ++caches_.at(line).calls;
    const auto on_end = [this, line, version = newest_,
                         is_late = caches_.at(line).is_gap_overdue](const call_end& end) {
      auto& one = caches_.at(line);
      --one.calls;
      if (end.reply.text != "PONG" || one.reads_stale)
        return;
      if (!cluster_.is_sharded())
        cluster_.fail(one.seen.shown(version));
      else if (is_late && one.is_gap_overdue)
        cluster_.fail(one.unless_gap);
      else if (one.unless_gap.empty() && !(one.unless_gap = one.seen.shown(version)).empty())
        await_gap(line);
    };
    cluster_.send(line, {{words{"PING"}}, on_end, false});
  }

  void await_gap(line_id line) {
    cluster_.after(std::chrono::seconds{5}, [this, line, gaps = caches_.at(line).gaps] {
      if (const auto found = caches_.find(line); found != caches_.end() && found->second.gaps == gaps) {
        found->second.is_gap_overdue = true;
        ping(line);
      }
    });
  }

  /// The reply begins with the value of `key`.
  void send(line_id line, const std::string& key, std::vector<words> commands, bool is_write) {
    ++caches_.at(line).calls;
    const auto on_end = [this, line, key, is_write](const call_end& end) {
      auto& one = caches_.at(line);
      --one.calls;
      const auto& value = end.reply.elements.empty() ? end.reply : end.reply.elements.front();
      if ((value.what == resp_reply::kind::bulk || value.what == resp_reply::kind::null)
          && std::ranges::count(keys_, key) > 0) {
        const auto version = first_version_ + std::stoll('0' + value.text);
        const auto shown = value.text.empty() ? 0 : version; // A missing counter shows no write.
        if (!cluster_.is_sharded())                          // There, only PING waits for the invalidations.
          cluster_.fail(one.seen.shown(shown));
        one.seen.keep(key, version);
        newest_ = std::max<std::int64_t>(newest_, shown);
      }
      if (is_write && one.skips_own)
        one.seen.invalidate_all();
    };
    cluster_.send(line, {std::move(commands), on_end, false});
  }

  bool uses_scripts_;
  std::array<std::string, 3> keys_{"{1}cached1", "{1}cached2", "{1}cached3"};
  std::int64_t first_version_ = 0; ///< Of these keys, while they are missing.
  std::map<line_id, cache> caches_;
  std::int64_t newest_ = 0; ///< The highest version that a reply has shown.
};

} // namespace

std::unique_ptr<redis_clients> make_cache_clients(redis_cluster& cluster, dice& chance, bool uses_level_2) {
  return std::make_unique<cache_clients>(cluster, chance, uses_level_2);
}

} // namespace troupe::served
