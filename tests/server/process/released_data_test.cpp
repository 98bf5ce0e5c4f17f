// What a released version stored opens whole. The directories lie in tests/release/released, packed.
#include "tests/server/process/growing_cluster.hpp"
#include "troupe/entry.hpp"

#include <fmt/format.h>

#include <fstream>

using namespace troupe;

namespace {

/// What the released program was told to store under `key:N`.
std::string value_of(int n) {
  std::string value;
  for (int i = 0; i <= n % 5; ++i)
    value += "value-" + std::to_string(n) + "-";
  return value;
}

std::string padded(int n) {
  const auto digits = std::to_string(n);
  return std::string(5 - digits.size(), '0') + digits;
}

void unpack_first_release(real_cluster& nodes) {
  for (const auto& each : nodes.cluster.members()) {
    std::filesystem::create_directories(each.data_directory);
    const auto unpack = "tar -xzf '" TROUPE_RELEASED "/022c53a/data.tar.gz' --strip-components=1 -C '"
        + each.data_directory + "' " + std::to_string(each.id.value()) + "/";
    REQUIRE(std::system(unpack.c_str()) == 0);
  }
}

/// Makes the directory one of a node that has never met node 3. Release 0.1 served without all of its members.
void forget_third_node(const std::string& directory) {
  auto text = contents(directory + "/identity");
  text.erase(text.find("peer=3:")); // Only the checksum follows.
  std::ofstream{directory + "/identity"} << text << fmt::format("checksum={:08x}\n", crc32c(text));
}

} // namespace

TEST_CASE("Three data directories of release 0.1 open whole, and go on being written") {
  real_cluster nodes;
  unpack_first_release(nodes);
  nodes.start_all();
  nodes.await_leader();

  for (const auto& each : nodes.cluster.members()) {
    CHECK(nodes.get(each.id, "counter") == "50"); // Answered again and again until there is an answer.
    auto client = resp_client::connect(each.client, std::chrono::seconds{5});
    const auto get = [&](const std::string& key) { return client.call({"GET", key}, std::chrono::seconds{10}).text; };
    int wrong = 0;
    for (int n = 0; n < 3000; ++n)
      wrong += get("key:" + padded(n)) != value_of(n);
    for (int n = 1; n <= 300; ++n)
      wrong += get("tail:" + std::to_string(n)) != "t" + std::to_string(n);
    CHECK(wrong == 0);
    CHECK(client.call({"DBSIZE"}, std::chrono::seconds{10}).number == 3303);
  }

  nodes.set(peer_id{1}, "tail:1", "new");
  nodes.kill_all();
  nodes.start_all();
  CHECK(nodes.get(peer_id{3}, "tail:1") == "new");
  CHECK(nodes.get(peer_id{2}, "key:02999") == value_of(2999));
}

TEST_CASE("member add on the data of 0.1 with one node down") {
  growing_cluster all{growing_cluster::not_started{}, 3};
  unpack_first_release(all);
  all.start(peer_id{1});
  all.start(peer_id{2});
  CHECK(all.get(peer_id{1}, "counter") == "50");
  all.invite(4, 1);
  all.run(4, all.with_ticket(4, {"--join", to_string(all.node(1).client)}));
  REQUIRE(comes_true([&] { return all.roles(1) == "1 voter, 2 voter, 3 voter, 4 voter"; }, fault_patience));

  all.start(peer_id{3});
  all.await_all(3);
  require_end(all.tool(3, {"upgrade", "finish"}), 0, "feature level " + std::to_string(highest_feature_level));
  require_end(all.tool(4, {"member", "remove", "1"}), 0);
  CHECK(all.ask(4, {"GET", "key:02999"}).text == value_of(2999));
}

TEST_CASE("A member of release 0.1 that no node has met must start or leave before members change") {
  growing_cluster all{growing_cluster::not_started{}, 3};
  unpack_first_release(all);
  for (const std::uint64_t id : {1, 2}) {
    forget_third_node(all.node(id).data_directory);
    all.start(peer_id{id});
  }
  CHECK(all.get(peer_id{1}, "counter") == "50");
  require_end(all.tool(1, {"member", "add", "4", to_string(all.node(4).peer)}), 1, "has never met node 3");
  std::filesystem::remove_all(all.node(3).data_directory);
  SUBCASE("it starts") {
    all.start(peer_id{3});
    CHECK(all.get(peer_id{3}, "counter") == "50");
    all.await_all(1);
  }
  SUBCASE("it leaves") {
    require_end(all.tool(1, {"member", "remove", "3"}), 0);
  }
  all.join(4, 1);
  CHECK(all.ask(4, {"GET", "counter"}).text == "50");
}
