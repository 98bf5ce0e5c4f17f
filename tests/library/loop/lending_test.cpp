// When a loop that is about to sleep runs the actor that it would wake.
#include "actors/persister/disk_worker.hpp"
#include "actors/persister/persister.hpp"
#include "actors/placement.hpp"
#include "messages/sync_reporter.hpp"
#include "tests/support/caf_versions.hpp"
#include "tests/support/patience.hpp"

#include <doctest/doctest.h>

#include <pthread.h>

#include <atomic>
#include <csignal>
#include <functional>
#include <future>
#include <thread>

namespace troupe::lending_test {

using namespace std::chrono_literals;

namespace {

/// Plays one sync after the other, with `between` in between.
struct disk {
  /// Returns how many of `count` syncs the loop runs itself. Each takes `took`, and `waiting` is behind it.
  int count_lent(int count, duration took, lending::inputs waiting = {}) {
    int lent = 0;
    for (; count > 0; --count, now += took + between)
      if (rules.admits_persister(now)) {
        ++lent;
        rules.note_persister_run(took, is_leaders);
        rules.note_turn(waiting);
      }
    return lent;
  }

  lending rules = {};
  instant now{1h};
  duration between = 100us;
  bool is_leaders = false;
};

constexpr lending::inputs a_link{.links = 1};
constexpr lending::inputs a_client{.others = 1};

void await(const std::function<bool()>& holds) {
  const auto until = std::chrono::steady_clock::now() + testing::longest_wait;
  while (!holds() && std::chrono::steady_clock::now() < until)
    std::this_thread::yield();
  REQUIRE(holds());
}

class runner;
using task = std::function<void(runner&)>;

/// Runs a task for each number that it receives. It may borrow a shared loop's thread if it has a loop of its own.
class runner final : public on_loop<caf::event_based_actor> {
public:
  runner(caf::actor_config& config, const task* work, bool borrows) : on_loop{config}, work_{work}, borrows_{borrows} {}

  using on_loop::stop_lending;

  caf::behavior make_behavior() override {
    if (borrows_)
      loop().allow_borrowing();
    return {[this](int) { (*work_)(*this); }};
  }

private:
  const task* work_;
  bool borrows_;
};

struct hook final : caf::thread_hook {
  void init(caf::actor_system& /*system*/) override {}
#ifdef TROUPE_CAF_1
  void thread_started(caf::thread_owner /*owner*/) override {}
#else
  void thread_started() override {}
#endif
  void thread_terminates() override {}
};

struct settings : caf::actor_system_config {
  explicit settings(const std::function<void(settings&)>& adjust) {
    compat::set(compat::set_policy(*this, "sharing"), "scheduler.max-threads", 2);
    adjust(*this);
  }
};

/// An actor of the shared loop, which sends to `receiver` whenever the test asks.
struct rig {
  explicit rig(const std::function<void(settings&)>& adjust = [](settings&) {}) : config{adjust} {}
  rig(const rig&) = delete;
  rig& operator=(const rig&) = delete;
  ~rig() {
    for (const auto& each : {sender, receiver})
      caf::anon_send_exit(each, caf::exit_reason::user_shutdown);
  }

  /// With `detached`, the receiver is like a persister.
  void spawn_receiver(placement where) {
    receiver = spawn_at<runner, caf::actor>(system, where, &receive, where == placement::detached);
  }

  void note_receipt() {
    lent += std::this_thread::get_id() == senders_thread ? 1 : 0;
    ++received;
  }

  /// Returns how many of its `messages` the sender's thread has handled.
  int exchange() {
    await([&] { return caf::actor_cast<caf::scheduled_actor*>(receiver)->mailbox().blocked(); });
    received = lent = 0;
    caf::anon_send(sender, 1);
    await([&] { return received == messages; });
    return lent;
  }
  /// A run that the machine delays leaves a debt, so this may take thousands of exchanges.
  int exchange_until_lent() {
    int found = 0;
    await([&] { return found > 0 || (found = exchange()) > 0; });
    return found;
  }
  int count_lent(int exchanges = 100) {
    int count = 0;
    for (; exchanges > 0; --exchanges)
      count += exchange();
    return count;
  }

