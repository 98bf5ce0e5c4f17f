#include "app/workloads/served/memory_story.hpp"

#include "app/protocol/slots.hpp"
#include "app/store/sessions.hpp"
#include "messages/features.hpp"
#include "stage/engine/verdict.hpp"

#include <algorithm>
#include <chrono>
#include <string>

namespace troupe::served {

namespace {

class memory_story {
public:
  memory_story(redis_cluster& cluster, dice& chance, simulated_memory& memory, const memory_checker& seen,
               const std::vector<peer_id>& healed)
      : cluster_{cluster}, chance_{chance}, memory_{memory}, seen_{seen}, healed_{healed} {}

  void play() {
    make_peak();
    begin_empty();
    fill_below_limit();
    replay_peak();
    read_and_restart();
    pass_shortage();
    if (memory_.is_cache()) {
      overfill_cache();
      fill_one_shard();
    } else {
      overfill_store();
    }
  }

private:
  static constexpr std::int64_t limit = simulated_memory::limit;
  static constexpr std::int64_t value_bytes = 300;
  /// Measurements, reports and renewals take no longer, in milliseconds.
  static constexpr int renewal_time = 2500;

  static void require(bool holds, const std::string& otherwise) {
    if (!holds)
      throw story_failed{otherwise};
  }
  void wait(int milliseconds) {
    cluster_.run_until(std::chrono::milliseconds{milliseconds}, [] { return false; });
  }
  [[nodiscard]] peer_id any_node() { return healed_[chance_.below(healed_.size())]; }
  resp_reply ask(const words& command) { return cluster_.demand(any_node(), command); }
  [[nodiscard]] bool is_refused(const words& command) { return ask(command).is_error("OOM"); }

  [[nodiscard]] peer_id fullest() {
    return std::ranges::max(healed_, {}, [this](peer_id node) { return memory_.last_report(node).live_bytes; });
  }
  [[nodiscard]] std::int64_t most_bytes() { return memory_.last_report(fullest()).live_bytes; }
  [[nodiscard]] std::int64_t percent() { return 100 * most_bytes() / limit; }
  [[nodiscard]] std::string at_percent() { return " at " + std::to_string(percent()) + " % of the limit"; }

  [[nodiscard]] static std::string key_numbered(std::int64_t number) { return "{k" + std::to_string(number) + '}'; }
  [[nodiscard]] static words set(std::int64_t number) {
    return {"SET", key_numbered(number), std::string(value_bytes, 'v'), "EX", lasting_seconds};
  }
  /// Returns whether `holds` within a minute.
  [[nodiscard]] bool soon(const std::function<bool()>& holds) {
    for (int tries = 0; tries < 300; ++tries, wait(200))
      if (holds())
        return true;
    return false;
  }
  void require_no_eviction(const std::string& otherwise) {
    require(seen_.evicted_keys() == evicted_before_, otherwise + at_percent());
  }

  void make_peak() {
    require(soon([this] {
              return !is_refused({"SETRANGE", "peak", std::to_string(3 * limit), "x"}) && percent() >= 300;
            }),
            "I38: all nodes have room, and writes still get OOM");
    peak_node_ = fullest();
    peak_ = memory_.last_report(peak_node_);
    peak_.limit = limit;
  }

  // Other clients may still retry their writes.
  void begin_empty() {
    const auto is_empty = [this] {
      ask({"FLUSHALL"});
      wait(500);
      return percent() == 0;
    };
    require(soon(is_empty), "I45: an empty node reports data");
    cluster_.set_memory_limit(limit);
    wait(renewal_time);
    evicted_before_ = seen_.evicted_keys();
  }

  // No leader renews a budget for a 64th of such a small limit. The groups of a sharded node may each lack that.
  void fill_below_limit() {
    const auto goal = cluster_.is_sharded() ? 75 : memory_.is_cache() ? 90 : 94;
    while (percent() < goal) {
      require(keys_ < 1000, "I45: the data do not grow" + at_percent());
      for (auto left = (goal - percent()) / 10; left >= 0; --left)
        require(!is_refused(set(++keys_)), "I45: a small write gets OOM" + at_percent());
      wait(300);
      require_no_eviction("I45: a key is evicted");
    }
  }

  // Applying takes no virtual time, so a real replay is hardly ever measured.
  void replay_peak() {
    memory_.replay(peak_node_, peak_);
    for (std::int64_t key = 1; key <= 12; ++key, wait(50))
      require(!is_refused(set(key)), "I46: a lagging replica costs a write" + at_percent());
    memory_.replay(nobody);
    require_no_eviction("I46: a lagging replica costs a key");
  }

