// Clients that push elements, and wait for them.
#include "app/store/waiting.hpp"
#include "app/workloads/served/queue_checker.hpp"
#include "app/workloads/served/redis_clients.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <sstream>

namespace troupe::served {

namespace {

constexpr std::uint64_t queue_count = 3;
constexpr std::size_t most_workers = 6;

class queue_clients final : public redis_clients {
public:
  using redis_clients::redis_clients;

  void ask(line_id line, peer_id node) override {
    const auto queue = chance_.below(queue_count);
    if (chance_.chance(35))
      cluster_.send(line, push(queue));
    else if (chance_.chance(30))
      cluster_.send(line, pop(queue, "0.0" + std::to_string(1 + chance_.below(9))));
    else if (workers_.size() < most_workers)
      start_worker(node, queue, std::to_string(chance_.below(3)));
  }

  void applied(std::string_view answer) override {
    if (answer.find("\nel") == std::string_view::npos)
      return;
    std::istringstream lines{std::string{answer}};
    for (std::string word; lines >> word;)
      seen_.answered(word);
  }

  void evicted(const std::string& key) override {
    if (const auto found = pushed_.find(key); found != pushed_.end())
      for (const auto& each : found->second)
        seen_.evicted(each);
  }

  void finish(const std::vector<peer_id>& healed) override {
    wake_workers(healed);
    // Held elements go back to their lists, perhaps to be held for another dead client.
    for (int round = 0; round < 40 && !look_at_lists(healed.front()).empty(); ++round)
      if (!let_holds_end(healed.front()) && !cluster_.are_clocks_right())
        return;
    cluster_.fail(look_at_lists(healed.front()));
  }

private:
  struct worker {
    peer_id node;
    std::uint64_t queue = 0;
  };

  static std::string key_of(std::uint64_t queue) { return key_in(queue, "queue"); }

  redis_call push(std::uint64_t queue) {
    words elements(1 + chance_.below(2));
    std::ranges::generate(elements, [this] { return seen_.begin_push(); });
    std::ranges::copy(elements, std::back_inserter(pushed_[key_of(queue)]));
    words command{chance_.chance(50) ? "LPUSH" : "RPUSH", key_of(queue)};
    command.insert(command.end(), elements.begin(), elements.end());
    return {{command}, [this, elements](const call_end& end) {
              for (const auto& each : elements)
                if (end.how == call_end::answered)
                  seen_.acknowledged(each);
                else if (end.how == call_end::refused)
                  cluster_.fail(seen_.refused(each));
            }};
  }

  redis_call pop(std::uint64_t queue, const std::string& timeout) {
    const std::size_t count = chance_.chance(25) ? 2 : 1;
    unknown_ += count;
    const auto on_end = [this, count](const call_end& end) {
      unknown_ -= end.how == call_end::unknown ? 0 : count;
      if (end.reply.is_error("OOM") || (end.how == call_end::answered && end.reply.is_error()))
        cluster_.fail("a blocking pop gets the error " + end.reply.text);
      if (end.reply.elements.empty())
        return;
      const auto& popped = end.reply.elements.back();
      for (const auto& each : count == 1 ? std::vector{popped} : popped.elements)
        cluster_.fail(seen_.received(each.text));
    };
    return {{count == 1 ? words{chance_.chance(50) ? "BLPOP" : "BRPOP", key_of(queue), timeout}
                        : words{"BLMPOP", timeout, "1", key_of(queue), "LEFT", "COUNT", "2"}},
            on_end,
            timeout != "0"};
  }

  /// A worker waits on a connection of its own. Some hang up meanwhile.
  void start_worker(peer_id node, std::uint64_t queue, const std::string& timeout) {
    const auto line = cluster_.connect(node);
    workers_[line] = {node, queue};
    auto call = pop(queue, timeout);
    call.on_end = [this, line, judge = call.on_end](const call_end& end) {
      judge(end);
      workers_.erase(line);
      cluster_.hang_up(line);
    };
    cluster_.send(line, std::move(call));
    if (chance_.chance(15))
      cluster_.after(up_to(2000), [this, line] { cluster_.hang_up(line); });
  }

  /// No worker may stay blocked while its list has elements.
  void wake_workers(const std::vector<peer_id>& healed) {
    for (const auto node : healed)
      start_worker(node, chance_.below(queue_count), "0");
    const auto blocked = [&] {
      return std::ranges::find_if(workers_,
                                  [&](const auto& each) { return std::ranges::count(healed, each.second.node); });
    };
    for (int round = 0;
         !cluster_.run_until(std::chrono::milliseconds{200}, [&] { return blocked() == workers_.end(); }); ++round) {
      const auto [line, one] = *blocked();
      if (round == 200)
        return cluster_.fail("L11: client " + std::to_string(line) + " stays blocked, though its list gets elements");
      if (cluster_.demand(one.node, {"LLEN", key_of(one.queue)}).number == 0)
        cluster_.call(one.node, push(one.queue));
    }
  }

  /// Returns the violation if the lists stay as they are now.
  std::string look_at_lists(peer_id node) {
    auto with_lists = seen_;
    for (std::uint64_t queue = 0; queue < queue_count; ++queue)
      for (const auto& each : cluster_.demand(node, {"LRANGE", key_of(queue), "0", "-1"}).elements)
        cluster_.fail(with_lists.received(each.text));
    return with_lists.missing(unknown_);
  }

  /// Waits by the stores' own time. Returns false if that stands still, as it may behind a wrong clock.
  bool let_holds_end(peer_id node) {
    const auto span = commands::waiting_clients::held_ms + 100;
    for (std::uint64_t queue = 0; queue < queue_count; ++queue)
      cluster_.demand(node, {"SET", key_in(queue, "timer"), "x", "PX", std::to_string(span)});
    cluster_.run_until(std::chrono::milliseconds{2 * span}, [] { return false; });
    for (std::uint64_t queue = 0; queue < queue_count; ++queue)
      if (cluster_.demand(node, {"DEL", key_in(queue, "timer")}).number != 0)
        return false;
    return true;
  }

  queue_checker seen_;
  std::map<std::string, words> pushed_; ///< By key.
  std::map<line_id, worker> workers_;
  std::size_t unknown_ = 0; ///< The most elements that pops without a reply may have taken.
};

} // namespace

std::unique_ptr<redis_clients> make_queue_clients(redis_cluster& cluster, dice& chance) {
  return std::make_unique<queue_clients>(cluster, chance);
}

} // namespace troupe::served
