// What a start does at once, and what can wait.
#include "tests/library/embedding/trio.hpp"

#include <atomic>
#include <memory>
#include <optional>

using namespace troupe;
using namespace troupe::embedding;
using namespace std::chrono_literals;

namespace {

/// A store in memory with one entry, that always has something to tidy up.
class busy_store final : public storage {
public:
  explicit busy_store(std::shared_ptr<std::atomic<int>> chores) : chores_{std::move(chores)} {}

  recovered_group recover(group_id, std::size_t) override {
    const term_number term{1};
    const log_index first{1};
    entry_block_builder block;
    block.add(entry_kind::no_op, "");
    recovered_group found;
    found.vote.current_term = term;
    found.terms = {{first, term}};
    found.last = first;
    found.tail = {entry_batch::stamp(block.take(), term, first, 0)};
    return found;
  }
  void submit(std::vector<log_write>, std::function<void()> done) override { done(); }
  read_plan plan_read(const log_range&) override {
    return [] { return std::vector<entry_batch>{}; };
  }
  std::optional<chore> next_chore() override {
    return [chores = chores_] { ++*chores; };
  }

private:
  std::shared_ptr<std::atomic<int>> chores_;
};

} // namespace

TEST_CASE("a start takes little of a long log into memory, and the service hears all of it") {
  trio world;
  world.ids.resize(1);
  const peer_id one{1};
  const std::string large(100'000, 'x');
  const auto begin_anew = [&] {
    world.peers[one] = make(world.system, world.parts(one));
    world.begin_all();
    REQUIRE(world.await_leader() == one);
  };
  begin_anew();
  for (int i = 0; i < 40; ++i)
    REQUIRE(world.start(world.peers[one], large).is_leader);
  CHECK(world.hear(40).at(one).size() == 40);
  CHECK(world.state(world.peers[one]).log_window_bytes < 40 * large.size()); // Applied entries leave memory.
  caf::anon_send(world.peers[one], stop_peer{});
  world.await_end(world.peers[one]);

  begin_anew();
  CHECK(world.state(world.peers[one]).log_window_bytes <= std::size_t{1} << 20);
  REQUIRE(world.start(world.peers[one], "the last").is_leader); // What is before it is committed with it.
  const auto heard = world.hear(41).at(one);
  for (std::size_t i = 0; i < 40; ++i)
    CHECK(heard[i] == std::pair{log_index{i + 1}, large});
  CHECK(heard.back().second == "the last");
}

TEST_CASE("a store's chores wait until a start is over, which many writes show") {
  const auto chores = std::make_shared<std::atomic<int>>(0);
  const auto made_at = std::chrono::steady_clock::now();
  trio world;
  world.ids.resize(1);
  auto parts = world.parts(peer_id{1});
  parts.options.times = {}; // It leads within the first second.
  parts.store = std::make_shared<busy_store>(chores);
  auto& peer = world.peers[peer_id{1}] = make(world.system, std::move(parts));
  world.begin_all();
  REQUIRE(world.await_leader() == peer_id{1});
  REQUIRE(world.start(peer, "1").is_leader);
  CHECK(world.hear(1).size() == 1);
  // A second behind the start they may have begun.
  if (const auto so_far = chores->load(); std::chrono::steady_clock::now() - made_at < 1s)
    CHECK(so_far == 0);
  for (int i = 0; i < 100; ++i) {
    REQUIRE(world.start(peer, "1").is_leader);
    CHECK(world.hear(1).size() == 1);
  }
  CHECK(eventually([&] { return *chores > 0; }));
}
