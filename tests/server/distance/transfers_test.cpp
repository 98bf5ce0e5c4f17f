// The round trips of a sharded backup, and of a shard's move.
#include "actors/shards/map/controller.hpp"
#include "app/cli/backup/shard_copies.hpp"
#include "app/commands/rdb/rdb_writer.hpp"
#include "app/protocol/slots.hpp"
#include "tests/server/distance/distant_cluster.hpp"

#include <doctest/doctest.h>

namespace troupe::distance {

namespace {

constexpr int keys_per_mebibyte = 64;
constexpr auto end_bytes = commands::rdb_writer::end_bytes;

void fill(distant_cluster& cluster, client_id client, int mebibytes, const std::string& prefix) {
  for (int key = 0; key < mebibytes * keys_per_mebibyte;) {
    pipeline sets;
    while (sets.size() < keys_per_mebibyte)
      sets.push_back({"SET", prefix + std::to_string(key++), std::string(16384, 'x')});
    cluster.call(client, sets);
  }
}

} // namespace

TEST_CASE("A backup and SYNC copy many shards in each round trip") {
  distant_cluster cluster{{.is_sharded = true}};
  const auto client = cluster.connect(cluster.leader());
  fill(cluster, client, 4, "key:");
  fill(cluster, client, 2, "{large}");
  backup::shard_copies shards;
  std::string joined;
  std::int64_t keys = 0;
  const auto copy = [&] {
    while (!shards.is_done()) {
      const auto round = shards.next_round();
      const auto replies = cluster.call(client, round.commands);
      for (std::size_t i = 0; i < round.shards.size(); ++i)
        REQUIRE(shards.receive(round.shards[i], replies[i]) <= backup::store_copy::step::whole);
      while (const auto whole = shards.take_whole()) {
        keys += whole->copy.keys();
        joined.append(whole->bytes, 0, whole->bytes.size() - end_bytes);
      }
    }
  };
  CHECK(cluster.round_trips(copy) < 80);
  CHECK(keys == 6 * keys_per_mebibyte);

  std::string file;
  CHECK(cluster.round_trips([&] { file = cluster.fetch_rdb(client); }) < 150);
  backup::rdb_checksum checksum;
  checksum.add(file);
  CHECK(checksum.matches());
  CHECK(file.substr(0, file.size() - end_bytes).ends_with(joined));
}

TEST_CASE("A shard moves a mebibyte in three round trips") {
  distant_cluster cluster{{.is_sharded = true}};
  auto& world = cluster.world();
  const auto tag = cluster.key_led_by(cluster.leader());
  const auto client = cluster.connect(cluster.leader());
  fill(cluster, client, 8, tag);
  const auto& map = world.shards().map();
  const shard_id shard = shard_of(slot_of(tag));
  const auto target = map.owners.at(shard_of(slot_of(cluster.key_led_by(cluster.follower()))));
  const sharding::ask_controller move{.change = shard_change{shard_change::kind::move, {target}, {}, shard}};
  world.runtime().post<shard_result>(world.node(cluster.leader()).shards()->handle(), move);
  const auto arrive = [&] { cluster.run_until([&] { return map.owners.at(shard) == target; }); };
  CHECK(cluster.round_trips(arrive) < 3 * 8 + 25); // The other steps of a move take the rest.
  CHECK(cluster.ask(client, {"DBSIZE"}).number == 8 * keys_per_mebibyte);
}

} // namespace troupe::distance
