// A node that its cluster refuses says why, and leaves its process alone.
#include "actors/members/remedies.hpp"
#include "tests/library/replicated/guests.hpp"
#include "tests/library/replicated/log_lines.hpp"
#include "tests/support/certificates.hpp"
#include "tests/support/http_get.hpp"
#include "troupe/http.hpp"

#include <atomic>

namespace troupe::library::refused_test {

namespace {

using doctest::Contains;

/// Two hosts. The tests have the first one refused.
struct pair_of_hosts : nodes_of<> {
  pair_of_hosts() : nodes_of{2}, configs{config(0), config(1)} {
    for (auto& each : configs) {
      each.options.times.election_timeout_min = 500ms;
      each.options.times.election_timeout_max = 1s;
    }
    configs[0].http = serve_http(http);
    configs[0].on_end = [this](const node_end& end) {
      last_end = end;
      ++ends;
    };
  }

  guest& open(std::size_t i) { return hosts.at(i).emplace(kind, system, configs.at(i)); }

  void await_service() {
    REQUIRE(eventually([&] { return (hosts[0] && !hosts[0]->submit()) || (hosts[1] && !hosts[1]->submit()); }));
  }

  void wipe_first() {
    hosts[0].reset();
    std::filesystem::remove_all(configs[0].data_directory);
  }

  /// Lets host `i` found a cluster alone, and gives the other one a ticket.
  void found_alone_and_invite(std::size_t i) {
    const auto both = configs.at(i).peers;
    auto& joiner = configs.at(1 - i);
    configs.at(i).peers.erase(joiner.id);
    open(i);
    await_service();
    configs.at(i).peers = both;
    open(i);
    const member_change add{member_change::kind::add, joiner.id, addresses[1 - i], true};
    REQUIRE(eventually([&] {
      joiner.ticket = hosts.at(i)->visit([&](auto& one) { return one.change_members(add); }).ticket;
      return !joiner.ticket.empty();
    }));
  }

  void check_explained(const std::string& cause) {
    REQUIRE(eventually([&] { return hosts[0]->state().waits_for.contains(cause); }));
    const auto status = testing::http_get(http, "/status");
    CAPTURE(status);
    CHECK(status.contains(R"("code":"refused")"));
    CHECK(status.contains(cause));
    CHECK_FALSE(status.contains("network"));
    CHECK_FALSE(status.contains("troupe member"));
    CHECK(testing::http_get(http, "/readyz").contains("not ready: the cluster refuses this node"));
  }

  void check_ended(const std::string& cause) {
    REQUIRE(eventually([&] { return ends > 0; }));
    auto& refused = *hosts[0];
    REQUIRE(refused.state().role == "stopped");
    CHECK(last_end.why == node_end::reason::bad_data);
    CHECK_FALSE(last_end.is_removed);
    CHECK(refused.state().waits_for == last_end.words);
    check_explained(cause);
    CHECK(refused.submit() == refusal::stopped);
    refused.visit([](auto& one) {
      CHECK(one.wait_for_leader(24h) == nobody);
      CHECK(one.transfer().what == change_result::kind::not_done);
      CHECK(one.change_members({member_change::kind::remove, peer_id{2}}).what != change_result::kind::done);
    });
    if (auto* one = refused.unsharded()) {
      CHECK(one->read("").get().refused.has_value());
      CHECK_THROWS_WITH(one->snapshot(), Contains("stopped"));
      CHECK_THROWS_WITH(one->backup(disk / "backup"), Contains("stopped"));
    }
    CHECK(eventually([&] {
      const auto followers = hosts[1]->state().followers;
      return std::ranges::none_of(followers, &follower_state::connected);
    }));
    hosts[0].reset();
    CHECK(ends == 1);
  }

