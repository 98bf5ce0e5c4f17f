#include "tests/server/sharded_server/sharded_nodes.hpp"

#include <fstream>

namespace troupe::sharded_tests {

namespace {

/// Returns a key that group 1 owns, with up to five founders.
std::string key_of_first_group() {
  for (int i = 0;; ++i)
    if (auto key = "probe:" + std::to_string(i); shard_of(slot_of(key)) == 0)
      return key;
}

/// Returns the file of `directory` that holds `value`; empty if none does.
std::string file_with(const std::string& directory, const std::string& value) {
  for (const auto& each : std::filesystem::directory_iterator{directory})
    if (each.is_regular_file() && has(contents(each.path()), value))
      return each.path();
  return {};
}

} // namespace

TEST_CASE("shards: a damaged log of a data group is logged, named by status, guarded and repaired") {
  sharded_nodes all{5};
  const auto key = key_of_first_group();
  const auto replica = all.node(1).data_directory + "/groups/1";
  // Later writes show that the first was synced, so its damage cannot pass for a torn write.
  for (const std::string value : {"<first>", "<second>", "<third>"}) {
    REQUIRE(all.ask(1, {"APPEND", key, value}).number > 0);
    REQUIRE(comes_true([&] { return !file_with(replica, value).empty(); }));
  }
  // Group 1 has the nodes 1 to 3. Without a leader, nobody repairs it.
  for (const std::uint64_t id : {1, 2, 3})
    all.node(id).process.reset();
  const auto segment = file_with(replica, "<first>");
  const auto offset = static_cast<std::streamoff>(contents(segment).find("<first>"));
  REQUIRE(std::fstream{segment}.seekp(offset).put('=').flush().good());
  require_end(run_to_end({"log", "verify", all.node(1).data_directory}), 5, "groups/1");

  all.start(peer_id{1});
  all.start(peer_id{2});
  CHECK(comes_true([&] { return has(contents(all.node(1).log), "event=log_lost "); }));
  CHECK(has(contents(all.node(1).log), "file=" + segment));
  CHECK(comes_true(
      [&] { return has(all.tool(5, {"status"}).out, "node 1 cannot vote in group 1: its log was damaged"); }));
  // Without the disk of node 3, the group could never elect a leader again.
  REQUIRE(comes_true([&] {
    const auto reply = all.ask(1, {"TROUPE", "MEMBER", "REPLACE", "3"});
    REQUIRE(reply.is_error());
    return has(reply.text, "group 1 would lack a majority without node 3, since node 1 has a damaged log");
  }));

  all.start(peer_id{3});
  all.await_all(5);
  CHECK(comes_true([&] { return has(contents(all.node(1).log), "group=1 event=repaired"); }));
  all.node(2).process.reset();
  CHECK(comes_true([&] { return all.ask(1, {"GET", key}).text == "<first><second><third>"; }));
}

TEST_CASE("shards: a wiped disk and an older copy are refused, and no key is lost") {
  sharded_nodes all;
  const auto directory = all.node(2).data_directory;
  const auto copy = all.scratch / "copy";
  all.node(2).process.reset();
  std::filesystem::copy(directory, copy, std::filesystem::copy_options::recursive);
  all.start(peer_id{2});
  all.await_all(1);
  all.node(3).process.reset();
  all.fill(200); // Only nodes 1 and 2 have these keys.

  all.node(2).process.reset();
  std::filesystem::remove_all(directory);
  require_end(run_to_end(all.cluster.flags(all.node(2))), 5, "wiped or replaced");
  std::filesystem::remove_all(directory);
  std::filesystem::rename(copy, directory);
  require_end(run_to_end(all.cluster.flags(all.node(2))), 5, "another copy of its data directory");

  all.start(peer_id{3});
  REQUIRE(comes_true([&] { return all.ask(3, {"DBSIZE"}).number == 200; }));
  check_filled(all.node(3).client, 200);
}

TEST_CASE("shards: no disk is replaced while its group needs it for a majority") {
  sharded_nodes all{5};
  all.fill(200);
  all.node(2).process.reset();
  REQUIRE(comes_true([&] { return has(all.tool(5, {"status"}).out, "node 2 is unreachable"); }));
  require_end(all.tool(5, {"member", "replace", "3", "--ticket", all.scratch / "ticket"}), 1,
              "group 1 would lack a majority without node 3, since node 2 is not connected");
  check_filled(all.node(5).client, 200);
}

TEST_CASE("shards: with --replicas 5, every key survives the loss of two neighbours") {
  sharded_nodes all{5, {"--replicas", "5"}};
  all.fill(500);
  for (const std::uint64_t id : {2, 3})
    all.node(id).process.reset();
  check_filled(all.node(5).client, 500);
  all.fill(600);
}

} // namespace troupe::sharded_tests
