// Clients whose transaction must fail if, and only if, another client has changed its watched key.
#include "app/kv/hash.hpp"
#include "app/kv/keyspace.hpp"
#include "app/store/watching.hpp"
#include "app/workloads/served/redis_clients.hpp"
#include "messages/features.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace troupe::served {

namespace {

/// Two connections take turns on a key that nobody else uses. Each command waits for the reply to the one before.
struct watch_round {
  enum class purpose : std::uint8_t { none, asks_level, watches, may_change, is_judged };
  struct turn {
    line_id line = 0;
    std::vector<words> commands;
    purpose what = purpose::none;
  };

  line_id watcher = 0;
  line_id rival = 0;
  std::string key;
  std::deque<turn> turns;
  bool is_exact = false; ///< The watcher's node had reached the level before WATCH.
  bool is_changed = false;
  bool is_watching = false; ///< WATCH has its reply.
  bool is_evicted = false;
};

class watch_clients final : public redis_clients {
public:
  watch_clients(redis_cluster& cluster, dice& chance, bool wants_exact_level)
      : redis_clients{cluster, chance}, wants_exact_level_{wants_exact_level} {}

  void ask(line_id /*line*/, peer_id node) override {
    const auto round = std::make_shared<watch_round>();
    round->watcher = cluster_.connect(node);
    round->rival = cluster_.connect(cluster_.any_node());
    plan(*round);
    rounds_[round->key] = round;
    go_on(round);
  }

  // While WATCH or EXEC is under way, an eviction may fall on either side of it.
  void evicted(const std::string& key) override {
    if (const auto found = rounds_.find(key); found != rounds_.end()) {
      auto& round = *found->second;
      round.is_evicted = true;
      round.is_changed = round.is_changed || (round.is_watching && !round.turns.empty());
    }
  }

private:
  using purpose = watch_round::purpose;

  /// Returns two new keys that share their slot and their mark.
  std::pair<std::string, std::string> keys_with_one_watch_version() {
    for (;;) {
      auto key = key_in(0, 'w' + std::to_string(++keys_));
      const auto [unpaired, is_first] = unpaired_.try_emplace(kv::shared_state::bucket_of(0, kv::key_hash(key)), key);
      if (!is_first)
        return {std::move(unpaired_.extract(unpaired).mapped()), std::move(key)};
    }
  }

  void plan(watch_round& round) {
    const auto [key, neighbour] = keys_with_one_watch_version();
    round.key = key;
    const auto add = [&](line_id line, const words& command, purpose what = purpose::none) {
      round.turns.push_back({line, {command}, what});
    };
    if (wants_exact_level_) // So this command raises no level that the run does not want.
      add(round.watcher, {"TROUPE", "FINISH-UPGRADE"}, purpose::asks_level);
    if (chance_.chance(50))
      add(round.rival, {"SET", key, "old"});
    add(round.watcher, {"WATCH", key}, purpose::watches);
    const std::vector<words> writes{{"SET", key, "new"}, {"SET", key, "new", "NX"}, {"DEL", key}};
    if (chance_.chance(60))
      add(round.rival, writes[chance_.below(writes.size())], purpose::may_change);
    if (chance_.chance(80)) {
      add(round.rival, {"WATCH", key});
      if (chance_.chance(30))
        add(round.rival, {"UNWATCH"});
      else if (chance_.chance(30))
        round.turns.push_back({round.rival, {{"MULTI"}, {"EXEC"}}});
    }
    add(round.rival, {"SET", neighbour, "other"});
    round.turns.push_back({round.watcher, {{"MULTI"}, {"DEL", key, neighbour}, {"EXEC"}}, purpose::is_judged});
  }

  void go_on(const std::shared_ptr<watch_round>& round) {
    auto next = std::move(round->turns.front());
    round->turns.pop_front();
    const auto on_end = [this, round, what = next.what](const call_end& end) {
      const bool is_answered = end.how == call_end::answered && !end.reply.is_error();
      if (is_answered)
        note_reply(*round, what, end);
      if (is_answered && !round->turns.empty())
        return cluster_.after(up_to(round->turns.size() == 1 ? 500 : 5), [this, round] { go_on(round); });
      rounds_.erase(round->key);
      cluster_.hang_up(round->watcher);
      cluster_.hang_up(round->rival);
    };
    cluster_.send(next.line, {std::move(next.commands), on_end, next.what != purpose::asks_level});
  }

  void note_reply(watch_round& round, purpose what, const call_end& end) {
    const bool has_failed = end.bytes == "*-1\r\n";
    if (what == purpose::asks_level)
      round.is_exact = has_feature(end.reply.number, feature::exact_watch);
    else if (what == purpose::watches)
      round.is_watching = true;
    else if (what == purpose::may_change)
      round.is_changed = round.is_changed || end.bytes == "+OK\r\n" || end.bytes == ":1\r\n";
    else if (what == purpose::is_judged && round.is_changed && !has_failed)
      cluster_.fail("D4: a transaction runs although its watched key " + round.key + " has changed");
    else if (what == purpose::is_judged && round.is_exact && !round.is_changed && !round.is_evicted && has_failed)
      cluster_.fail("D9: a transaction fails although its watched key " + round.key + " has not changed");
  }

  bool wants_exact_level_;
  std::uint64_t keys_ = 0;
  std::map<std::string, std::shared_ptr<watch_round>> rounds_; ///< The open ones, by their keys.
  std::map<std::size_t, std::string> unpaired_;                ///< By their marks.
};

} // namespace

std::unique_ptr<redis_clients> make_watch_clients(redis_cluster& cluster, dice& chance, feature_level wanted_level) {
  return std::make_unique<watch_clients>(cluster, chance, has_feature(wanted_level, feature::exact_watch));
}

} // namespace troupe::served