  int messages = 1;
  std::atomic<std::thread::id> senders_thread;
  std::atomic<int> lent = 0;
  std::atomic<int> received = 0;
  task before_send = [](runner&) {};
  task send_one = [this](runner& self) { self.send(receiver, 1); };
  task send = [this](runner& self) {
    senders_thread = std::this_thread::get_id();
    before_send(self);
    for (int left = messages; left > 0; --left)
      send_one(self);
  };
  task receive = [this](runner&) { note_receipt(); };
  settings config;
  caf::actor_system system{config};
  caf::actor sender = spawn_at<runner, caf::actor>(system, placement::io, &send, false);
  caf::actor receiver;
};

/// Returns the places of the actors to which a loop lends its thread, with this version of CAF.
std::vector<placement> borrowers() {
  return is_caf_1 ? std::vector{placement::detached} : std::vector{placement::detached, placement::scheduled};
}

bool blocks_size_signal() {
  sigset_t mask{};
  ::pthread_sigmask(SIG_BLOCK, nullptr, &mask);
  return ::sigismember(&mask, SIGXFSZ) == 1;
}

struct users_store : storage {
  recovered_group recover(group_id /*group*/, std::size_t /*tail_bytes*/) override { return {}; }
  void submit(std::vector<log_write> /*writes*/, std::function<void()> done) override {
    on_submit();
    done();
  }
  read_plan plan_read(const log_range& /*range*/) override { return {}; }

  std::function<void()> on_submit;
};

struct own_store final : users_store, sync_reporter {
  void report_syncs_to(std::function<void()> /*report*/) override {}
};

/// The receiver is a real persister.
template <class Store>
struct persister_rig : rig {
  persister_rig() {
    const auto store = std::make_shared<Store>();
    store->on_submit = [this] {
      unguarded_writes += blocks_size_signal() ? 0 : 1;
      note_receipt();
    };
    const auto persister = spawn_persister(system, placement::detached, store, worker, on_fatal);
    receiver = caf::actor_cast<caf::actor>(persister);
    send_one = [this](runner& self) { self.send(receiver, persist_request{}); };
  }
  persister_rig(const persister_rig&) = delete;
  persister_rig& operator=(const persister_rig&) = delete;
  ~persister_rig() { caf::anon_send_exit(worker, caf::exit_reason::user_shutdown); }

