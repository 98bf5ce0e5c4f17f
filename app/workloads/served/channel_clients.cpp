// Publishers and subscribers of one channel.
#include "app/store/sessions.hpp"
#include "app/workloads/served/channel_checker.hpp"
#include "app/workloads/served/redis_clients.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <map>
#include <optional>

namespace troupe::served {

namespace {

constexpr std::size_t most_subscribers = 4;
constexpr unsigned most_channel_tries = 4;

class channel_clients final : public redis_clients {
public:
  channel_clients(redis_cluster& cluster, dice& chance, feature_level wanted_level)
      : redis_clients{cluster, chance}, stores_messages_{has_feature(wanted_level, feature::stored_messages)} {}

  void ask(line_id line, peer_id node) override {
    if (subscribers_.size() < most_subscribers && chance_.chance(30))
      return subscribe(node);
    const auto message = seen_.begin_publish();
    const auto key = key_in(chance_.below(2), "published");
    if (cluster_.is_sharded() && stores_messages_ && chance_.chance(25))
      return publish_once(node, message, key);
    switch (chance_.below(5)) {
    case 0:
      return cluster_.send(line, publish(message, {{"MULTI"}, {"INCR", key}, {"PUBLISH", "news", message}, {"EXEC"}}));
    case 1:
      return cluster_.send(
          line, publish(message, {{"EVAL", "return redis.call('publish','news',ARGV[1])", "1", key, message}}));
    default: return cluster_.send(line, publish(message, {{"PUBLISH", "news", message}}));
    }
  }

  // One more message reveals what a subscriber has missed at the end.
  void finish(const std::vector<peer_id>& healed) override {
    std::vector<line_id> waiting;
    for (const auto& [line, one] : subscribers_)
      if (one.record && std::ranges::count(healed, one.node) > 0)
        waiting.push_back(line);
    if (waiting.empty())
      return;
    std::string message;
    for (int tries = 0; last_acknowledged_ != message || message.empty(); ++tries) {
      if (tries == 20)
        return cluster_.fail("L4: a healed node publishes no message");
      message = seen_.begin_publish();
      cluster_.call(healed.front(), publish(message, {{"PUBLISH", "news", message}}));
      cluster_.run_until(std::chrono::seconds{5}, [&] { return last_acknowledged_ == message; });
    }
    const auto is_served = [&](line_id line) {
      return !subscribers_.contains(line) || subscribers_.at(line).record->received.contains(message);
    };
    if (!cluster_.run_until(std::chrono::seconds{20}, [&] { return std::ranges::all_of(waiting, is_served); }))
      cluster_.fail("I33: a subscriber of a healed node stays connected, and does not receive the last message");
  }

private:
  struct subscription {
    peer_id node;
    std::optional<channel_checker::subscriber> record = {}; ///< Once it is confirmed.
  };

  redis_call publish(const std::string& message, std::vector<words> commands) {
    return {std::move(commands), [this, message](const call_end& end) {
              if (end.how == call_end::refused)
                cluster_.fail(seen_.refused(message));
              else if (end.how == call_end::answered)
                seen_.acknowledged(last_acknowledged_ = message);
            }};
  }

  void publish_once(peer_id node, const std::string& message, const std::string& key) {
    auto id = message;
    id.resize(commands::session_id_bytes, 's');
    const auto end = std::to_string(cluster_.unix_milliseconds(node) + 600'000);
    try_once(node, message,
             {{"MULTI"}, {"INCR", key}, {"PUBLISH", "news", message}, {"TROUPE.ONCE", id, end, "1", "EXEC"}},
             most_channel_tries);
  }

  /// Retries at any node, and sometimes even behind a reply.
  void try_once(peer_id node, const std::string& message, const std::vector<words>& commands, unsigned tries) {
    const auto on_end = [this, message, commands, tries](const call_end& end) {
      const bool is_answered = end.how == call_end::answered && !end.reply.is_error();
      if (is_answered)
        seen_.acknowledged(message);
      if (tries > 1 && (!is_answered || chance_.chance(30)))
        cluster_.after(up_to(300), [this, message, commands, tries] {
          try_once(cluster_.any_node(), message, commands, tries - 1);
        });
    };
    cluster_.call(node, {commands, on_end});
  }

  void subscribe(peer_id node) {
    const auto line = cluster_.connect(node);
    subscribers_[line] = {node};
    cluster_.listen(line, [this, line](const resp_reply* pushed) {
      if (pushed == nullptr)
        subscribers_.erase(line);
      else if (!pushed->is_error()) // An error precedes the end of the connection.
        cluster_.fail(
            seen_.received(*subscribers_.at(line).record, pushed->elements.at(pushed->elements.size() - 1).text));
    });
    const auto on_end = [this, line](const call_end& end) {
      if (end.how == call_end::answered)
        subscribers_.at(line).record = seen_.subscribed();
      else
        cluster_.hang_up(line);
    };
    cluster_.send(line, {{chance_.chance(70) ? words{"SUBSCRIBE", "news"} : words{"PSUBSCRIBE", "n*"}}, on_end});
    if (chance_.chance(30))
      cluster_.after(up_to(10'000), [this, line] { cluster_.hang_up(line); });
  }

  bool stores_messages_; ///< Below it, a retry publishes no message of a shard.
  channel_checker seen_;
  std::string last_acknowledged_;
  std::map<line_id, subscription> subscribers_;
};

} // namespace

std::unique_ptr<redis_clients> make_channel_clients(redis_cluster& cluster, dice& chance, feature_level wanted_level) {
  return std::make_unique<channel_clients>(cluster, chance, wanted_level);
}

} // namespace troupe::served
