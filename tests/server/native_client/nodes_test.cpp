// `troupe::client` against real nodes.
#include "tests/server/process/freeze.hpp"
#include "tests/server/process/real_cluster.hpp"
#include "tests/support/certificates.hpp"
#include "troupe/client.hpp"

#include <atomic>
#include <future>

namespace troupe::nodes_test {

namespace {

/// Returns a configuration with all nodes, `first` in front.
client_config config_for(real_cluster& nodes, peer_id first) {
  client_config config{.addresses = {to_string(nodes.cluster.at(first).client)}};
  for (const auto& each : nodes.cluster.members())
    if (each.id != first)
      config.addresses.push_back(to_string(each.client));
  return config;
}

} // namespace

TEST_CASE("client: each INCR counts once while one node after the other is killed") {
  real_cluster three{3, quick_elections()};
  three.start_all();
  // The test's thread and the client's share only these two.
  std::atomic<std::int64_t> count{0};
  std::atomic<bool> is_over{false};
  auto wrong_reply = std::async(std::launch::async, [&, config = config_for(three, three.await_leader())] {
    client counter{config};
    for (const auto until = std::chrono::steady_clock::now() + 4 * fault_patience;
         !is_over && std::chrono::steady_clock::now() < until; ++count)
      if (const auto reply = counter.write({"INCR", "n"}, fault_patience); reply.number != count + 1)
        return "after " + std::to_string(count) + ": " + std::to_string(reply.number) + ' ' + reply.text;
    return std::string{};
  });
  const auto goes_on = [&] { return comes_true([&, goal = count + 20] { return count >= goal; }); };
  for (std::uint64_t round = 0; round < 9 && goes_on(); ++round) {
    const peer_id victim{round % 3 + 1};
    three.cluster.kill_hard(victim);
    CHECK(goes_on());
    three.start(victim);
  }
  is_over = true;
  CHECK(wrong_reply.get() == "");
  CHECK(client{config_for(three, peer_id{1})}.read({"GET", "n"}, fault_patience).text == std::to_string(count));
}

TEST_CASE("client: a write that a frozen node still holds does not run again when that node wakes") {
  real_cluster three{3, quick_elections()};
  three.start_all();
  const auto frozen = three.await_leader();
  auto config = config_for(three, frozen);
  config.try_timeout = fault_patience;
  REQUIRE(client{config}.write({"INCR", "n"}, fault_patience).number == 1);
  config.try_timeout = std::chrono::seconds{2};
  client counter{config};
  REQUIRE(counter.read({"GET", "n"}, fault_patience).text == "1");
  freeze(*three.cluster.at(frozen).process);
  CHECK(counter.write({"INCR", "n"}, fault_patience).number == 2);
  three.cluster.at(frozen).process->send_signal(SIGCONT);
  three.set(frozen, "awake", "yes");
  CHECK(three.get(frozen, "n") == "2");
}

TEST_CASE("client: it uses TLS, logs in as a user, and reports a wrong password or CA at once") {
  const scratch_directory scratch;
  const testing::test_authority ca;
  real_cluster one{1, testing::flags_of(ca.write(scratch / "node", ca.node(1)))};
  one.start_all();
  auto config = config_for(one, peer_id{1});
  config.certificates.ca = ca.write(scratch / "client", ca.client()).ca;
  REQUIRE(client{config}.read({"ACL", "SETUSER", "app", "on", ">secret", "~app:*", "+@all"}, fault_patience).is_ok());
  config.user = "app";
  config.password = "secret";
  config.database = 3;
  client app{config};
  CHECK(app.write({"INCR", "app:n"}, fault_patience).number == 1);
  CHECK(app.write({"INCR", "other"}, fault_patience).is_error("NOPERM"));
  CHECK(app.read({"INFO", "keyspace"}, fault_patience).text.find("db3:keys=1") != std::string::npos);
  CHECK(app.read({"INFO", "memory"}, fault_patience).text.find("mem_client_sessions:2") != std::string::npos);
  config.password = "wrong";
  CHECK(client{config}.write({"INCR", "app:n"}, duration::max()).is_error("WRONGPASS"));
  config.certificates.ca = testing::test_authority{}.write(scratch / "stranger", ca.client()).ca;
  const auto untrusted = client{config}.write({"INCR", "app:n"}, duration::max());
  CHECK_MESSAGE((untrusted.is_error("CLUSTERDOWN") && untrusted.text.ends_with("nothing was done")), untrusted.text);
  CHECK_MESSAGE(untrusted.text.find("not in certificates.ca") != std::string::npos, untrusted.text);
}

TEST_CASE("client: a cluster that is held at feature level 1 serves reads, and refuses writes as not run") {
  real_cluster one{1, {"--max-feature-level", "1"}};
  one.start_all();
  one.set(peer_id{1}, "n", "1");
  client counter{config_for(one, peer_id{1})};
  const auto refused = counter.write({"INCR", "n"}, fault_patience);
  CHECK_MESSAGE((refused.is_error("ERR") && refused.text.find("node 1") != std::string::npos), refused.text);
  CHECK(counter.read({"GET", "n"}, fault_patience).text == "1");
}

} // namespace troupe::nodes_test
