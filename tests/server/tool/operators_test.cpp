// Who may administer an embedded node, and `troupe` against each owning class. tests/release/examples/upgrade_test.py
// and docs/develop/production.md use it with the lock service.
#include "tests/library/embedding/durable_hosts.hpp"
#include "tests/library/replicated/nodes.hpp"
#include "tests/support/certificates.hpp"
#include "tests/support/http_get.hpp"
#include "tests/support/network.hpp"
#include "troupe/http.hpp"
#include "troupe/shards.hpp"

#include <sys/wait.h>

#include <atomic>
#include <cstdio>
#include <fstream>

namespace troupe::library::operators_test {

using doctest::Contains;
using testing::http_get;

constexpr const char* secret = "0123456789abcdef";
constexpr const char* as_tool = "Troupe-Admin: 1\r\n";
constexpr const char* as_operator = "Troupe-Admin: 1\r\nAuthorization: Bearer 0123456789abcdef\r\n";
constexpr const char* secret_as_login = "Authorization: Basic OjAxMjM0NTY3ODlhYmNkZWY=\r\n";

resp_client send_post(const std::string& address, const std::string& path, const std::string& headers,
                      const tls::shared_credentials& credentials = {}) {
  auto line = resp_client::connect(parse_endpoint(address).value(), patience, credentials);
  line.send_plain("POST " + path + " HTTP/1.1\r\nConnection: close\r\n" + headers + "\r\n",
                  instant::clock::now() + patience);
  return line;
}

std::string rest_of(resp_client& line) {
  std::string bytes;
  while (line.is_open())
    bytes += line.receive_bytes(patience);
  return bytes;
}

std::string code_in(const std::string& response) {
  return response.empty() ? "closed" : response.substr(9, 3);
}

std::string post(const std::string& address, const std::string& path, const std::string& headers,
                 const tls::shared_credentials& credentials = {}) {
  auto line = send_post(address, path, headers, credentials);
  return code_in(rest_of(line));
}

/// Returns the output of `troupe`, with its exit code in front.
std::string run_tool(const std::string& arguments, const std::string& password = secret) {
  const auto line = "TROUPE_REQUIREPASS=" + password + " '" TROUPE_PROGRAM "' " + arguments + " </dev/null 2>&1";
  auto* pipe = ::popen(line.c_str(), "r");
  REQUIRE(pipe != nullptr);
  std::string output;
  for (int each = 0; (each = std::fgetc(pipe)) != EOF;)
    output += static_cast<char>(each);
  const auto status = ::pclose(pipe);
  return "exit " + std::to_string(WEXITSTATUS(status)) + ": " + output;
}

#define CHECK_HAS(text, part) CHECK(doctest::String{(text).c_str()} == Contains(std::string{part}.c_str()))

std::string metric_of_backups(const std::string& address) {
  const auto page = http_get(address, "/metrics");
  const auto at = page.find("\ntroupe_last_backup_timestamp_seconds ");
  return at == std::string::npos ? "" : page.substr(at, page.find('\n', at + 1) - at);
}

/// A state of `chunks` MiB. Its view throws at the end if `fails`.
struct large_state final : state_machine {
  struct view final : state_view {
    view(int chunks, bool throws) : left{chunks}, fails{throws} {}
    std::string next_chunk() override {
      if (left == 0 && fails)
        throw std::runtime_error{"a \"view\"\r\nhas failed"};
      return left-- > 0 ? std::string(std::size_t{1} << 20, 'x') : "";
    }
    int left;
    bool fails;
  };

  std::size_t apply(std::span<const command>, answer_list& answers) override { return answers.add(""), 1; }
  void query(std::string_view, answer_list& answers) override { answers.add(""); }
  std::unique_ptr<state_view> save() override { return std::make_unique<view>(chunks, fails); }
  void load(chunk_source&) override {}

  std::atomic<int> chunks = 40;
  std::atomic<bool> fails = false;
};

struct lone_node : nodes_of<> {
  lone_node() : nodes_of{1} {}

