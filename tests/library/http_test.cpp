// troupe::http within a process. tests/examples/upgrade_test.py has the rest.
#include "tests/library/jobs.hpp"
#include "tests/library/nodes.hpp"
#include "tests/support/http_get.hpp"
#include "troupe/http.hpp"
#include "troupe/shards.hpp"

namespace troupe::library {

using testing::http_get;

TEST_CASE("An embedded node's HTTP port asks for its password, and closes with the node") {
  nodes_of<replicated<jobs_1>> one{1};
  auto address = free_addresses(1).front();
  one.adjust = [&](node_config& config) { config.http = serve_http(address, {.password = "pw"}); };
  const auto code_of = [&](const std::string& path, const std::string& login) {
    const auto response = http_get(address, path, login.empty() ? "" : "Authorization: Basic " + login + "\r\n");
    return response.empty() ? "closed" : response.substr(9, 3);
  };
  one.start(0);
  CHECK(eventually([&] { return code_of("/readyz", "") == "200"; }));
  CHECK(code_of("/metrics", "") == "401");
  CHECK(code_of("/metrics", "Om5v") == "401");     // :no
  CHECK(code_of("/metrics", "dTpwdw==") == "401"); // u:pw
  CHECK(code_of("/metrics", "OnB3") == "200");     // :pw
  CHECK_THROWS_AS((replicated<jobs_1>{one.system, one.config(0)}), listen_error);
  one[0].stop();
  CHECK(code_of("/livez", "") == "closed");
  address = "nowhere";
  CHECK_THROWS_AS(one.start(0), std::invalid_argument);
}

TEST_CASE("A sharded node that is embedded reports its shards over HTTP") {
  struct job_factory final : shard_factory {
    std::shared_ptr<state_machine> make(shard_id) override { return std::make_shared<replicated_machine<jobs_1>>(); }
  };
  const nodes_of<> one{1};
  const auto address = free_addresses(1).front();
  auto config = one.config(0);
  config.http = serve_http(address);
  const sharded_node node{config, {.shards = 3, .replicas = 1}, std::make_shared<job_factory>()};
  CHECK(eventually([&] { return http_get(address, "/metrics").find("troupe_shards_held 3\n") != std::string::npos; }));
  CHECK(eventually([&] { return http_get(address, "/readyz").ends_with("ready\n"); }));
}

} // namespace troupe::library
