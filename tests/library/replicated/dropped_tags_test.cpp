// A program that has dropped the tag of a pending timer ends early, and no other program does.
#include "tests/library/replicated/log_lines.hpp"
#include "tests/library/replicated/nodes.hpp"
#include "tests/support/seeds.hpp"
#include "troupe/scripted_cluster.hpp"

#include <future>

namespace troupe::library::dropped_tags_test {

using doctest::Contains;

struct remind {};
struct mail {};
enum class order : std::uint8_t { nothing, set_timer, cancel_timer, emit };

/// Both programs have the same commands. Only the first lists the timer and the effect.
template <bool HasTags>
struct office {
  using messages = tags<tag<"order", order>>;
  using timers = std::conditional_t<HasTags, tags<tag<"remind", remind>>, tags<>>;
  using effects = std::conditional_t<HasTags, tags<tag<"mail", mail>>, tags<>>;

  void handle(order what, handler_context<office>& context) {
    if (what == order::cancel_timer)
      context.cancel_timer("name");
    if constexpr (HasTags) {
      if (what == order::set_timer)
        context.set_timer("name", 24h, remind{});
      if (what == order::emit)
        context.emit(mail{});
    }
  }
  void handle(remind) {}
};

std::shared_ptr<state_machine> machine_of(bool has_tags) {
  if (has_tags)
    return std::make_shared<replicated_machine<office<true>>>();
  return std::make_shared<replicated_machine<office<false>>>();
}

std::string encoded(order what) {
  return replicated_machine<office<true>>::encode(what);
}

scripted_options with_snapshots(std::uint64_t seed) {
  scripted_options made{.seed = seed};
  made.options.snapshots = {.log_entries = 20, .ratio_percent = 0, .trailing_entries = 0, .kept = 1};
  return made;
}

/// A timer is pending, and only snapshots hold it. `follower` runs the program without its tag from its next start on.
struct upgrade {
  upgrade(std::uint64_t seed, bool is_follower_down)
      : cluster{[this](peer_id id) { return machine_of(id != follower); }, with_snapshots(seed)} {
    follower = peer_id{cluster.leader().value() % 3 + 1};
    if (is_follower_down)
      cluster.crash(follower);
    submit(order::set_timer);
    for (int i = 0; i < 70; ++i)
      submit(order::nothing);
    cluster.advance(2s);
    cluster.crash(follower);
  }

  void submit(order what) { REQUIRE(cluster.submit(encoded(what)).is_answered()); }
  void restart_follower() {
    cluster.restart(follower);
    cluster.advance(5s);
  }

  peer_id follower;
  scripted_cluster cluster;
};

TEST_CASE("A follower that lacks the tag of a pending timer ends, after its own snapshot or the leader's") {
  over_seeds(4, [](std::uint64_t seed) {
    for (const bool needs_snapshot : {false, true}) {
      upgrade run{seed, needs_snapshot};
      CHECK_THROWS_WITH(run.restart_follower(), Contains("a pending timer or monitor has the tag \"remind\""));
    }
  });
}

TEST_CASE("A timer that later entries cancel ends no host, however long that host takes to learn of them") {
  over_seeds(4, [](std::uint64_t seed) {
    for (const bool needs_snapshot : {false, true}) {
      upgrade run{seed, needs_snapshot};
      run.submit(order::cancel_timer);
      run.cluster.disconnect(run.follower);
      run.restart_follower();
      run.cluster.reorder_messages(40ms);
      run.cluster.reconnect(run.follower);
      run.cluster.advance(5s);
      run.cluster.reorder_messages({});
      CHECK(run.cluster.submit(encoded(order::nothing), run.follower).is_answered());
    }
  });
}

TEST_CASE("A timer that later entries cancel ends no host, also if all hosts restart and forget the commit index") {
  over_seeds(8, [](std::uint64_t seed) {
    upgrade run{seed, false};
    const auto follower = std::exchange(run.follower, nobody); // It first gets the entry with its former program.
    run.cluster.restart(follower);
    run.submit(order::cancel_timer);
    run.cluster.advance(1s);
    run.follower = follower;
    for (const auto id : run.cluster.peers())
      run.cluster.restart(id);
    run.cluster.advance(5s);
    CHECK(run.cluster.submit(encoded(order::nothing), run.follower).is_answered());
  });
}

/// One real node, whose programs follow each other on one directory.
struct lone_host : nodes_of<> {
  explicit lone_host(order first) : nodes_of{1} {
    adjust = [this](node_config& config) {
      config.on_end = [this](const node_end& end) { words.set_value(end.words); };
    };
    REQUIRE(start(0, machine_of(true)).submit(encoded(first)).get().is_answered());
    nodes[0]->snapshot();
  }
  ~lone_host() { nodes.clear(); }

  std::promise<std::string> words;
};

TEST_CASE("A node that lacks the tag of a pending timer calls on_end before it answers, and loses nothing") {
  lone_host host{order::set_timer};
  CHECK_FALSE(host.start(0, machine_of(false)).submit(encoded(order::nothing)).get().is_answered());
  auto ended = host.words.get_future();
  REQUIRE(ended.wait_for(patience) == std::future_status::ready);
  CHECK(doctest::String{ended.get().c_str()} == Contains("\"remind\""));

  REQUIRE(host.start(0, machine_of(true)).submit(encoded(order::cancel_timer)).get().is_answered());
  CHECK(host.start(0, machine_of(false)).submit(encoded(order::nothing)).get().is_answered());
}

TEST_CASE("A node that lacks the tag of a pending effect logs it, and serves") {
  lone_host host{order::emit};
  const log_lines logged;
  auto& next = host.start(0, machine_of(false));
  for (int i = 0; i < 3; ++i)
    CHECK(next.submit(encoded(order::nothing)).get().is_answered());
  CHECK(logged.count("event=unknown_effect") == 1);
  CHECK(logged.count("tag=\"mail\"") == 1);
}

TEST_CASE("A monitor counts as a timer of the tag for its end") {
  replicated_machine<office<true>> machine;
  CHECK(machine.find_unknown_tags().of_timers.empty());
  REQUIRE(machine.effects_and_timers()->monitors().set("name", {}));
  CHECK(machine.find_unknown_tags().of_timers.contains("(of troupe::monitor_down)"));
}

} // namespace troupe::library::dropped_tags_test