  void serve(const http_access& access, const std::shared_ptr<state_machine>& machine = std::make_shared<counter>()) {
    const auto own = adjust;
    adjust = [&](node_config& config) {
      own(config);
      config.http = serve_http(address, access);
    };
    nodes[0].reset();
    const auto made = config(0);
    adjust = own;
    nodes[0] = std::make_shared<node>(system, made, machine);
    REQUIRE(nodes[0]->wait_for_leader(patience) == peer_id{1});
  }

  std::string address = free_addresses(1).front();
};

TEST_CASE_FIXTURE(lone_node, "On loopback only the admin secret admits an operator, and no web page can use it") {
  const auto* list = "/admin/member/list";
  adjust = [](node_config& config) { config.insecure = true; };
  serve({.password = secret}); // Without the opt-in, the port only reads.
  CHECK(post(address, list, as_operator) == "405");
  CHECK_HAS(run_tool("member list --at " + address), "exit 1: ");
  CHECK_HAS(run_tool("backup " + disk / "none" + " --at " + address), "admits no operators; set admin_secret");

  for (const auto* password : {"", "pw"}) {
    CAPTURE(password);
    serve({.password = password, .admin_secret = secret});
    CHECK(post(address, list, as_operator) == "200");
    for (const auto* path : {list, "/admin/status", "/admin/transfer", "/admin/backup", "/admin/backup/done"})
      for (const std::string login : {"", "Authorization: Bearer \r\n", "Authorization: Bearer pw\r\n",
                                      "Authorization: Basic OnB3\r\n", "Authorization: Bearer 0123456789abcde\r\n"})
        CHECK(post(address, path, as_tool + login) == "401");
    // A browser adds the login of the live view to any page's requests. A page may also know the secret.
    CHECK(post(address, list, std::string{as_tool} + secret_as_login) == "401");
    CHECK(post(address, list, "Authorization: Bearer 0123456789abcdef\r\n") == "403");
    CHECK(post(address, list, as_operator + ("Origin: http://" + address + "\r\n")) == "403");
    CHECK(code_in(http_get(address, list, as_operator)) == "403");
    CHECK(post(address, "/status", as_operator) == "405");
    CHECK(code_in(http_get(address, "/status", secret_as_login)) == "200");
  }
  CHECK_HAS(run_tool("transfer --at " + address, "pw"), "exit 1: troupe transfer: " + address + ": DENIED only an");

  // No call takes a path of this host, and a wrong one changes nothing.
  const auto before = nodes[0]->state().last;
  for (const auto& path :
       {"/admin/backup" + disk / "named", std::string{"/admin/member/add/x/127.0.0.1:1"},
        std::string{"/admin/member/remove/1/1"}, std::string{"/admin/member/dance/1"}, std::string{"/admin/transfer/0"},
        std::string{"/admin//"}, std::string{"/admin/shard/drain/1"}})
    CHECK(post(address, path, as_operator) == "409");
  CHECK_FALSE(std::filesystem::exists(disk / "named"));
  CHECK(nodes[0]->state().last == before);
  CHECK(metric_of_backups(address).empty());
}

TEST_CASE_FIXTURE(lone_node, "A weak admin secret, and certificates without TLS, are refused at the start") {
  CHECK_THROWS_WITH_AS(serve({.admin_secret = "short"}), Contains("fewer than 16 bytes"), std::invalid_argument);
  CHECK_THROWS_WITH(serve({.admin_secret = secret + std::string{"\n"}}), Contains("line break"));
  CHECK_THROWS_WITH(serve({.password = secret, .admin_secret = secret}), Contains("equals password"));
  CHECK_THROWS_WITH(serve({.admin_certificates = {"ops"}}), Contains("need node_config::tls"));
}

TEST_CASE_FIXTURE(lone_node, "Only a named client certificate admits an operator, until it is revoked") {
  const testing::test_authority ca;
  const auto ops = ca.named(tls::client_uri("troupe", "ops"));
  const auto code_with = [&](const tls::shared_credentials& own, const std::string& headers = as_tool) {
    return post(address, "/admin/member/list", headers, own);
  };
  const auto files = ca.write(disk / "tls", ca.node(1));
  adjust = [&](node_config& config) {
    config.tls = tls_mode::require;
    config.certificates = files;
  };
  CHECK_THROWS_WITH(serve({.admin_certificates = {""}}), Contains("give each certificate's NAME"));
  serve({.tls = tls_mode::require, .wants_client_certificates = true, .admin_secret = secret});
  CHECK(code_with(ca.trusted_by(ops)) == "401");
  CHECK(code_with(ca.trusted_by(ops), as_operator) == "200");
  CHECK(code_with(ca.trusted_by({}), as_operator) == "403");

  serve({.password = "pw", .admin_certificates = {"ops"}});
  CHECK(code_with(ca.trusted_by(ops)) == "200");
  CHECK(code_with(ca.trusted_by(ops), "") == "403"); // As from a browser that has the certificate.
  CHECK(code_with(ca.trusted_by(ops), as_tool + std::string{"Origin: null\r\n"}) == "403");
  CHECK(code_with(nullptr) == "401");
  CHECK(code_with(nullptr, as_tool + std::string{"Authorization: Bearer \r\n"}) == "401");
  CHECK(code_with(ca.trusted_by({})) == "401");
  CHECK(code_with(ca.trusted_by(ca.client())) == "401");
  CHECK(code_with(ca.trusted_by(ca.named(tls::client_uri("troupe", "ops2")))) == "401");
  CHECK(code_with(ca.trusted_by(ca.node(1))) == "closed");
  CHECK(code_with(ca.trusted_by(ca.named(tls::client_uri("other", "ops")))) == "closed");
  CHECK(code_with(ca.trusted_by(testing::test_authority{}.named(tls::client_uri("troupe", "ops")))) == "closed");
  CHECK(code_in(http_get(address, "/metrics", "", ca.trusted_by(ops))) == "200");
  CHECK(code_in(http_get(address, "/metrics", "Authorization: Basic OnB3\r\n", ca.trusted_by({}))) == "200");
  ca.write(disk / "tls", ca.node(1), ops);
  nodes[0]->reload_certificates();
  CHECK(eventually([&] { return code_with(ca.trusted_by(ops)) == "closed"; }));
}

TEST_CASE("An operator on another host needs TLS, whatever else the node allows") {
  if (const auto why = testing::no_network_because())
    return static_cast<void>(std::printf("skipped: this test needs network namespaces: %s\n", why->c_str()));
  const testing::host_network network{2};
  const testing::inside at_node{network.at(1)};
  const testing::test_authority ca;
  lone_node one;
  one.address = "0.0.0.0:8080";
  const auto far = testing::host_network::address_of(1) + ":8080";
  const auto from_afar = [&](const auto& call) {
    const testing::inside at_client{network.at(2)};
    return call();
  };
  const auto list = [&](const std::string& headers, const tls::shared_credentials& own) {
    return from_afar([&] { return post(far, "/admin/member/list", headers, own); });
  };
  const auto status = [&](const std::string& headers, const tls::shared_credentials& own) {
    return from_afar([&] { return code_in(http_get(far, "/status", headers, own)); });
  };

  one.adjust = [](node_config& config) { config.insecure = true; };
  one.serve({.password = "pw", .admin_secret = secret});
  CHECK(list(as_operator, nullptr) == "403");
  CHECK(list(as_operator + std::string{"Host: localhost\r\n"}, nullptr) == "403");
  CHECK(status(secret_as_login, nullptr) == "401");
  CHECK_HAS(from_afar([&] { return run_tool("member list --at " + far); }), "another host needs TLS");

  one.adjust = [&](node_config& config) {
    config.tls = tls_mode::allow;
    config.certificates = ca.write(one.disk / "tls", ca.node(1));
  };
  one.serve({.admin_secret = secret, .admin_certificates = {"ops"}});
  CHECK(list(as_operator, nullptr) == "403");
  CHECK(list(as_tool, ca.trusted_by({})) == "401");
  CHECK(list(as_operator, ca.trusted_by({})) == "200");
  CHECK(status(secret_as_login, ca.trusted_by({})) == "200");
  CHECK(status("", ca.trusted_by(ca.client())) == "403"); // Naming one certificate gives the others nothing.
  CHECK_HAS(from_afar([&] { return run_tool("member list --tls-ca " + one.disk / "tls.ca" + " --at " + far); }),
            "exit 0: ");
}

TEST_CASE_FIXTURE(lone_node,
                  "The tool's backup is the node's own file, and either counts for the metric across restarts") {
  const auto machine = std::make_shared<large_state>();
  serve({.admin_secret = secret}, machine);
  const auto back_up = [&](const std::string& more) {
    return run_tool("backup " + more + " --at " + address + ",127.0.0.1:1"); // The last address is down.
  };
  machine->fails = true;
  CHECK_HAS(back_up(disk / "copy"), "exit 1: troupe backup: " + address + ": ERR a \"view\"??has failed");
  CHECK_FALSE(std::filesystem::exists(disk / "copy"));
  CHECK_HAS(back_up("--keep 2 " + disk / ""), "exit 2: troupe backup: --keep knows only the server's files");
  CHECK_FALSE(std::filesystem::exists(disk / "1/last-backup"));
  CHECK(metric_of_backups(address).empty());

  machine->fails = false;
  CHECK_HAS(back_up(disk / "copy"), "exit 0: backup as of entry ");
  CHECK(eventually([&] { return !metric_of_backups(address).empty(); }));
  CHECK_HAS(run_tool("backup --verify " + disk / "copy"), "is whole: a node's backup");
  std::filesystem::remove(disk / "1/last-backup");
  const auto index = nodes[0]->backup(disk / "own");
  CHECK(std::filesystem::file_size(disk / "copy") == std::filesystem::file_size(disk / "own"));
  CHECK(node::restore(disk / "copy", {{peer_id{1}, disk / "restored"}}) == index);
  std::filesystem::resize_file(disk / "copy", 1 << 20);
  CHECK_HAS(run_tool("backup --verify " + disk / "copy"), "exit 1: ");

  serve({}, machine);
  CHECK(eventually([&] { return !metric_of_backups(address).empty(); }));
  CHECK_HAS(http_get(address, "/metrics"), "\ntroupe_last_backup_age_seconds ");
}

TEST_CASE_FIXTURE(lone_node,
                  "A backup with a slow reader outlasts strangers, keeps nobody out, and ends with the node") {
  serve({.admin_secret = secret}, std::make_shared<large_state>());
  const auto begin_backup = [&] {
    auto line = send_post(address, "/admin/backup", as_operator);
    REQUIRE(code_in(line.receive_bytes(patience)) == "200");
    return line;
  };
  auto slow = begin_backup();
  std::vector<resp_client> others;
  others.reserve(43);
  for (int i = 0; i < 3; ++i)
    others.push_back(send_post(address, "/admin/backup", as_operator));
  CHECK(post(address, "/admin/member/list", as_operator) == "200");
  CHECK(post(address, "/admin/backup", as_operator) == "503");
  for (int i = 0; i < 40; ++i)
    others.push_back(resp_client::connect(parse_endpoint(address).value(), patience));
  CHECK(code_in(http_get(address, "/livez")) == "200");
  CHECK_FALSE(nodes[0]->submit("x").get().refused);
  others.clear();
  CHECK(rest_of(slow).contains("\r\n0;crc32c="));
  CHECK(nodes[0]->snapshot() > log_index{}); // All backups have returned their views, also the abandoned ones.

  slow = begin_backup();
  const auto waiting = send_post(address, "/admin/backup", as_operator);
  nodes[0].reset();
  CHECK_FALSE(rest_of(slow).contains("\r\n0;crc32c="));
}

TEST_CASE("A snapshot that a service offers during a slow backup waits, and takes no entry from it") {
  durable::hosts<1> one;
  const auto address = free_addresses(1).front();
  one.configs[0].http = serve_http(address, {.admin_secret = secret});
  one.configs[0].options.limits.log_window_bytes = 1 << 20;
  one.open_passing(0);
  const auto commit = [&] {
    const auto index = one.submit_to_leader(std::string(std::size_t{1} << 20, 'x'));
    REQUIRE(one.next(0) != "nothing");
    return index;
  };
  for (int i = 0; i < 30; ++i)
    commit();
  auto slow = send_post(address, "/admin/backup", as_operator);
  REQUIRE(code_in(slow.receive_bytes(patience)) == "200");
  const auto index = commit();
  one.owners[0]->snapshot(index, "state");
  commit();
  CHECK(one.owners[0]->state().snapshot == log_index{});
  CHECK(rest_of(slow).contains("\r\n0;crc32c="));
  CHECK(eventually([&] { return one.owners[0]->state().log_start == index; }));
}

TEST_CASE("The tool transfers, changes members and backs up at a follower of durable peers") {
  durable::hosts<3> three;
  const auto pages = free_addresses(3);
  for (std::size_t i = 0; i < 3; ++i) {
    three.configs[i].http = serve_http(pages[i], {.admin_secret = secret});
    three.open_passing(i);
  }
  const auto index = three.submit_to_leader("a");
  const auto follower = three.await_leader().value() % 3;
  REQUIRE(three.next(follower) == three.at(index, "a"));
  const auto tool = [&](const std::string& words) { return run_tool(words + " --at " + pages[follower]); };
  CHECK_HAS(tool("backup " + three.disk / "copy"), "exit 0: ");
  CHECK_HAS(run_tool("backup --verify " + three.disk / "copy"), "is whole: a durable peer's backup");
  CHECK(durable_peer::restore(three.disk / "copy", {{peer_id{1}, three.disk / "restored"}}) >= index);

  const auto id = std::to_string(follower + 1);
  CHECK(tool("transfer --to " + id) == "exit 0: node " + id + " leads\n");
  CHECK_HAS(tool("transfer --to " + id), "node " + id + " leads already");
  CHECK_HAS(tool("transfer --group 1"), "this cluster is not sharded");
  CHECK_HAS(tool("member add 4 [::1]:9 --learner"), "is invited. Start it on a new directory, with the ticket in");
  CHECK_HAS(tool("member move 4 127.0.0.1:9"), "restart it with config.listen = 127.0.0.1:9");
  CHECK_HAS(tool("member list --output json"), R"({"id":4,"role":"invited","leader":false,"address":"127.0.0.1:9")");
  CHECK_HAS(tool("member add 5 10.77.9.9:9"), "exit 1: troupe member: not done: 10.77.9.9:9 is not loopback");
  CHECK(tool("member remove 4") == "exit 0: done: node 4 is removed\n");
}

TEST_CASE("The tool transfers and removes at sharded nodes, which refuse its backup") {
  struct counters final : shard_factory {
    std::shared_ptr<state_machine> make(shard_id) override { return std::make_shared<counter>(); }
  };
  const nodes_of<> three;
  const auto pages = free_addresses(3);
  std::deque<sharded_node> nodes;
  for (std::size_t i = 0; i < 3; ++i) {
    auto config = three.config(i);
    config.http = serve_http(pages[i], {.admin_secret = secret});
    config.on_end = [](const node_end& end) { CHECK(end.is_removed); };
    nodes.emplace_back(config, shard_options{.shards = 6, .replicas = 2}, std::make_shared<counters>());
  }
  REQUIRE(eventually([&] { return !nodes[0].submit(5, "7").get().refused; }));
  const auto tool = [&](const std::string& words) { return run_tool(words + " --at " + pages[0]); };
  CHECK_HAS(tool("backup " + three.disk / "copy"),
            "exit 1: troupe backup: " + pages[0] + ": ERR not done: a sharded_node");
  CHECK_HAS(tool("transfer --group 99"), "there is no group 99");
  CHECK(eventually([&] { return tool("transfer --from 3").starts_with("exit 0: node "); }));
  CHECK_HAS(tool("member remove 3"), "done: node 3 is removed");
  CHECK(nodes[0].read(5, "").get().answer == "7");
}

} // namespace troupe::library::operators_test
