// What a program's callbacks and factories may own.
#include "tests/library/replicated/log_lines.hpp"
#include "tests/library/replicated/nodes.hpp"
#include "troupe/durable_peer.hpp"
#include "troupe/shards.hpp"

#include <future>

namespace troupe::library::callbacks_test {

/// Calls `begin` with a callback that owns a promise, and returns what that callback receives.
template <class Result>
Result through_promise(const auto& begin) {
  std::promise<Result> promised;
  auto result = promised.get_future();
  begin([own = std::move(promised)](Result given) mutable { own.set_value(std::move(given)); });
  return result.get();
}

void check_move_only_callbacks(auto& at, auto... shard) {
  REQUIRE(eventually([&] { return at.read(shard..., "").get().is_answered(); }));
  CHECK(through_promise<outcome>([&](auto then) { at.submit(shard..., "2", std::move(then)); }).answer == "2");
  const auto both = through_promise<std::vector<outcome>>([&](auto then) {
    at.submit_all(shard..., {"3", "4"}, std::move(then));
  });
  CHECK(both.at(1).answer == "9");
  const log_lines log;
  at.submit(shard..., "1", nullptr);
  at.submit(shard..., "0", std::function<void(outcome)>{});
  at.submit(shard..., "0", std::move_only_function<void(outcome)>{});
  REQUIRE(at.submit(shard..., "0").get().is_answered());
  CHECK(log.count("callback_threw") == 0);
  CHECK(through_promise<outcome>([&](auto then) { at.read(shard..., "", std::move(then)); }).answer == "10");
}

TEST_CASE("A node and a sharded node take move-only callbacks, and none") {
  struct counter_factory final : shard_factory {
    std::shared_ptr<state_machine> make(shard_id) override { return std::make_shared<counter>(); }
  };
  nodes_of<> plain{1};
  check_move_only_callbacks(plain.start(0, std::make_shared<counter>()));
  const nodes_of<> other{1};
  sharded_node sharded{other.config(0), {.shards = 1, .replicas = 1}, std::make_shared<counter_factory>()};
  check_move_only_callbacks(sharded, shard_id{0});
}

TEST_CASE("A durable peer calls the program's own factory, and no copy of it") {
  nodes_of<> one{1};
  std::vector<int> calls;
  const durable_peer::service_factory factory = [&, count = 0](caf::actor_system& system, peer_id,
                                                               const peer_handle&) mutable {
    calls.push_back(++count);
    return service_actor{system.spawn(pass_on, caf::actor{one.test})};
  };
  for (int start = 0; start < 2; ++start)
    const durable_peer peer{one.system, one.config(0), factory};
  CHECK(calls == std::vector{1, 2});
}

} // namespace troupe::library::callbacks_test
