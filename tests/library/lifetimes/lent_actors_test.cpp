// A program's actor runs on the event loop's thread, and ends the node of that loop from there.
#include "actors/seam/seam.hpp"
#include "tests/library/embedding/trio.hpp"
#include "tests/support/caf_versions.hpp"
#include "troupe/durable_peer.hpp"

#include <atomic>
#include <future>
#include <optional>

namespace troupe::lifetimes {

namespace {

using namespace embedding;

/// Owns its peer, and starts one command after the other. It calls `on_loop` once it runs on the loop's thread.
class owning_service final : public caf::event_based_actor {
public:
  using action = std::function<void(owning_service&)>;

  owning_service(caf::actor_config& config, node_config of_peer, action on_loop, std::atomic<bool>* has_ended)
      : caf::event_based_actor{config}, of_peer_{std::move(of_peer)}, on_loop_{std::move(on_loop)}, has_ended_{
                                                                                                        has_ended} {}
  ~owning_service() override {
    peer.reset();
    *has_ended_ = true;
  }

  caf::behavior make_behavior() override {
    peer = make(system(), of_peer_, caf::actor_cast<service_actor>(this));
    CHECK(peer->wait_for_leader(patience) == of_peer_.id);
    start_command();
    return {[this](const applied_command&) {
              if (!act_on_loop() && peer)
                start_command();
            },
            [this](const start_reply&) { act_on_loop(); }};
  }

  std::optional<durable_peer> peer;

private:
  /// The first run on the loop acts. A second might be thousands of commands away, if the machine delays the first.
  bool act_on_loop() {
    const bool is_on_loop = context() == seam::context_of(system());
    if (is_on_loop)
      std::exchange(on_loop_, [](owning_service&) {})(*this);
    return is_on_loop;
  }
  void start_command() { send(peer->handle(), start{shared_bytes{std::string{"x"}}}); }

  node_config of_peer_;
  action on_loop_;
  std::atomic<bool>* has_ended_;
};

struct lone_peer {
  /// Spawns the service and forgets it.
  void spawn(const owning_service::action& on_loop) { system.spawn<owning_service>(config, on_loop, &has_ended); }

  /// Checks that the service ends, and that its directory and its port are free by then.
  void check_end() {
    REQUIRE(eventually([this] { return has_ended.load(); }));
    std::filesystem::remove_all(config.data_directory);
    CHECK_NOTHROW(node(config, std::make_shared<counter>()));
  }

  scratch_directory disk;
  node_config config = [this] {
    auto made = config_of(0, free_addresses(1), disk);
    made.options.times.election_timeout_min = std::chrono::milliseconds{300};
    return made;
  }();
  std::atomic<bool> has_ended = false;
  quiet_config settings;
  caf::actor_system system{settings};
};

} // namespace

TEST_CASE_FIXTURE(lone_peer, "A service on the event loop destroys its own peer, and is then unreachable") {
  SKIP_WITH_CAF_1("only there a program's actors run on the loop")
  spawn([](owning_service& self) { self.peer.reset(); });
  check_end();
}

TEST_CASE_FIXTURE(lone_peer, "A service on the event loop quits, and its destructor destroys its peer") {
  SKIP_WITH_CAF_1("only there a program's actors run on the loop")
  spawn([](owning_service& self) { self.quit(); });
  check_end();
}

TEST_CASE_FIXTURE(lone_peer, "A service on the event loop replaces its peer by a node") {
  SKIP_WITH_CAF_1("only there a program's actors run on the loop")
  spawn([this](owning_service& self) {
    self.peer.reset();
    std::filesystem::remove_all(config.data_directory);
    CHECK(node(system, config, std::make_shared<counter>()).submit("1").get().answer == "1");
  });
  check_end();
}

// CAF sends through the context of the last run, such as from `on_exit` or for a promise that another actor keeps.
TEST_CASE_FIXTURE(lone_peer, "An actor sends after the end of the event loop on which it has last run") {
  SKIP_WITH_CAF_1("only there a program's actors run on the loop")
  std::atomic<bool> has_arrived = false;
  const auto receiver = system.spawn([&has_arrived]() -> caf::behavior { return {[&](int) { has_arrived = true; }}; });
  const auto threads = threads_now();
  std::promise<caf::actor> kept;
  spawn([&kept](owning_service& self) {
    self.peer.reset();
    kept.set_value(caf::actor_cast<caf::actor>(&self));
  });
  auto service = kept.get_future().get();
  auto* const idle = caf::actor_cast<owning_service*>(service);
  REQUIRE(eventually([&] { return idle->mailbox().blocked() && threads_now() <= threads; }));
  idle->send(receiver, 1);
  CHECK(eventually([&] { return has_arrived.load(); }));
  caf::anon_send_exit(service, caf::exit_reason::user_shutdown);
}

} // namespace troupe::lifetimes
