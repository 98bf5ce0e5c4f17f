// Which remote clients a host with TLS admits, and which hosts a client with TLS accepts.
#include "tests/library/replicated/two_systems.hpp"

#include "tests/support/certificates.hpp"

namespace troupe::library::connect_test {

namespace {

struct secure_systems : two_systems {
  void start_with(tls_mode mode, bool is_insecure = false) {
    start([&](node_config& config) {
      config.tls = mode;
      config.insecure = is_insecure;
      config.certificates = ca.write(disk / "node", own);
      config.clients.certificates = {"other", "app"};
    });
  }
  [[nodiscard]] connect_options showing(const cert::key_pair& pair) const {
    return {.timeout = 1h, .certificates = ca.write(disk / "client", pair)};
  }

  testing::test_authority ca;
  cert::key_pair own = ca.node(1);
};

} // namespace

TEST_CASE_FIXTURE(secure_systems, "A host that requires TLS admits only the named client certificates") {
  start_with(tls_mode::require, true);
  CHECK(put(addresses, showing(ca.client())) == "");
  const auto plain = put(addresses);
  CHECK(plain.starts_with("not run"));
  CHECK(plain.contains("requires TLS"));
  CHECK_FALSE(put(addresses, {.cluster = "guess"}).contains("is in the cluster"));
  for (const std::string uri : {"troupe://troupe/client/ops", "troupe://trial/client/app", "troupe://troupe/node/1"})
    CHECK(put(addresses, showing(ca.named(uri))).contains("names " + uri + ", not a client in"));
  CHECK(put(addresses, showing(testing::test_authority{}.client())).contains("unknown CA"));
  CHECK(put(addresses, showing(ca.named("troupe://troupe/client/app", testing::valid_for(-1)))).contains("expired"));
  CHECK(caf::make_function_view(replica->actor())(caf::get_atom_v) == std::string{"x"});
  CHECK(counts().refused >= 7);
}

TEST_CASE_FIXTURE(secure_systems, "A host that allows TLS takes plain clients too, and a client never gives TLS up") {
  start_with(tls_mode::allow);
  CHECK(put(addresses) == "");
  CHECK(put(addresses, showing(ca.client())) == "");
  CHECK(put(addresses, showing(ca.named("troupe://troupe/client/ops"))).contains("not a client in"));
  start();
  CHECK(put(addresses, showing(ca.client())).contains("it does not speak TLS"));
  CHECK(counts().last_refusal.contains("config.tls is off"));
}

TEST_CASE_FIXTURE(secure_systems, "A host with TLS needs named clients, and loopback unless it requires TLS") {
  const auto serve = [this](tls_mode mode, client_access access) {
    start([&](node_config& config) {
      config.tls = mode;
      config.certificates = ca.write(disk / "node", own);
      config.clients = access;
    });
  };
  CHECK_THROWS_WITH(serve(tls_mode::require, {"127.0.0.1:0"}), doctest::Contains("no client could connect"));
  CHECK_THROWS_WITH(serve(tls_mode::require, {"127.0.0.1:0", {"certs/app.crt"}}),
                    doctest::Contains("certificate's NAME"));
  CHECK_THROWS_AS(serve(tls_mode::allow, {"0.0.0.0:0", {"app"}}), listen_error);
  serve(tls_mode::require, {"0.0.0.0:0", {"app"}});
  CHECK(put({"127.0.0.9" + addresses[0].substr(addresses[0].find(':'))}, showing(ca.client())) == "");
}

TEST_CASE_FIXTURE(secure_systems, "A revoked client loses its open connection, and returns with renewed files") {
  start_with(tls_mode::require);
  const auto first = ca.client();
  const auto options = showing(first);
  const auto handle = connect<shelf_actor>(client, addresses, options);
  REQUIRE(put(handle) == "");
  ca.write(disk / "node", own, first);
  replica->reload_certificates();
  REQUIRE(eventually([&] { return counts().connected == 0; }));
  CHECK(put(handle).contains("certificate revoked"));

  std::ofstream{options.certificates.key} << "half written";
  CHECK_THROWS_AS(reload_certificates(handle), tls_error);
  static_cast<void>(showing(ca.client()));
  reload_certificates(handle);
  CHECK(put(handle) == "");
  CHECK(ask<std::string>(handle, caf::get_atom_v) == "xx");
}

TEST_CASE_FIXTURE(secure_systems, "A client accepts only a node of its cluster, until that is revoked") {
  start_with(tls_mode::require);
  const auto pair = ca.client();
  auto options = showing(pair);
  const auto handle = connect<shelf_actor>(client, addresses, options);
  REQUIRE(put(handle) == "");
  ca.write(disk / "client", pair, own);
  reload_certificates(handle);
  REQUIRE(eventually([&] { return counts().connected == 0; }));
  CHECK(put(handle).contains("the certificate is revoked"));

  options = showing(pair);
  options.cluster = "trial";
  CHECK(put(addresses, options).contains("names troupe://troupe/node/1, not troupe://trial/node/ID"));
  const testing::test_authority other;
  CHECK(
      put(addresses, {.certificates = other.write(disk / "other", other.client())}).contains("of a CA that is not in"));
}

} // namespace troupe::library::connect_test