  guest_kind kind = guest_kind::node;
  std::string http = free_addresses(1).front();
  std::array<node_config, 2> configs;
  node_end last_end;
  std::atomic<int> ends = 0;
  std::array<std::optional<guest>, 2> hosts;
};

void for_each_kind(const std::function<void(pair_of_hosts&)>& test) {
  for (const auto kind : guest_kinds) {
    CAPTURE(std::to_underlying(kind));
    pair_of_hosts two;
    two.kind = kind;
    test(two);
  }
}

} // namespace

TEST_CASE("A node on a wiped disk stops, calls on_end once, and says why") {
  for_each_kind([](pair_of_hosts& two) {
    two.open(0);
    two.open(1);
    two.await_service();
    two.wipe_first();
    two.open(0);
    two.check_ended("wiped or replaced");
  });
}

TEST_CASE("A node on an older copy stops, calls on_end once, and says why") {
  for_each_kind([](pair_of_hosts& two) {
    const auto& directory = two.configs[0].data_directory;
    two.open(0);
    two.open(1);
    two.await_service();
    two.hosts[0].reset();
    std::filesystem::copy(directory, two.disk / "copy", std::filesystem::copy_options::recursive);
    two.open(0);
    REQUIRE(eventually([&] { return two.hosts[0]->state().leader != nobody; }));
    two.wipe_first();
    std::filesystem::rename(two.disk / "copy", directory);
    two.open(0);
    two.check_ended("another copy");
  });
}

TEST_CASE("A refused node acknowledges nothing, although it has led a cluster of its own") {
  for_each_kind([](pair_of_hosts& two) {
    two.found_alone_and_invite(0);
    two.open(1);
    REQUIRE(eventually([&] { return two.hosts[1]->state().leader != nobody; }));
    two.hosts[1].reset();
    two.wipe_first();
    two.configs[0].peers.erase(peer_id{2});
    two.open(0);
    two.await_service();
    two.open(1);
    two.check_ended("wiped or replaced");
  });
}

TEST_CASE_FIXTURE(pair_of_hosts, "A joining node learns that its level is too low, as long as it is refused") {
  found_alone_and_invite(1);
  REQUIRE(eventually([&] { return hosts[1]->state().level == highest_feature_level; }));
  const log_lines log;
  configs[0].max_feature_level = 2;
  open(0);
  check_explained("supports only feature level 2");
  CHECK(eventually([&] { return log.count("event=not_joined why=\"node 2 at " + addresses[1] + " refuses") > 0; }));
  hosts[1].reset();
  CHECK(eventually([&] { return hosts[0]->state().waits_for.contains("can be reached from here"); }));
  open(1);
  check_explained("supports only feature level 2");
  hosts = {};
  CHECK(ends == 0);
}

TEST_CASE_FIXTURE(pair_of_hosts, "A node learns that its certificate is refused, and serves with a new one") {
  const testing::test_authority ca;
  const auto revoked = ca.node(1);
  const auto certify = [&](std::size_t i, const cert::key_pair& own) {
    configs.at(i).tls = tls_mode::require;
    configs.at(i).certificates = ca.write(disk / ("tls" + std::to_string(i)), own, i == 1 ? revoked : ca.client());
  };
  const auto renew = [&] {
    certify(0, ca.node(1));
    hosts[0]->visit([](auto& one) { one.reload_certificates(); });
    CHECK(eventually([&] { return hosts[0]->state().leader != nobody; }));
    CHECK(hosts[0]->state().waits_for.empty());
  };
  certify(0, revoked);
  certify(1, ca.node(2));
  open(0);
  open(1);
  REQUIRE(eventually([&] { return hosts[0]->state().waits_for.contains("refuses this node: TLS"); }));
  renew();
  certify(0, revoked);
  open(0);
  check_explained("certificate revoked");
  renew();
  CHECK(ends == 0);
}

TEST_CASE_FIXTURE(pair_of_hosts, "The log and the status advise reload_certificates for a certificate that expires") {
  const testing::test_authority ca;
  const log_lines log;
  configs[0].tls = tls_mode::require;
  configs[0].certificates = ca.write(disk / "tls", ca.node(1, testing::valid_for(testing::day_seconds)), ca.client());
  open(0);
  REQUIRE(eventually([&] { return log.count("event=certificate_expires") > 0; }));
  CHECK(log.count("replace it and call reload_certificates") == 1);
  CHECK(testing::http_get(http, "/status").contains("replace it and call reload_certificates"));
  hosts = {};
}

TEST_CASE("A cluster refuses a node only if most of the other voters do") {
  const auto member = [](std::uint64_t id, member_role role) { return member_info{peer_id{id}, role, "a:1", {}}; };
  const std::vector members{member(1, member_role::voter), member(2, member_role::voter), member(3, member_role::voter),
                            member(4, member_role::learner)};
  CHECK(why_refused(peer_id{1}, members, {{peer_id{2}, "no"}, {peer_id{4}, "no"}}).empty());
  CHECK(why_refused(peer_id{4}, members, {{peer_id{2}, "no"}}).empty());
  for (const std::uint64_t self : {1, 4})
    CHECK(why_refused(peer_id{self}, members, {{peer_id{2}, "old"}, {peer_id{3}, "no"}})
          == "node 2 at a:1 refuses this node: old");
  CHECK(why_refused(peer_id{1}, {members.front()}, {}).empty());
}

} // namespace troupe::library::refused_test
