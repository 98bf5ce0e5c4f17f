// A store frees its keys before a received snapshot is built, and nothing sees it in between.
#include "app/store/shard_store.hpp"
#include "tests/server/app/store_applier.hpp"
#include "tests/simulated/shard_moves/plain_group.hpp"

namespace troupe::received_snapshot_tests {

namespace {

struct key_counter final : machine_visitor {
  void visit(state_machine& machine) override { counts.push_back(machine.measure_state().keys); }
  std::vector<std::uint64_t> counts;
};

struct lagging_store : testing::store_applier {
  lagging_store() {
    apply(with_numbers({"MSET"}, 40'000));
    core.set_release_sender([this](auto work) { release = std::move(work); });
  }
  void receive(std::uint64_t index) { step(load_snapshot{{{term_number{1}, log_index{index}}, 0, 1}}); }
  [[nodiscard]] std::ptrdiff_t builds() const {
    return std::ranges::count_if(outputs, [](const auto& each) { return each.build.has_value(); });
  }

  std::function<void()> release;
};

} // namespace

TEST_CASE_FIXTURE(lagging_store, "A received snapshot is built once the old keys and their views are freed") {
  std::vector<kv::record> records;
  store->state().all.at(0).keys().walk_from(0, [&](std::uint64_t, const kv::record& each, bool) {
    records.push_back(each);
    return true;
  });
  step(take_state_view{});
  const auto own = std::get<state_view_taken>(outputs.back().to_peer.at(0)).view;
  const auto users = store->state().users;
  receive(9);
  finish();
  CHECK(builds() == 0);
  REQUIRE(static_cast<bool>(release));
  release();
  step(view_released{});
  while (builds() == 0)
    REQUIRE(turn());
  CHECK(std::ranges::all_of(records, &kv::record::is_only_owner));
  CHECK((store->state().users == users));
  CHECK_THROWS_AS(static_cast<void>(own->next_chunk()), snapshot_abandoned);
}

TEST_CASE_FIXTURE(lagging_store, "A received snapshot that a newer one replaces lets nothing see the emptied store") {
  const auto saved = read_all(*store->save());
  const auto counter = std::make_shared<key_counter>();
  receive(9);
  finish();
  REQUIRE(store->size() == 0);
  outputs.clear();
  step(visit_machines{counter});
  step(take_state_view{.is_urgent = true});
  step(answer_queries{last, {}, single_entry(entry_kind::command, call_of({"DBSIZE"}))});
  receive(20);
  step(state_built{.state = {}, .trouble = "it is gone"});
  REQUIRE(builds() == 1);
  const auto skipped = std::ranges::find_if(outputs, [](const auto& each) { return !each.replies.empty(); });
  REQUIRE((skipped != outputs.end()));
  CHECK(std::holds_alternative<refusal>(skipped->replies.front().what));
  CHECK((std::get<state_view_taken>(skipped->to_peer.at(0)).view == nullptr));
  step(state_built{.state = store->build(*view_of(saved)), .trouble = {}});
  CHECK(counter->counts == std::vector<std::uint64_t>{20'000});
}

TEST_CASE("A received snapshot of a data group finds its shards emptied, and their pages returned") {
  static int returns = 0;
  const auto factory = kv::make_shard_factory({.return_free_pages = [] { ++returns; }});
  sharding::plain::group group{std::make_shared<sharding::host>(sharding::host::parts{1, {factory}, peer_id{1}, 1})};
  group.step(sharding::operation_kind::activate, {.move = 1, .epoch = 1});
  group.write(testing::store_applier::call_of({"SETRANGE", "k", "9000000", "x"}));
  const auto hash = group.machine->state_hash();
  const auto saved = read_all(*group.machine->save());
  view_guard views;
  for (int steps = 0; views.clear_for_snapshot(*group.machine); ++steps)
    REQUIRE(steps < 10);
  CHECK(group.machine->measure_state().keys == 0);
  CHECK(returns == 1);
  group.machine->load(*view_of(saved));
  CHECK(group.machine->state_hash() == hash);
}

} // namespace troupe::received_snapshot_tests