  void read_and_restart() {
    const auto restarted = any_node();
    cluster_.restart(restarted, std::chrono::milliseconds{200});
    for (std::int64_t key = 1; key <= 12; ++key, wait(100))
      require(!is_refused(set(key)), "I46: a restart costs a write" + at_percent());
    words begin{"TROUPE", "BACKUP", "BEGIN"};
    if (cluster_.is_sharded())
      begin.push_back(std::to_string(shard_of(slot_of(key_numbered(1)))));
    const auto backup = cluster_.demand(restarted, begin);
    require(!backup.elements.empty(), "I46: a backup gets " + backup.text);
    for (std::int64_t key = 1; key <= 12; ++key, wait(50)) {
      ask({"EVAL_RO", "return #string.rep(redis.call('get',KEYS[1]),200)", "1", key_numbered(key)});
      require(!is_refused(set(key)), "I46: a backup or a read costs a write" + at_percent());
    }
    cluster_.demand(restarted, {"TROUPE", "BACKUP", "END", backup.elements.front().text});
    require_no_eviction("I46: a restart, a backup or a read costs a key");
  }

  void pass_shortage() {
    std::int64_t key = 0;
    memory_.squeeze(fullest());
    require(soon([&] { return is_refused(set(key = 1 + key % keys_)); }),
            "I47: a node has no headroom, and writes go on");
    wait(1000);
    const auto resumes = [&] { return !is_refused(set(key)); };
    if (chance_.chance(50)) {
      ask({"FLUSHALL"});
      require(soon(resumes), "I47: keys were deleted in a shortage, and writes still get OOM");
    }
    memory_.squeeze(nobody);
    require(soon(resumes), "I47: a shortage has ended, and writes still get OOM");
    wait(renewal_time);
    require_no_eviction("I47: a shortage costs a key");
    fill_below_limit();
  }

  // Within a quarter of the margin, no write evicts. So only a leader takes the data below the limit.
  void overfill_cache() {
    for (std::int64_t bytes = 0; bytes < limit; bytes += value_bytes, wait(20))
      require(!is_refused(set(++keys_)), "I40: a write gets OOM, though keys could be evicted");
    wait(500);
    require(soon([this] { return percent() < 100; }), "L13: a node stays over its limit, and has keys to evict");
    require(percent() >= (cluster_.is_sharded() ? 50 : 85), "I40: eviction leaves the cache" + at_percent());
  }

  /// Under a volatile policy, the shard's group runs out of keys to evict. The other groups of its nodes have some.
  void fill_one_shard() {
    for (std::int64_t key = 0; key < 10; ++key, wait(key % 2 == 0 ? 1000 : 0))
      require(!is_refused({"SETRANGE", "{0}" + std::to_string(key), std::to_string(limit / 16), "x"}),
              "I40: a write to one shard gets OOM, though keys could be evicted");
  }

  void overfill_store() {
    auto once = words{"TROUPE.ONCE",
                      std::string(commands::session_id_bytes, 'm'),
                      std::to_string(store_time() + 600'000),
                      "1",
                      "SETRANGE",
                      key_numbered(1),
                      std::to_string(limit * 2 / 3),
                      "x"};
    const bool is_once_refused = has_feature(seen_.level(), feature::strict_memory_budget) && is_refused(once);
    for (; !is_refused(set(++keys_)); wait(20))
      require_within_margin();
    if (has_feature(seen_.level(), feature::strict_memory_budget))
      for (auto key = keys_; key > keys_ - 30; --key)
        ask({"RENAME", key_numbered(key), key_numbered(key) + std::string(value_bytes / 2, 'n')});
    wait(300);
    require_within_margin();
    cluster_.set_memory_limit(simulated_memory::lifted_limit);
    require(soon([this] { return !is_refused(set(keys_)); }), "I38: all nodes have room, and writes still get OOM");
    require(!is_once_refused || soon([&] { return !is_refused(once); }), "I48: TROUPE.ONCE has stored a refusal");
  }

  /// Returns the time of the first key's store, in milliseconds since 1970.
  [[nodiscard]] std::int64_t store_time() {
    ask(set(1));
    return ask({"PEXPIRETIME", key_numbered(1)}).number - 1000 * std::stoll(lasting_seconds);
  }

  void require_within_margin() {
    const auto margin = simulated_memory::margin * (cluster_.is_sharded() ? 3 : 2) / 2;
    require(most_bytes() <= limit + margin, "I38: a node's data are" + at_percent());
  }

  redis_cluster& cluster_;
  dice& chance_;
  simulated_memory& memory_;
  const memory_checker& seen_;
  const std::vector<peer_id>& healed_;
  peer_id peak_node_;
  resp::memory_report peak_;
  std::int64_t keys_ = 0;
  std::uint64_t evicted_before_ = 0;
};

} // namespace

void play_memory_story(redis_cluster& cluster, dice& chance, simulated_memory& memory, const memory_checker& seen,
                       const std::vector<peer_id>& healed) {
  memory_story{cluster, chance, memory, seen, healed}.play();
}

} // namespace troupe::served
