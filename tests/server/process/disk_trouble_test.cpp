// A node names the true cause of a disk's trouble, and a remedy that its cluster can take.
#include "app/cli/real_time.hpp"
#include "tests/server/process/program.hpp"
#include "tests/server/process/real_cluster.hpp"
#include "tests/server/process/small_disks.hpp"
#include "tests/support/free_ports.hpp"
#include "tests/support/http_get.hpp"

#include <thread>

namespace troupe {

namespace {

bool has_logged(real_cluster& nodes, peer_id id, const std::string& text) {
  return contents(nodes.cluster.at(id).log).find(text) != std::string::npos;
}

void await_disk_full(real_cluster& nodes, peer_id id, bool is_full) {
  const auto is_reported = [&] {
    const bool in_info = nodes.info(id).find("raft_disk_full:1") != std::string::npos;
    const auto problem = "the disk of node " + std::to_string(id.value()) + " is full";
    return in_info == is_full && (nodes.status(peer_id{1}, "json").out.find(problem) != std::string::npos) == is_full;
  };
  REQUIRE_MESSAGE(comes_true(is_reported, fault_patience), nodes.log_tails());
}

/// Leaves `bytes` free on a node's disk.
void fill_up_to(real_cluster& nodes, small_disks& disks, peer_id id, std::uint64_t bytes) {
  disks.fill(id);
  const auto balloon = nodes.cluster.at(id).data_directory + "/balloon";
  std::filesystem::resize_file(balloon, std::filesystem::file_size(balloon) - bytes);
}

} // namespace

TEST_CASE("disk trouble: no room for an arriving snapshot is a full disk, until the snapshot fits") {
  TROUPE_NEEDS_SMALL_DISKS();
  real_cluster three{3, quick_elections({"--segment-size", "256KiB", "--snapshot-log-size", "256KiB"})};
  small_disks disks{three, 64};
  three.start_all();
  three.await_level();
  const peer_id late{3};
  three.cluster.kill_hard(late);
  for (int key = 0; key < 120; ++key)
    three.set(peer_id{1}, std::to_string(key % 30), std::string(100'000, 'v'));
  REQUIRE(comes_true([&] {
    three.set(peer_id{1}, "0", std::string(100'000, 'v')); // One slow snapshot may have spanned most of those writes.
    return three.await_status(three.await_leader()).log_start > log_index{40};
  }));
  fill_up_to(three, disks, late, 1 << 20);
  three.start(late);
  await_disk_full(three, late, true);
  CHECK(comes_true([&] { return has_logged(three, late, "event=snapshot_not_received"); })); // Logging is asynchronous.
  disks.empty(late);
  await_disk_full(three, late, false);
  CHECK(comes_true([&] { return has_logged(three, late, "event=snapshot_installed"); }));
}

TEST_CASE("disk trouble: no room for the own snapshot is a full disk, while writes go on") {
  TROUPE_NEEDS_SMALL_DISKS();
  real_cluster one{1, {"--segment-size", "256KiB", "--snapshot-log-size", "64KiB"}};
  small_disks disks{one, 32};
  one.start_all();
  const auto id = one.await_level();
  fill_up_to(one, disks, id, 1 << 20);
  for (int key = 0; key < 8; ++key)
    REQUIRE(one.call(id, {"SETRANGE", std::to_string(key), "500000", "v"}).what == resp_reply::kind::integer);
  one.set(id, "key", std::string(100'000, 'v'));
  await_disk_full(one, id, true);
  CHECK(one.call(id, {"SET", "key", "small"}).is_ok());
  disks.empty(id);
  await_disk_full(one, id, false);
}

TEST_CASE("disk trouble: a start that finds no room waits for it, and reports that over HTTP") {
  TROUPE_NEEDS_SMALL_DISKS();
  const auto web = "127.0.0.1:" + std::to_string(testing::free_port());
  real_cluster one{1, {"--segment-size", "256KiB", "--http", web}};
  small_disks disks{one, 8};
  one.start_all();
  const auto id = one.await_level();
  one.set(id, "key", "value");
  one.kill_all();
  for (const auto* name : {"/identity.room", "/log/reserve"})
    std::filesystem::remove(one.cluster.at(id).data_directory + name);
  disks.fill(id);
  const std::jthread frees_room{[&] {
    CHECK(comes_true([&] { return has_logged(one, id, "event=waiting_for_disk_space"); }));
    CHECK(comes_true([&] { return testing::http_get(web, "/metrics").ends_with("troupe_disk_full 1\n"); }));
    CHECK(testing::http_get(web, "/readyz").find("disk full") != std::string::npos);
    CHECK(testing::http_get(web, "/livez").ends_with("alive, and starting\n"));
    disks.empty(id);
  }};
  one.start(id);
  CHECK(one.get(id, "key") == "value");
}

TEST_CASE("disk trouble: only a node whose cluster has a quorum without it is advised to be replaced") {
  for (const std::uint64_t members : {1, 2, 3}) {
    real_cluster nodes{members};
    nodes.start_all();
    const auto id = nodes.await_level();
    nodes.kill_all();
    std::filesystem::remove(nodes.cluster.at(id).data_directory + "/log/hint");
    const auto refused = nodes.cluster.start(id, fault_patience);
    REQUIRE(refused);
    CHECK(has_logged(nodes, id, "troupe member replace") == (members == 3));
    CHECK(has_logged(nodes, id, "make a new cluster with troupe recover") == (members < 3));
    CHECK_FALSE(has_logged(nodes, id, "if the cluster has grown"));

    std::filesystem::remove(nodes.cluster.at(id).data_directory + "/identity");
    REQUIRE(nodes.cluster.start(id, fault_patience));
    CHECK(has_logged(nodes, id, "if the cluster has grown") == (members < 3));
  }
}

TEST_CASE("disk trouble: with two of three nodes unable to start, each step's advice leads to recover") {
  real_cluster three{3, {"--client-deadline", "1s"}};
  three.start_all();
  static_cast<void>(three.await_level());
  three.kill_all();
  const std::map<peer_id, std::string> lost{{peer_id{1}, "/identity"}, {peer_id{2}, "/log/0000000000000001.log"}};
  for (const auto& [id, file] : lost) {
    const auto& directory = three.cluster.at(id).data_directory;
    REQUIRE(std::filesystem::remove(directory + file));
    CHECK(has(run_to_end({"log", "verify", directory}).out, "remedy   copy the directory, and start the node"));
    REQUIRE(three.cluster.start(id, fault_patience));
    CHECK_MESSAGE(has_logged(three, id, "see troupe recover --help"), three.log_tails());
  }
  CHECK_FALSE(has_logged(three, peer_id{1}, "Use an empty directory"));
  CHECK(has_logged(three, peer_id{2}, "has no segment"));

  three.start(peer_id{3});
  const auto refused = run_to_end(
      {"member", "replace", "1", "--at", to_string(three.cluster.at(peer_id{3}).client), "--timeout", "60s"});
  CHECK_MESSAGE(has(refused.err, "see troupe recover"), refused.err);
}

} // namespace troupe
