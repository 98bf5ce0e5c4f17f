// A sync or a service runs on the leader's event loop, and suddenly takes 3 s. The cluster goes on.
#include "actors/seam/seam.hpp"
#include "tests/library/replicated/journal.hpp"
#include "tests/library/replicated/nodes.hpp"
#include "tests/support/caf_versions.hpp"
#include "troupe/durable_peer.hpp"

#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <future>
#include <thread>

namespace troupe::library::sudden_delays {

namespace {

/// Delays one call for `length`, and until the test has seen the cluster go on.
struct delay {
  void strike() {
    has_begun = true;
    std::this_thread::sleep_for(length);
    static_cast<void>(eventually([this] { return may_end.load(); }));
    has_ended = true;
  }
  void end() {
    may_end = true;
    REQUIRE(eventually([this] { return has_ended.load(); }));
  }

  duration length = 3s;
  std::atomic<bool> has_begun = false;
  std::atomic<bool> may_end = false;
  std::atomic<bool> has_ended = false;
};

/// The next sync of this thread is delayed.
thread_local std::shared_ptr<delay> next_sync;
/// Syncs return at once. On a slow disk, the loop would try one only rarely.
std::atomic<bool> skips_syncs = false;

/// Three hosts. Each has its own actor system, and so its own event loop.
struct hosts {
  hosts() { skips_syncs = true; }
  hosts(const hosts&) = delete;
  hosts& operator=(const hosts&) = delete;
  ~hosts() { skips_syncs = false; }

  [[nodiscard]] node_config config(std::size_t i, duration election_timeout) const {
    auto made = config_of(i, addresses, disk);
    made.options.times.election_timeout_min = election_timeout;
    made.options.times.election_timeout_max = election_timeout + 500ms;
    made.segment_bytes = 4 << 20;
    return made;
  }

  /// Returns the leader, once all follow it.
  template <class Node>
  static Node& leader_of(const std::vector<std::unique_ptr<Node>>& all) {
    peer_id leader;
    REQUIRE(eventually([&] {
      leader = all[0]->state().leader;
      return leader != nobody && std::ranges::all_of(all, [&](auto& each) { return each->state().leader == leader; });
    }));
    return *all[leader.value() - 1];
  }

  scratch_directory disk;
  std::vector<std::string> addresses = free_addresses(3);
  std::array<quiet_config, 3> settings;
  std::array<caf::actor_system, 3> systems{caf::actor_system{settings[0]}, caf::actor_system{settings[1]},
                                           caf::actor_system{settings[2]}};
};

/// Calls `step` until `holds`, without a pause.
void repeat_until(const std::atomic<bool>& holds, const std::function<void()>& step) {
  for (const auto until = std::chrono::steady_clock::now() + patience; !holds; step())
    REQUIRE(std::chrono::steady_clock::now() < until);
}

} // namespace

// A leader whose disk stalls for an election timeout hands over. So here only the answers show that heartbeats leave.
TEST_CASE_FIXTURE(hosts, "A leader serves on while a sync on its event loop suddenly takes 3 s") {
  std::vector<std::unique_ptr<node>> nodes;
  nodes.reserve(systems.size());
  for (std::size_t i = 0; i < systems.size(); ++i)
    nodes.push_back(std::make_unique<node>(systems[i], config(i, 10s), std::make_shared<counter>()));
  auto& leader = leader_of(nodes);
  const auto term = leader.state().term;
  const auto sync = std::make_shared<delay>();
  repeat_until(sync->has_begun, [&] {
    const auto answer = std::make_shared<std::promise<std::string>>();
    leader.submit("0", [sync, answer](const outcome& result) {
      next_sync = sync; // Callbacks run on the loop.
      answer->set_value(result.answer);
    });
    REQUIRE(answer->get_future().get() == "0");
  });
  CHECK(leader.submit("7").get().answer == "7"); // The two followers are a majority.
  CHECK(leader.read("").get().answer == "7");
  sync->end();
  CHECK(leader.submit("1").get().answer == "8");
  for (const auto& each : nodes)
    CHECK(each->state().term == term);
}

TEST_CASE_FIXTURE(hosts, "A leader commits on while its service on the event loop suddenly lasts") {
  const auto slow = std::make_shared<delay>();
  slow->length = 4s; // Beyond each election timeout.
  const auto slow_peer = std::make_shared<std::atomic<peer_id>>();
  const auto spawn_service = [slow, slow_peer](caf::actor_system& system, peer_id id, const peer_handle&) {
    return system.spawn([=](service_actor::pointer self) -> service_actor::behavior_type {
      return {[=](const applied_command&) {
                const bool is_on_loop = is_caf_1 || self->context() == seam::context_of(self->system());
                if (id == *slow_peer && is_on_loop && !slow->has_begun)
                  slow->strike();
              },
              [](const installed_snapshot&) {}};
    });
  };
  std::vector<std::unique_ptr<durable_peer>> peers;
  peers.reserve(systems.size());
  for (std::size_t i = 0; i < systems.size(); ++i)
    peers.push_back(std::make_unique<durable_peer>(make(systems[i], config(i, 3s), spawn_service)));
  auto& leader = leader_of(peers);
  const auto term = leader.state().term;
  const auto commit_one = [&] {
    const auto started = leader.start("x");
    REQUIRE_FALSE(started.refused);
    REQUIRE(eventually([&] { return leader.state().commit >= started.index; }));
  };
  *slow_peer = leader.state().leader;
  repeat_until(slow->has_begun, commit_one);
  commit_one();
  slow->end();
  commit_one();
  for (const auto& each : peers)
    CHECK(each->state().term == term);
}

TEST_CASE_FIXTURE(hosts, "No sync runs on the event loop beside short election timeouts, or a state on disk") {
  on_disk_test::model_disk database;
  auto alone = config_of(0, {addresses[0]}, disk);
  std::shared_ptr<state_machine> machine = std::make_shared<counter>();
  SUBCASE("short election timeouts") {
    alone.options.times.heartbeat = 20ms;
    alone.options.times.election_timeout_min = 100ms;
  }
  SUBCASE("a state on disk") {
    alone.options.times.election_timeout_min = 300ms;
    machine = std::make_shared<on_disk_test::journal>(database);
  }
  node only{systems[0], alone, machine};
  const auto sync = std::make_shared<delay>();
  sync->may_end = true;
  for (int i = 0; i < 500; ++i) {
    only.submit("1", [sync](const outcome&) { next_sync = sync; });
    REQUIRE(only.submit("1").get().is_answered());
  }
  CHECK_FALSE(sync->has_begun);
}

} // namespace troupe::library::sudden_delays

// This takes the place of the C library's function in the whole test program.
extern "C" int fdatasync(int descriptor) { // NOLINT(readability-inconsistent-declaration-parameter-name)
  using namespace troupe::library::sudden_delays;
  if (const auto sync = std::exchange(next_sync, nullptr); sync && !sync->has_begun)
    sync->strike();
  return skips_syncs ? 0 : static_cast<int>(::syscall(SYS_fdatasync, descriptor));
}
