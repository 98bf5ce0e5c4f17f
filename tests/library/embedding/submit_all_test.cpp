// Many commands in one call, with and without shards.
#include "tests/support/world.hpp"
#include "troupe/shards.hpp"

#include <algorithm>
#include <array>

namespace troupe::embedding::submit_all_test {

namespace {

using command_texts = std::vector<std::string>;

struct counters final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id /*shard*/) override { return std::make_shared<counter>(); }
};

node_config small_config(const scratch_directory& disk) {
  be_quiet();
  auto config = config_of(0, free_addresses(1), disk);
  config.gather.lot_bytes = 1024;
  config.gather.waiting_bytes = config.gather.unanswered_bytes = 1 << 20;
  return config;
}

void check_lists(node& one, const auto& submit_all) {
  REQUIRE(eventually([&] { return submit_all(command_texts{"0"}).get().at(0).is_answered(); }));
  CHECK(submit_all(command_texts{}).get().empty());

  std::array lists{submit_all(command_texts(1000, "1")), submit_all(command_texts(1000, "1"))};
  int count = 0;
  for (auto& list : lists)
    for (const auto& each : list.get())
      REQUIRE(each.answer == std::to_string(++count));
  CHECK(count == 2000);

  const auto mixed = submit_all(command_texts{"1", std::string(64 << 20, '0'), "1"}).get();
  CHECK(mixed.at(0).answer == "2001");
  CHECK(mixed.at(1).refused == refusal::too_large);
  CHECK(mixed.at(2).answer == "2002");

  const auto too_many = submit_all(command_texts(200'000, std::string(200, '0'))).get();
  const auto first_refused = std::ranges::find_if_not(too_many, &outcome::is_answered);
  CHECK(first_refused != too_many.begin());
  CHECK(std::all_of(first_refused, too_many.end(), [](const outcome& each) { return each.refused == refusal::busy; }));

  auto under_way = submit_all(command_texts(1000, "1"));
  one.stop();
  count = 2002;
  for (const auto& each : under_way.get())
    REQUIRE(each.answer == (each.is_answered() ? std::to_string(++count) : ""));
  CHECK(submit_all(command_texts{"1", "1"}).get().at(1).refused == refusal::stopped);
}

} // namespace

TEST_CASE("submit_all gives each command its own outcome, in order") {
  const scratch_directory disk;
  node one{small_config(disk), std::make_shared<counter>()};
  check_lists(one, [&](command_texts commands) { return one.submit_all(std::move(commands)); });
}

TEST_CASE("submit_all does the same for a shard") {
  const scratch_directory disk;
  sharded_node one{small_config(disk), {.shards = 2, .replicas = 1}, std::make_shared<counters>()};
  CHECK_THROWS_AS(static_cast<void>(one.submit_all(2, {"1"})), std::out_of_range);
  REQUIRE(eventually([&] { return one.submit(0, "5").get().is_answered(); }));
  check_lists(one, [&](command_texts commands) { return one.submit_all(1, std::move(commands)); });
}

} // namespace troupe::embedding::submit_all_test
