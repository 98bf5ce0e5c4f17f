// troupe::http within a process. tests/release/examples/upgrade_test.py has the rest.
#include "tests/library/embedding/durable_hosts.hpp"
#include "tests/library/replicated/jobs.hpp"
#include "tests/library/replicated/nodes.hpp"
#include "tests/support/certificates.hpp"
#include "tests/support/http_get.hpp"
#include "tests/support/network.hpp"
#include "troupe/http.hpp"
#include "troupe/shards.hpp"

#include <cstdio>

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

TEST_CASE("An embedded node is ready however many entries wait, but not if one waits long or a snapshot loads") {
  durable::hosts<1> one;
  const auto address = free_addresses(1).front();
  one.configs[0].http = serve_http(address);
  one.configs[0].options.times.election_timeout_min = 300ms;
  const auto replies = [&](const std::string& words) {
    return http_get(address, "/readyz").find("\r\n\r\n" + words) != std::string::npos;
  };
  one.open(0);
  auto& peer = *one.owners[0];
  REQUIRE(peer.wait_for_leader(patience) == peer_id{1});
  const auto with_backlog = [&](std::size_t count, const std::function<bool()>& look) {
    const auto end = peer.state().last + count;
    caf::anon_send(peer.starter(), start_all{std::vector(count, shared_bytes{"x"})});
    REQUIRE(eventually([&] { return peer.state().commit >= end; }));
    const bool seen = look();
    for (std::size_t i = 0; i < count; ++i)
      one.next(0);
    REQUIRE(eventually([&] { return peer.state().applied >= end; }));
    return seen;
  };
  CHECK(eventually([&] { return with_backlog(4000, [&] { return replies("ready"); }); }));
  CHECK(with_backlog(1, [&] { return eventually([&] { return replies("not ready: this node has 1 committed"); }); }));

  const auto index = peer.state().applied;
  peer.snapshot(index, "state");
  REQUIRE(eventually([&] { return peer.state().snapshot == index; }));
  CHECK(replies("ready"));
  one.owners[0].reset();
  one.open(0);
  REQUIRE(one.owners[0]->wait_for_leader(patience) == peer_id{1});
  CHECK(replies("not ready: this node is loading a snapshot"));
  CHECK(one.next(0).starts_with("snapshot"));
  CHECK(eventually([&] { return replies("ready"); }));
}

TEST_CASE("An embedded node that requires TLS serves other hosts only its probes in plain text") {
  if (const auto why = testing::no_network_because())
    return static_cast<void>(std::printf("skipped: this test needs network namespaces: %s\n", why->c_str()));
  const testing::host_network network{2};
  const testing::inside at_node{network.at(1)};
  const testing::test_authority ca;
  const auto trusting = ca.trusted_by({});
  const std::string login = "Authorization: Basic OnB3\r\n"; // :pw
  const auto from_afar = [&](const std::string& path, const std::string& headers, const tls::shared_credentials& own) {
    const testing::inside at_client{network.at(2)};
    const auto response = http_get(testing::host_network::address_of(1) + ":8080", path, headers, own);
    return response.empty() ? "closed" : response.substr(9, 3);
  };
  nodes_of<replicated<jobs_1>> one{1};
  const auto start = [&](tls_mode of_links, const http_access& access, bool is_insecure = false) {
    one.adjust = [&](node_config& config) {
      config.tls = of_links;
      config.insecure = is_insecure;
      config.certificates = ca.write(one.disk / "tls", ca.node(1));
      config.http = serve_http("0.0.0.0:8080", access);
    };
    one.start(0);
    REQUIRE(eventually([&] { return from_afar("/readyz", "", nullptr) == "200"; }));
  };

  start(tls_mode::require, {.password = "pw"});
  for (const auto* probe : {"/livez", "/readyz", "/startupz"}) {
    CHECK(from_afar(probe, "", nullptr) == "200");
    CHECK(from_afar(probe, "", trusting) == "200");
  }
  for (const auto* path : {"/", "/status", "/metrics"}) {
    CAPTURE(path);
    CHECK(from_afar(path, login, nullptr) == "403");
    CHECK(from_afar(path, login + "Host: localhost\r\n", nullptr) == "403");
    CHECK(from_afar(path, "", nullptr) == "403"); // After a 401, a browser would send the password.
    CHECK(from_afar(path, "", trusting) == "401");
    CHECK(from_afar(path, login, trusting) == "200");
    CHECK(http_get("127.0.0.1:8080", path, login).substr(9, 3) == "200");
    CHECK(http_get("127.0.0.1:8080", path, login + "Host: proxy.example\r\n").substr(9, 3) == "200");
  }

  start(tls_mode::require, {}); // Protected mode holds with TLS, too.
  CHECK(from_afar("/status", "", trusting) == "403");

  start(tls_mode::require, {}, true);
  CHECK(from_afar("/status", "", nullptr) == "403");
  CHECK(from_afar("/status", "", trusting) == "200");

  // Both ways of moving clients to TLS one by one.
  for (const auto& [of_links, of_http] :
       {std::pair{tls_mode::require, tls_mode::allow}, {tls_mode::allow, tls_mode::off}}) {
    start(of_links, {.password = "pw", .tls = of_http});
    CHECK(from_afar("/status", login, nullptr) == "200");
    CHECK(from_afar("/status", login, trusting) == "200");
  }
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
