// An applier frees large drops of data in slices, and at once if memory is short.
#include "app/kv/fork_budget.hpp"
#include "app/node/memory_guard.hpp"
#include "app/store/shard_store.hpp"
#include "tests/server/app/kv_world.hpp"
#include "tests/server/app/store_applier.hpp"

namespace troupe::dropped_data_tests {

namespace {

using testing::store_applier;
using words = store_applier::words;

constexpr int key_count = 20'000;

words many_keys() {
  return store_applier::with_numbers({"MSET"}, 2 * key_count);
}

words long_list() {
  return store_applier::with_numbers({"RPUSH", "k"}, 8000, std::string(1000, 'e'));
}

words string_of(const std::string& key, std::uint64_t bytes) {
  return {"SETRANGE", key, std::to_string(bytes - 1), "x"};
}

} // namespace

TEST_CASE("Dropped data of any kind are freed in slices, and later entries do not wait for that") {
  const words large_string{"SET", "k", std::string(std::size_t{8} << 20, 'x')};
  const std::vector<std::pair<words, words>> cases{
      {many_keys(), {"FLUSHALL"}},
      {many_keys(), {"FLUSHDB", "ASYNC"}},
      {long_list(), {"UNLINK", "k"}},
      {long_list(), {"SET", "k", "v"}},
      {long_list(), {"LTRIM", "k", "0", "0"}},
      {long_list(), {"PEXPIRE", "k", "-1"}},
      {long_list(), {"FLUSHALL"}},
      {store_applier::with_numbers({"ZADD", "k"}, 100'000, "1"), {"DEL", "k"}},
      {large_string, {"SET", "k", "v"}},
      {large_string, {"FLUSHALL"}}};
  for (const auto& each : cases) {
    INFO(each.first.front(), " and ", each.second.front());
    store_applier one;
    one.apply(each.first);
    CHECK(one.finish() == 0);
    one.apply(each.second);
    CHECK(one.store->measure_state().bytes < 2000);
    one.apply({"SET", "next", "v"});
    CHECK(one.finish() >= 5);
  }
}

TEST_CASE("Dropped data of many shards share one slice, and all are freed in the end") {
  const auto factory = kv::make_shard_factory({});
  std::vector<std::shared_ptr<state_machine>> shards;
  std::vector<kv::record> records;
  for (shard_id id = 0; id < 50; ++id) {
    auto& store = kv::store_of(*shards.emplace_back(factory->make(id)));
    testing::apply_one(store, store_applier::call_of(store_applier::with_numbers({"MSET"}, 400)));
    store.state().all.at(0).keys().walk_from(0, [&](std::uint64_t, const kv::record& each, bool) {
      records.push_back(each);
      return true;
    });
  }
  const auto freed = [&] { return std::ranges::count_if(records, &kv::record::is_only_owner); };
  drop_queue queue;
  {
    const drop_queue::scope slice{queue};
    drop_queue::spend(drop_queue::slice_work);
    for (const auto& each : shards)
      testing::apply_one(kv::store_of(*each), store_applier::call_of({"FLUSHALL"}));
  }
  CHECK(freed() == 0);
  queue.free_all();
  CHECK(freed() == 50 * 200);
}

TEST_CASE_FIXTURE(store_applier, "Dropped data are freed before new data need their memory") {
  apply(many_keys());
  SUBCASE("memory is short") {
    spare_bytes = drop_pace::spare_bytes;
    apply({"FLUSHALL"});
  }
  SUBCASE("a write makes it short") {
    spare_bytes = drop_pace::spare_bytes + 1;
    apply({"FLUSHALL"});
    REQUIRE(has_yielded);
    apply(string_of("k", allocation_meter::portion_bytes));
  }
  SUBCASE("writers are faster than the slices") {
    apply({"FLUSHALL"});
    for (const auto* key : {"a", "b", "c", "d"}) {
      REQUIRE(has_yielded);
      apply(string_of(key, drop_pace::spare_bytes / 4));
    }
  }
  CHECK(finish() == 0);
}

TEST_CASE_FIXTURE(store_applier, "Dropped data stay whole in a view and in a reply") {
  const std::string value(std::size_t{8} << 20, 'x');
  apply(many_keys());
  apply(long_list());
  apply({"SET", "viewed", value});
  const auto hash = store->state_hash();
  const auto view = store->save();
  apply({"SET", "sent", value});
  const auto reply = store->state().all.at(0).find("sent")->shared_value();
  apply({"FLUSHALL"});
  finish();
  kv::store loaded;
  loaded.load(*view);
  CHECK(loaded.state_hash() == hash);
  CHECK((reply.view() == value));
}

TEST_CASE("Dropped data of a fork give their budget back at once, so that all replicas reach one verdict") {
  drop_queue queue;
  const drop_queue::scope slice{queue};
  kv::fork_budget budget{std::uint64_t{1} << 20};
  kv::trie keys;
  for (int round = 0; round < 3; ++round) {
    for (int key = 0; key < 10'000; ++key)
      keys.put(std::to_string(key), "v");
    keys.clear();
  }
  CHECK_FALSE(budget.is_spent());
  CHECK(queue.empty());
}

TEST_CASE("Dropped data are no headroom until they are freed") {
  constexpr std::int64_t mib = std::int64_t{1} << 20;
  const resp::system_memory full{.allowed = 1000 * mib, .left = 100 * mib};
  resp::memory_guard guard;
  guard.note(full, 800 * mib);
  guard.note(full, 0, /*is_freeing=*/true);
  CHECK(guard.headroom() == 0);
  guard.note(full, 0);
  CHECK(guard.headroom() > 0);
}

} // namespace troupe::dropped_data_tests
