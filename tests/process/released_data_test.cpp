// What a released version stored opens whole. The directories lie in tests/released, packed.
#include "tests/process/real_cluster.hpp"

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

} // namespace

TEST_CASE("Three data directories of release 0.1 open whole, and go on being written") {
  real_cluster nodes;
  for (const auto& each : nodes.cluster.members()) {
    std::filesystem::create_directories(each.data_directory);
    const auto unpack = "tar -xzf '" TROUPE_RELEASED "/022c53a/data.tar.gz' --strip-components=1 -C '"
        + each.data_directory + "' " + std::to_string(each.id.value()) + "/";
    REQUIRE(std::system(unpack.c_str()) == 0);
  }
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
