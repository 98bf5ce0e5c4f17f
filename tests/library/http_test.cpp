// troupe::http within a process. tests/examples/upgrade_test.py has the rest.
#include "actors/client/resp_client.hpp"
#include "tests/library/jobs.hpp"
#include "tests/library/nodes.hpp"
#include "troupe/http.hpp"

namespace troupe::library {

TEST_CASE("An embedded node's HTTP port asks for its password, and closes with the node") {
  nodes_of<replicated<jobs_1>> one{1};
  auto address = free_addresses(1).front();
  one.adjust = [&](node_config& config) { config.http = serve_http(address, {.password = "pw"}); };
  const auto code_of = [&](const std::string& path, const std::string& login) {
    auto line = resp_client::connect(parse_endpoint(address).value(), patience);
    const auto header = login.empty() ? "" : "Authorization: Basic " + login + "\r\n";
    line.send_plain("GET " + path + " HTTP/1.1\r\n" + header + "\r\n", instant::clock::now() + patience);
    return line.is_open() ? line.receive_bytes(patience).substr(9, 3) : "closed";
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

} // namespace troupe::library
