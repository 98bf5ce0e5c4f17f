// Actors that own nodes, in an actor system with one worker.
#include "tests/library/replicated/nodes.hpp"
#include "troupe/durable_peer.hpp"
#include "troupe/replicated.hpp"
#include "troupe/shards.hpp"

#include <future>

namespace troupe::library {

namespace {

/// Emits as many effects as it is asked for. It has no reply, so nothing wakes the sender of a plain message.
struct emitter {
  using messages = tags<tag<"emit", std::int32_t>>;
  using effects = tags<tag<"number", std::int32_t>>;

  void handle(std::int32_t count, handler_context<emitter>& context) {
    while (count-- > 0)
      context.emit(++emitted);
  }
  friend auto inspect(auto& f, emitter& x) { return f(x.emitted); }

  std::int32_t emitted = 0;
};

struct counter_shards final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id /*shard*/) override { return std::make_shared<counter>(); }
};

/// Owns what `make` returns as a member. So that ends on the thread that drops this actor's last handle.
class node_holder : public caf::event_based_actor {
public:
  using maker = std::function<std::shared_ptr<void>(node_holder&)>;

  node_holder(caf::actor_config& config, maker make, std::promise<void>* ended)
      : caf::event_based_actor{config}, make_{std::move(make)}, ended_{ended} {}
  ~node_holder() override {
    owned_.reset();
    ended_->set_value();
  }

  caf::behavior make_behavior() override {
    owned_ = make_(*this);
    return {[](const outcome&) {}, [](const barrier_reply&) {}, [](const leadership_change&) {},
            [this](const applied_command&) { quit(); }};
  }

private:
  maker make_;
  std::promise<void>* ended_;
  std::shared_ptr<void> owned_;
};

struct one_worker {
  struct settings : quiet_config {
    settings() { compat::set(*this, "scheduler.max-threads", 1); }
  };

  one_worker() { config.options.times.election_timeout_min = 300ms; }

  /// Spawns a holder and forgets it. Checks that it ends, and that its directory and its port are free by then.
  void check_end(const node_holder::maker& make) {
    std::promise<void> ended;
    system.spawn<node_holder>(make, &ended);
    REQUIRE(ended.get_future().wait_for(patience) == std::future_status::ready);
    std::filesystem::remove_all(config.data_directory);
    CHECK_NOTHROW(node(config, std::make_shared<counter>()));
  }

  durable_peer make_peer() {
    return make(system, config, [](caf::actor_system& own, peer_id, const peer_handle&) {
      return own.spawn([]() -> service_actor::behavior_type {
        return {[](const applied_command&) {}, [](const installed_snapshot&) {}};
      });
    });
  }

  scratch_directory disk;
  node_config config = config_of(0, free_addresses(1), disk);
  settings held_settings;
  caf::actor_system system{held_settings};
};

} // namespace

TEST_CASE_FIXTURE(one_worker, "The only worker makes and destroys each kind of node, and nothing is left of it") {
  const auto check = [&](const std::function<void()>& make_and_destroy) {
    check_end([&](node_holder&) {
      const auto files = open_files_now();
      make_and_destroy();
      CHECK(eventually([&] { return open_files_now() <= files; })); // The worker is still not free.
      return nullptr;
    });
  };
  SUBCASE("node") {
    check([&] { CHECK(node(system, config, std::make_shared<counter>()).submit("1").get().answer == "1"); });
  }
  SUBCASE("node with its own actor system") {
    check([&] { CHECK(node(config, std::make_shared<counter>()).submit("1").get().answer == "1"); });
  }
  SUBCASE("sharded_node") {
    check([&] { sharded_node(config, {.shards = 1, .replicas = 1}, std::make_shared<counter_shards>()).stop(); });
  }
  SUBCASE("replicated, with effects") {
    check([&] { replicated<emitter>(system, config).stop(); });
  }
  SUBCASE("durable_peer") {
    check([&] { CHECK(make_peer().wait_for_leader(patience) == config.id); });
  }
}

TEST_CASE_FIXTURE(one_worker, "An owner ends by becoming unreachable, although its node has held its last handle") {
  SUBCASE("replicated") {
    check_end([&](node_holder& self) {
      auto owned = std::make_shared<replicated<emitter>>(system, config);
      self.send(owned->actor(), std::int32_t{1}); // It waits for the first leader.
      return owned;
    });
  }
  SUBCASE("node with its own actor system") {
    check_end([&](node_holder& self) {
      auto owned = std::make_shared<node>(config, std::make_shared<counter>());
      self.send(port_of(*owned), carry_out{shared_bytes{"1"}});
      return owned;
    });
  }
  SUBCASE("durable_peer") {
    check_end([&](node_holder& self) {
      auto owned = std::make_shared<durable_peer>(make_peer());
      for (int i = 0; i < 10'000; ++i) // The loop takes longer for these than this actor does.
        self.send(owned->handle(), troupe::begin{});
      return owned;
    });
  }
}

TEST_CASE_FIXTURE(one_worker, "A service owns its peer, and ends") {
  SUBCASE("with the applier on the loop") {}
  SUBCASE("with the applier on a thread") {
    config.applier = applier_mode::thread;
  }
  check_end([&](node_holder& self) {
    auto owned = std::make_shared<durable_peer>(make(system, config, caf::actor_cast<service_actor>(&self)));
    CHECK(eventually([&] { return owned->start("quit").is_leader; }));
    return owned;
  });
}

TEST_CASE_FIXTURE(one_worker, "Effects that are due reach their receiver and their watcher while the loop is busy") {
  constexpr std::int32_t count = 10;
  const caf::scoped_actor test{system};
  replicated<emitter> replica{system, config};
  SUBCASE("receiver") {
    replica.deliver_effects(caf::actor_cast<effect_receiver_of<emitter>>(test));
  }
  SUBCASE("watcher") {
    replica.watch_effects(caf::actor_cast<effect_watcher_of<emitter>>(test));
    test->receive([](std::uint64_t, effects_missed) {});
  }
  caf::anon_send(replica.actor(), count);

  std::promise<void> blocked;
  std::promise<void> released;
  const auto block_loop = [&] {
    replica.watch_leadership([&, until = released.get_future().share()](const leadership_change&) {
      if (until.wait_for(0s) != std::future_status::ready)
        blocked.set_value();
      until.wait();
    });
    blocked.get_future().wait();
  };
  std::int32_t last = 0;
  for (bool is_late = false; last < count && !is_late;)
    test->receive([&](std::uint64_t, std::int32_t number) { (last = number) == 1 ? block_loop() : void(); },
                  caf::after(patience) >> [&] { is_late = true; });
  released.set_value();
  CHECK(last == count);
}

} // namespace troupe::library