  std::atomic<int> unguarded_writes = 0;
  fatal_handler on_fatal = [](const std::string& words) { FAIL_CHECK(words); };
  disk_worker_actor worker = spawn_disk_worker(system, placement::detached, on_fatal);
};

} // namespace

TEST_CASE("Quick syncs all run on the loop, also after a single slow one") {
  disk lone;
  CHECK(lone.count_lent(1'000, 200us) == 1'000);
  CHECK(lone.count_lent(1, 8ms) == 1);
  CHECK(lone.count_lent(1'000, 200us) == 1'000);
}

TEST_CASE("A slow disk keeps its thread, also if its syncs are rare") {
  for (const duration between : {duration{100us}, duration{1min}})
    for (const duration took : {duration{3ms}, duration{10ms}, duration{3s}})
      CHECK(disk{.between = between}.count_lent(100'000, took) < 600);
}

TEST_CASE("A disk that is quick again returns to the loop, however long its last sync took") {
  disk lone;
  lone.count_lent(1, 1h);
  CHECK(lone.count_lent(1'000, 200us) == 0);
  lone.count_lent(3'000, 200us);
  CHECK(lone.count_lent(1'000, 200us) == 1'000);
}

TEST_CASE("Many quick syncs do not pay for a few slow ones: those hold up the loop for about 1 % of the time") {
  disk uneven;
  const auto began = uneven.now;
  duration stalled{};
  for (int round = 0; round < 1'000; ++round) {
    uneven.count_lent(399, 100us);
    stalled += uneven.count_lent(1, 15ms) * 15ms;
  }
  CHECK(stalled <= (uneven.now - began) / 80);
}

TEST_CASE("A service that is slow now and then holds up the loop for about 0.1 % of the time") {
  lending rules;
  const instant began{1h};
  auto now = began;
  duration stalled{};
  for (int job = 1; job <= 1'000'000; ++job) {
    const duration took = job % 100 == 0 ? 8ms : 0ms;
    if (rules.admits_actor(10us, now)) {
      rules.note_actor_run(took, true);
      stalled += took;
    }
    now += took + 200us;
  }
  CHECK(stalled > 0s);
  CHECK(stalled <= (now - began) / 800);
}

TEST_CASE("Syncs leave the loop if input waits behind them, except for the replies that a leader awaits") {
  CHECK(disk{}.count_lent(10'000, 300us, a_client) < 250);
  CHECK(disk{}.count_lent(10'000, 300us, a_link) < 250);
  CHECK(disk{.is_leaders = true}.count_lent(10'000, 300us, a_client) < 250);
  CHECK(disk{.is_leaders = true}.count_lent(10'000, 300us, a_link) == 10'000);
  CHECK(disk{.is_leaders = true}.count_lent(10'000, 1ms, a_link) < 250);
  CHECK(disk{}.count_lent(10'000, 20us, a_client) == 10'000); // In memory, a sync is quicker than a hop.
}

TEST_CASE("A slow service leaves the persister on the loop, and a slow disk leaves the service there") {
  lending slow_service;
  slow_service.note_actor_run(1s, true);
  CHECK_FALSE(slow_service.admits_actor(10us, {}));
  CHECK(slow_service.admits_persister({}));
  disk slow;
  CHECK(slow.count_lent(2, 1s) == 1);
  CHECK(slow.rules.admits_actor(10us, slow.now));
}

TEST_CASE("An idle loop runs the actor that it would wake, until it is told to stop that") {
  for (const auto where : borrowers()) {
    rig at;
    at.spawn_receiver(where);
    CHECK(at.exchange_until_lent() == 1);
    at.before_send = [](runner& self) { self.stop_lending(); };
    CHECK(at.count_lent() == 0);
  }
}

TEST_CASE("A busy loop wakes the other thread") {
  for (const auto where : borrowers()) {
    rig at;
    at.spawn_receiver(where);
    at.before_send = [](runner&) { std::this_thread::sleep_for(lending::busy_time); };
    CHECK(at.count_lent() == 0);
  }
}

TEST_CASE("An actor that was slow on the loop's thread runs on its own afterwards") {
  for (const auto where : borrowers()) {
    rig at;
    at.spawn_receiver(where);
    at.receive = [&](runner&) {
      if (std::this_thread::get_id() == at.senders_thread)
        std::this_thread::sleep_for(delay_budget::longest_delay);
      at.note_receipt();
    };
    at.exchange_until_lent();
    CHECK(at.count_lent() == 0);
  }
}

TEST_CASE("A program that may rely on its workers has no actor run on the loop") {
  const auto count_lent = [](const std::function<void(settings&)>& adjust) {
    rig at{adjust};
    at.spawn_receiver(placement::scheduled);
    return at.count_lent();
  };
  CHECK(count_lent([](settings& each) { compat::set(each, "scheduler.max-threads", 1); }) == 0);
  CHECK(count_lent([](settings& each) { each.add_thread_hook<hook>(); }) == 0);
  if (is_caf_1)
    CHECK(count_lent([](settings&) {}) == 0);
}

TEST_CASE("A loop runs no detached actor, and none of another actor system") {
  settings config{[](settings&) {}};
  caf::actor_system other{config};
  rig at;
  const auto behavior = [&]() -> caf::behavior { return {[&](int) { at.note_receipt(); }}; };
  SUBCASE("detached") {
    at.receiver = at.system.spawn<caf::detached>(behavior);
  }
  SUBCASE("of another system") {
    at.receiver = other.spawn(behavior);
  }
  CHECK(at.count_lent() == 0);
}

TEST_CASE("A program's actor handles no more messages on the loop than max-throughput allows") {
  SKIP_WITH_CAF_1("only there a program's actors run on the loop")
  rig at{[](settings& each) { compat::set(each, "scheduler.max-throughput", 2); }};
  at.spawn_receiver(placement::scheduled);
  at.messages = 5;
  CHECK(at.exchange_until_lent() == 2);
}

TEST_CASE("The timers of an actor fire although it has set them on a borrowed thread") {
  std::atomic<int> fired = 0;
  const task count = [&](runner& self) {
    ++fired;
    self.quit();
  };
  rig at;
  at.spawn_receiver(placement::detached);
  const auto timed = spawn_at<runner, caf::actor>(at.system, placement::io, &count, false);
  at.receive = [&](runner& self) {
    if (std::this_thread::get_id() == at.senders_thread)
      self.delayed_send(timed, 1ms, 1);
    at.note_receipt();
  };
  at.exchange_until_lent();
  await([&] { return fired == 1; });
}

TEST_CASE("A spare thread that has taken the loop lends nothing") {
  for (const auto where : borrowers()) {
    std::promise<void> begun;
    std::promise<void> may_end;
    const task compute = [&](runner& self) {
      self.compute([&] {
        begun.set_value();
        may_end.get_future().wait_for(testing::longest_wait);
      });
      self.quit();
    };
    rig at;
    at.spawn_receiver(where);
    caf::anon_send(spawn_at<runner, caf::actor>(at.system, placement::io, &compute, false), 1);
    begun.get_future().wait();
    CHECK(at.count_lent() == 0);
    may_end.set_value();
  }
}

TEST_CASE("Troupe's own store syncs on the loop, with SIGXFSZ blocked only meanwhile") {
  persister_rig<own_store> at;
  CHECK(at.exchange_until_lent() == 1);
  at.before_send = [](runner&) { CHECK_FALSE(blocks_size_signal()); };
  at.exchange();
  CHECK(at.unguarded_writes == 0);
}

TEST_CASE("A user's store keeps its thread") {
  CHECK(persister_rig<users_store>{}.count_lent() == 0);
}

} // namespace troupe::lending_test
