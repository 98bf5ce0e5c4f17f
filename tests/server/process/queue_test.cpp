// Workers that wait for jobs while leaders change: every job reaches one worker.
#include "tests/server/process/chance.hpp"
#include "tests/server/process/freeze.hpp"
#include "tests/server/process/real_cluster.hpp"

#include <atomic>
#include <csignal>
#include <map>
#include <mutex>
#include <set>
#include <thread>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// Producers push jobs, each with a name of its own and once; workers wait for them with BLPOP. Threads with a
/// connection each; what they saw is behind one lock.
class job_queue {
public:
  job_queue(const std::vector<endpoint>& doors, unsigned workers, unsigned producers) : door_{doors.front()} {
    for (unsigned i = 0; i < workers; ++i)
      workers_.emplace_back([this, door = doors[i % doors.size()]] { work(door); });
    for (unsigned i = 0; i < producers; ++i)
      producers_.emplace_back([this, i, door = doors[i % doors.size()]] { produce(door, std::to_string(i)); });
  }
  ~job_queue() { stop(); }

  [[nodiscard]] std::size_t done() {
    const std::lock_guard lock{seen_by_};
    return received_.size();
  }

  /// No more jobs; returns once nothing has come for a while, those of dead nodes included.
  void drain() {
    are_more_ = false;
    for (auto& each : producers_)
      each.join();
    producers_.clear();
    const auto is_complete = [this] {
      const std::lock_guard lock{seen_by_};
      return lost_jobs().empty();
    };
    const auto is_empty = [this] {
      const auto length = resp_client::connect(door_, 5s).call({"LLEN", "jobs"}, 30s);
      return length.what == resp_reply::kind::integer && length.number == 0;
    };
    CHECK(comes_true(is_empty));
    static_cast<void>(comes_true(is_complete, 15s));
    stop();
  }

  /// Jobs that were acknowledged and reached nobody are `lost`: no more may be than workers lost their connection.
  void judge() {
    const std::lock_guard lock{seen_by_};
    auto doubled = std::vector<std::string>{};
    for (const auto& [job, times] : received_)
      if (times > 1)
        doubled.push_back(job);
    CHECK_MESSAGE(doubled.empty(), doubled.front(), " and ", doubled.size() - 1, " more came twice");
    const auto lost = lost_jobs();
    CHECK_MESSAGE(lost.size() <= broken_, lost.size(), " jobs are lost, such as ", lost.empty() ? "" : lost.front(),
                  ", and ", broken_, " workers lost their connection");
    CHECK(received_.size() > 0);
    say_progress(std::to_string(received_.size()) + " jobs, " + std::to_string(broken_) + " broken waits, "
                 + std::to_string(lost.size()) + " lost with them");
  }

private:
  void work(const endpoint& door) {
    resp_client client;
    while (!is_over_) {
      if (!client.is_open()) {
        client = resp_client::connect(door, 1s);
        continue;
      }
      const auto reply = client.call({"BLPOP", "urgent", "jobs", "1"}, 30s);
      const std::lock_guard lock{seen_by_};
      if (reply.what == resp_reply::kind::array)
        ++received_[reply.elements.at(1).text];
      else if (reply.is_lost() || reply.is_error("UNCERTAIN"))
        ++broken_;
    }
  }

  void produce(const endpoint& door, const std::string& name) {
    resp_client client;
    for (int i = 0; are_more_; ++i) {
      if (!client.is_open()) {
        client = resp_client::connect(door, 1s);
        continue;
      }
      const auto job = name + "-" + std::to_string(i);
      if (client.call({"RPUSH", "jobs", job}, 30s).what != resp_reply::kind::integer)
        continue; // It may have been pushed, and is never pushed again.
      const std::lock_guard lock{seen_by_};
      acknowledged_.insert(job);
    }
  }

  [[nodiscard]] std::vector<std::string> lost_jobs() const {
    auto lost = std::vector<std::string>{};
    for (const auto& job : acknowledged_)
      if (!received_.contains(job))
        lost.push_back(job);
    return lost;
  }

  void stop() {
    are_more_ = false;
    is_over_ = true;
    for (auto* all : {&producers_, &workers_}) {
      for (auto& each : *all)
        each.join();
      all->clear();
    }
  }

  endpoint door_;
  std::mutex seen_by_;
  std::map<std::string, int> received_;
  std::set<std::string> acknowledged_;
  std::size_t broken_ = 0;
  std::atomic<bool> are_more_{true};
  std::atomic<bool> is_over_{false};
  std::vector<std::thread> workers_;
  std::vector<std::thread> producers_;
};

} // namespace

TEST_SUITE_BEGIN("faults");

TEST_CASE("Workers that wait for jobs get each once, whoever leads") {
  seeded_dice dice;
  INFO(dice.words());
  real_cluster three{3, quick_elections()};
  INFO(three.log_tails());
  three.start_all();
  job_queue queue{three.doors(), 9, 4};
  const int cycles = rounds(6);
  for (int cycle = 1; cycle <= cycles; ++cycle) {
    const auto before = queue.done();
    REQUIRE_MESSAGE(comes_true([&] { return queue.done() > before + 20; }, 60s), "before fault ", cycle);
    const auto leader = three.await_leader();
    if (dice.below(2) == 0) {
      freeze(*three.cluster.at(leader).process);
      three.await_leader(leader);
      three.cluster.at(leader).process->send_signal(SIGCONT);
    } else {
      three.cluster.kill_hard(leader);
      three.await_leader(leader);
      three.start(leader);
    }
  }
  queue.drain();
  queue.judge();
}

TEST_SUITE_END();
