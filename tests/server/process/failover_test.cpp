// Clients of a surviving node do not notice that leaders are killed or frozen.
#include "tests/server/process/chance.hpp"
#include "tests/server/process/freeze.hpp"
#include "tests/server/process/growing_cluster.hpp"

#include <atomic>
#include <future>

namespace troupe::failover_test {

namespace {

using namespace std::chrono_literals;
using pipeline = std::vector<std::vector<std::string>>;

constexpr std::uint64_t learner = 4;

/// Three voters and a learner, which never leads and is never killed.
struct cluster_with_learner : growing_cluster {
  explicit cluster_with_learner(const words& timeouts) : growing_cluster{3, timeouts} {
    join(learner, 1, {"add", "--learner"});
    const auto newest = "raft_feature_level:" + std::to_string(highest_feature_level);
    REQUIRE(comes_true([&] { return ask(learner, {"INFO"}).text.find(newest) != std::string::npos; }));
  }

  void kill_leader() {
    const auto leader = await_leader();
    cluster.kill_hard(leader);
    await_leader(leader);
    start(leader);
  }

  void freeze_leader() {
    const auto leader = await_leader();
    freeze(*cluster.at(leader).process);
    REQUIRE(comes_true([&] {
      const auto seen = await_status(other_than(leader)).leader;
      return seen != nobody && seen != leader;
    }));
    cluster.at(leader).process->send_signal(SIGCONT);
  }
};

struct client_result {
  std::int64_t increments = 0;
  std::string failure; ///< The first reply that was wrong.
};

/// Sends pipelines until `is_over`: increments with reads between them, and then reads alone.
client_result increment(const endpoint& at, const std::string& own, const std::atomic<bool>& is_over,
                        std::atomic<int>& pipelines) {
  auto client = resp_client::connect(at, 5s);
  pipeline mixed;
  for (int i = 0; i < 8; ++i)
    mixed.insert(mixed.end(), {{"INCR", "counter"}, {"INCR", own}, {"GET", own}});
  client_result result;
  const auto expect = [&](bool is_right, const resp_reply& reply) {
    if (!is_right && result.failure.empty())
      result.failure = own + " after " + std::to_string(result.increments) + " increments: " + reply.text;
  };
  for (; !is_over && result.failure.empty(); ++pipelines) {
    const auto replies = client.call_all(mixed, testing::longest_wait);
    for (std::size_t i = 0; i < replies.size(); i += 3) {
      expect(replies[i].what == resp_reply::kind::integer, replies[i]);
      expect(replies[i + 1].number == ++result.increments, replies[i + 1]);
      expect(replies[i + 2].text == std::to_string(result.increments), replies[i + 2]);
    }
    for (const auto& reply : client.call_all(pipeline(8, {"GET", own}), testing::longest_wait))
      expect(reply.text == std::to_string(result.increments), reply);
  }
  return result;
}

/// Sixteen clients, each on a thread. The atomics are all that they share.
class incrementing_clients {
public:
  explicit incrementing_clients(const endpoint& at) {
    for (int i = 0; i < 16; ++i)
      running_.push_back(std::async(std::launch::async, [this, at, i] {
        return increment(at, "client-" + std::to_string(i), is_over_, pipelines_);
      }));
  }
  incrementing_clients(const incrementing_clients&) = delete;
  incrementing_clients& operator=(const incrementing_clients&) = delete;
  ~incrementing_clients() { is_over_ = true; }

  /// Returns false if a client has ended, which it does at its first error.
  [[nodiscard]] bool make_progress() const {
    const auto has_ended = [](const auto& each) { return each.wait_for(0s) == std::future_status::ready; };
    const auto has_failed = [&] { return std::ranges::any_of(running_, has_ended); };
    return comes_true([&, goal = pipelines_ + 64] { return pipelines_ >= goal || has_failed(); }) && !has_failed();
  }

  /// Returns how many increments of the common counter were acknowledged.
  std::int64_t stop() {
    is_over_ = true;
    std::int64_t sum = 0;
    for (auto& each : running_) {
      const auto result = each.get();
      CHECK_MESSAGE(result.failure.empty(), result.failure);
      sum += result.increments;
    }
    return sum;
  }

private:
  std::atomic<bool> is_over_{false};
  std::atomic<int> pipelines_{0};
  std::vector<std::future<client_result>> running_;
};

} // namespace

TEST_SUITE("faults") {

  TEST_CASE("Failover: 16 pipelining clients see no error while leaders are killed and frozen") {
    cluster_with_learner nodes{{"--heartbeat", "50ms", "--election-timeout", "500ms..1s", "--client-deadline", "60s"}};
    incrementing_clients clients{nodes.node(learner).client};
    const int kills = rounds(10);
    for (int kill = 1; kill <= kills && clients.make_progress(); ++kill) {
      nodes.kill_leader();
      if (kill % 5 == 0 && clients.make_progress())
        nodes.freeze_leader();
      say_progress(std::to_string(kill) + " kills, " + std::to_string(kill / 5) + " freezes");
    }
    CHECK_MESSAGE(clients.make_progress(), nodes.log_tails());
    const auto acknowledged = clients.stop();
    CHECK(nodes.ask(learner, {"GET", "counter"}).text == std::to_string(acknowledged));
    say_figure(std::to_string(acknowledged) + " increments");
  }

  TEST_CASE("Failover: a GETDEL of 32 MiB returns its value although the leader dies before it has sent it") {
    cluster_with_learner nodes{{"--client-deadline", "60s"}};
    const std::string value(std::size_t{32} << 20, 'v');
    REQUIRE(nodes.ask(learner, {"SET", "large", value}).is_ok());
    const auto leader = nodes.await_leader();
    auto reply = std::async(std::launch::async, [&] { return nodes.ask(learner, {"GETDEL", "large"}); });
    auto watcher = resp_client::connect(nodes.cluster.at(leader).client, 5s);
    while (watcher.call({"EXISTS", "large"}, fault_patience).number == 1
           && reply.wait_for(0s) != std::future_status::ready)
      ; // Any pause would let the reply leave first.
    nodes.cluster.kill_hard(leader);
    const bool is_whole = reply.get().text == value;
    CHECK(is_whole);
    CHECK(nodes.ask(learner, {"GET", "large"}).what == resp_reply::kind::null);
  }
}

} // namespace troupe::failover_test
