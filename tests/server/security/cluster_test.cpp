#include "tests/server/process/real_cluster.hpp"
#include "tests/server/process/token_load.hpp"
#include "tests/server/security/checks.hpp"
#include "tests/support/certificates.hpp"
#include "tests/support/free_ports.hpp"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

using namespace troupe;
using namespace troupe::testing;
using namespace std::chrono_literals;

namespace {

using flag_list = std::vector<std::string>;

/// Nodes with flags and certificates of their own.
struct secured_cluster : real_cluster {
  explicit secured_cluster(std::uint64_t size = 3) : real_cluster{size, {"--segment-size", "1MiB"}} {}

  test_authority ca;
  tls::shared_credentials of_clients = ca.trusted_by(ca.client());
  std::string more_peers; ///< Follows the founders in `--peers`.

  demo_cluster::member& node(std::uint64_t id) { return cluster.at(peer_id{id}); }
  std::string stem(std::uint64_t id) { return scratch / ("tls-" + std::to_string(id)); }
  std::string log(std::uint64_t id) { return contents(node(id).log); }

  /// Stops the node if it runs, and starts it with an empty log.
  void run(std::uint64_t id, const flag_list& more) {
    auto& one = node(id);
    if (one.is_running()) {
      one.process->send_signal(SIGTERM);
      REQUIRE(one.process->wait(20s));
    }
    std::filesystem::remove(one.log);
    auto words = cluster.flags(one);
    *(std::ranges::find(words, "--peers") + 1) += more_peers;
    words.insert(words.end(), more.begin(), more.end());
    std::string why;
    one.process = child_process::start(troupe_program, words, one.log, {}, why);
    REQUIRE_MESSAGE((one.process && one.process->read_line(60s)), why, log(id));
  }
  void run_with_tls(std::uint64_t id, const flag_list& more = {}) {
    run(id, flags_of(ca.write(stem(id), ca.node(id)), more));
  }

  /// Waits until the log says it, behind its first `from` bytes.
  void await_log(std::uint64_t id, const std::string& part, std::size_t from = 0) {
    REQUIRE_MESSAGE(comes_true([&] { return contains(log(id).substr(from), part); }), part, log_tails());
  }
  void reload(std::uint64_t id, const std::string& outcome = "event=certificates_reloaded") {
    const auto before = log(id).size();
    node(id).process->send_signal(SIGHUP);
    await_log(id, outcome, before);
  }

  resp_client connect(std::uint64_t id) { return resp_client::connect(node(id).client, 10s, of_clients); }
  /// Until it is not refused for lack of a leader.
  resp_reply ask(resp_client& client, const flag_list& words) {
    resp_reply reply;
    const auto is_answered = [&] {
      reply = client.call(words, fault_patience);
      return !reply.is_error("CLUSTERDOWN") && !reply.is_error("LOADING") && !reply.is_error("UNCERTAIN");
    };
    REQUIRE_MESSAGE(comes_true(is_answered, 60s), reply.text, log_tails());
    return reply;
  }
  void require_served(std::uint64_t id) {
    auto client = connect(id);
    REQUIRE(ask(client, {"SET", "k", "v"}).text == "OK");
  }

  auto tool(std::uint64_t id, flag_list words) {
    words.insert(words.end(), {"--at", to_string(node(id).client)});
    return run_to_end(flags_of(ca.write(scratch / "tool", ca.client()), words), 60s);
  }
};

} // namespace

TEST_CASE("a running cluster is switched to TLS node by node, and loses nothing") {
  secured_cluster three;
  three.start_all();
  token_load load{three.doors(), 2, 1};
  for (const std::string mode : {"allow", "require"})
    for (const std::uint64_t id : {1, 2, 3}) {
      three.run_with_tls(id, {"--tls", mode, "--tls-clients", "allow"});
      for (const auto other : {id % 3 + 1, (id + 1) % 3 + 1})
        three.await_log(id, "event=link_up peer=" + std::to_string(other));
      CHECK(contains(three.log(id), "tls=false") == (mode == "allow" && id < 3));
      CHECK(contains(three.log(id), "tls=true") == (mode == "require" || id > 1));
      three.require_served(id);
      REQUIRE(load.is_served(60s));
    }
  const auto wrong = load.judge();
  CHECK_MESSAGE(wrong.empty(), wrong);
  three.run(3, {});
  three.await_log(3, "this node takes TLS only");
  three.await_log(1, "does not speak TLS");
  CHECK_FALSE(contains(three.log(3), "event=link_up"));
}

TEST_CASE("SIGHUP replaces the CA of a running cluster, and a revoked node or client is cut off") {
  secured_cluster three;
  for (const std::uint64_t id : {1, 2, 3})
    three.run_with_tls(id, {"--tls-auth-clients"});
  three.require_served(1);
  std::ofstream{three.stem(1) + ".crl"} << "half written";
  three.reload(1, "event=certificates_refused");
  three.require_served(1);

  const test_authority next;
  const std::vector renewed{next.node(1), next.node(2), next.node(3)};
  const auto client = next.client();
  const tls::pem_file both{"both", three.ca.pair.certificate.text + next.pair.certificate.text};
  three.of_clients = std::make_shared<const tls::credentials>(client.certificate, client.key, both);
  for (const int step : {1, 2, 3}) // Trust both; show the new certificate; trust the new CA alone.
    for (const std::uint64_t id : {1, 2, 3}) {
      const auto files = next.write(three.stem(id), step == 1 ? three.ca.node(id) : renewed[id - 1]);
      if (step < 3)
        std::ofstream{files.ca} << both.text;
      three.reload(id);
      REQUIRE(comes_true([&] { return three.connect(id).call({"SET", "k", "v"}, 10s).is_ok(); }));
    }
  CHECK(resp_client::connect(three.node(1).client, 10s, next.trusted_by(three.ca.client()))
            .call({"PING"}, 10s)
            .is_lost());

  for (const std::uint64_t id : {1, 2}) {
    next.write(three.stem(id), renewed[id - 1], renewed[2]);
    three.reload(id, "the certificate is revoked");
  }
  three.require_served(1);
  three.await_log(3, "the other end refuses (certificate revoked)");
  auto standing = three.connect(1);
  REQUIRE(standing.call({"PING"}, 10s).text == "PONG");
  next.write(three.stem(1), renewed[0], client);
  three.reload(1, "event=client_ended");
  CHECK(standing.call({"PING"}, 10s).is_lost());
}

TEST_CASE("expiry cuts no standing link, and log, INFO and status warn before it") {
  secured_cluster two{2};
  two.run_with_tls(2);
  two.run_with_tls(1);
  two.require_served(1); // Founded: the next start is quick.
  two.node(1).process->send_signal(SIGTERM);
  REQUIRE(two.node(1).process->wait(20s));
  two.run(1, flags_of(two.ca.write(two.stem(1), two.ca.node(1, valid_for(25)))));
  auto standing = two.connect(1);
  check_says(two.tool(1, {"status"}).out, "warning   this node's certificate expires on");
  CHECK_FALSE(contains(two.tool(2, {"status"}).out, "warning"));
  check_says(standing.call({"INFO", "tls"}, 10s).text, "tls_certificate_expires_soon:1");
  two.await_log(1, "certificate expires on");
  REQUIRE(comes_true([&] { return contains(two.log(1), "has expired") && !two.connect(1).is_open(); }));
  two.reload(2);
  CHECK(two.ask(standing, {"SET", "k", "both nodes have it"}).is_ok());
  CHECK_FALSE(contains(two.log(1), "event=link_down"));
}

TEST_CASE("large values and pipelines pass TLS, and redis-cli, redis-py and TLS 1.2 get in") {
  secured_cluster two{2};
  for (const std::uint64_t id : {1, 2})
    two.run_with_tls(id);
  std::string large;
  while (large.size() < (std::size_t{8} << 20))
    large += std::to_string(large.size());
  for (const std::uint64_t id : {1, 2}) {
    auto client = two.connect(id);
    REQUIRE(two.ask(client, {"SET", "large", large}).is_ok());
    for (const auto& each : client.call_all({3, {"GET", "large"}}, 60s))
      CHECK((each.text == large));
    CHECK(client.call_all({20'000, {"INCR", std::to_string(id)}}, 60s).back().number == 20'000);
  }
  const auto port = std::to_string(two.node(1).client.port);
  const auto ca = two.stem(1) + ".ca";
  const auto output_of = [&](const std::string& line) {
    static_cast<void>(!std::system((line + " >" + two.scratch / "out" + " 2>&1").c_str()));
    return contents(two.scratch / "out");
  };
  CHECK(output_of("redis-cli --tls --cacert " + ca + " -p " + port + " get 1") == "20000\n");
  check_says(output_of("redis-cli -p " + port + " get 1"), "DENIED this node takes TLS only");
  CHECK(output_of("/usr/bin/python3 -c \"import redis; print(redis.Redis('127.0.0.1', " + port
                  + ", ssl=True, ssl_check_hostname=True, ssl_ca_certs='" + ca + "').incr('1'))\"")
        == "20001\n");
  const auto old_tls = "echo QUIT | openssl s_client -quiet -tls1_2 -CAfile " + ca + " -connect ";
  CHECK(output_of(old_tls + to_string(two.node(1).client)).ends_with("+OK\r\n"));
  check_says(output_of(old_tls + to_string(two.node(1).peer)), "alert protocol version");
}

TEST_CASE("the ports for clients and for HTTP take a hello of the record version 3.0 for TLS") {
  secured_cluster one{1};
  auto hello = tls_end{one.of_clients, tls::to_host("127.0.0.1")}.take();
  hello.at(2) = 0;
  const auto reply_at = [&](std::uint16_t port) {
    const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const timeval patience{30, 0};
    ::setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    REQUIRE(::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
    REQUIRE(::write(socket, hello.data(), hello.size()) == std::ssize(hello));
    std::string reply(100, '\0');
    reply.resize(static_cast<std::size_t>(std::max<ssize_t>(0, ::read(socket, reply.data(), reply.size()))));
    ::close(socket);
    return reply;
  };
  const auto http = free_port();
  one.run_with_tls(1, {"--http", "127.0.0.1:" + std::to_string(http)});
  for (const auto port : {one.node(1).client.port, http})
    CHECK(reply_at(port).starts_with("\x16\x03\x03"));
  one.run(1, {});
  check_says(reply_at(one.node(1).client.port), "the client tries TLS, which is off");
}

TEST_CASE("TLS clients that have not logged in neither use up max-memory nor raise it") {
  secured_cluster one{1};
  one.run_with_tls(1);
  auto user = one.connect(1);
  REQUIRE(one.ask(user, {"SETRANGE", "ballast", "6000000", "x"}).number > 0); // A limit below 4 MiB refuses all writes.
  REQUIRE(one.ask(user, {"CONFIG", "SET", "requirepass", "word"}).is_ok());
  const auto used_bytes = [&] {
    const auto info = one.ask(user, {"INFO", "memory"}).text;
    const auto field = [&](const std::string& name) { return std::stoll(info.substr(info.find(name) + name.size())); };
    return field("used_memory:") - field("mem_not_counted_for_evict:");
  };
  const auto write_with_limit = [&](long long bytes) {
    REQUIRE(one.ask(user, {"CONFIG", "SET", "maxmemory", std::to_string(bytes)}).is_ok());
    return one.ask(user, {"SET", "k", "v"});
  };
  const auto before = used_bytes();

  std::vector<resp_client> silent; // They are through the handshake.
  std::vector<int> halfway;
  const auto hello = tls_end{one.of_clients, tls::to_host("127.0.0.1")}.take();
  const sockaddr_in address{AF_INET, htons(one.node(1).client.port), {htonl(INADDR_LOOPBACK)}, {}};
  silent.reserve(200);
  for (int i = 0; i < 200; ++i)
    silent.push_back(one.connect(1));
  for (int i = 0; i < 200; ++i) {
    const int socket = halfway.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    REQUIRE(::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
    REQUIRE(::write(socket, hello.data(), hello.size()) == std::ssize(hello));
    char first = 0;
    REQUIRE(::read(socket, &first, 1) == 1);
  }
  constexpr long long margin = 500'000; // Those connections take several megabytes.
  CHECK(write_with_limit(before + margin).text == "OK");
  CHECK(write_with_limit(before - margin).is_error("OOM"));
  for (const int each : halfway)
    ::close(each);
}

TEST_CASE("users count on all nodes, outlast a restart and a backup, and every tool logs in over TLS") {
  secured_cluster three;
  const flag_list flags{"--tls-auth-clients", "--snapshot-log-entries", "100"};
  for (const std::uint64_t id : {1, 2, 3})
    three.run_with_tls(id, flags);
  auto admin = three.connect(1);
  REQUIRE(three.ask(admin, {"ACL", "SETUSER", "ops", "on", ">hush", "~*", "+@all", "(~a) +get)"}).is_ok());
  for (const std::uint64_t id : {1, 2, 3}) {
    auto client = three.connect(id);
    REQUIRE(three.ask(admin, {"ACL", "SETUSER", "app", "on", ">hush", "+ping"}).is_ok());
    CHECK(three.ask(client, {"AUTH", "app", "hush"}).is_ok());
    REQUIRE(three.ask(admin, {"ACL", "DELUSER", "app"}).number == 1);
    CHECK(comes_true([&] { return client.call({"PING"}, 10s).is_lost(); }));
  }
  REQUIRE(three.ask(admin, {"ACL", "SETUSER", "default", "reset"}).is_ok());
  check_says(three.tool(1, {"status"}).err, "--password-file");

  std::ofstream{three.scratch / "password"} << "hush\n";
  const auto as_ops = [&](std::uint64_t id, flag_list words) {
    words.insert(words.end(), {"--user", "ops", "--password-file", three.scratch / "password"});
    const auto run = three.tool(id, words);
    REQUIRE_MESSAGE(run.end.code == 0, run.err);
    return run.out;
  };
  as_ops(2, {"bench", "--duration", "300ms", "--clients", "4", "--keys", "200", "--value-size", "20KiB"});
  as_ops(read_status(as_ops(1, {"status", "--output", "json"})).value().leader.value(), {"transfer"});
  const auto file = three.scratch / "backup.rdb";
  as_ops(1, {"backup", file});
  CHECK(std::filesystem::status(file).permissions() == std::filesystem::perms{0600});
  three.await_log(1, "allowed=true command=\"TROUPE BACKUP BEGIN\"");
  CHECK_FALSE(contains(three.log(1) + contents(file), "hush"));
  CHECK(std::system(("redis-check-rdb " + file + " >/dev/null").c_str()) == 0);

  three.kill_all();
  for (const std::uint64_t id : {1, 2, 3})
    three.run_with_tls(id, flags);
  auto client = three.connect(3);
  CHECK(three.ask(client, {"DBSIZE"}).is_error("NOAUTH"));
  REQUIRE(three.ask(client, {"AUTH", "ops", "hush"}).is_ok());

  secured_cluster one{1};
  one.run_with_tls(1);
  check_says(one.tool(1, {"restore", file}).out, "users: 2 restored");
  auto restored = one.connect(1);
  REQUIRE(one.ask(restored, {"AUTH", "ops", "hush"}).is_ok());
  for (const auto* name : {"default", "ops"}) // All but the flags: `reset` adds `sanitize-payload`, as in Redis.
    for (const std::size_t part : {3, 5, 7, 11})
      CHECK(one.ask(restored, {"ACL", "GETUSER", name}).elements.at(part)
            == three.ask(client, {"ACL", "GETUSER", name}).elements.at(part));
  CHECK(one.connect(1).call({"PING"}, 10s).is_error("NOAUTH"));
}

TEST_CASE("a node joins a cluster that wants client certificates, as member add prints it or with --join") {
  secured_cluster all{1};
  all.run_with_tls(1, {"--tls-auth-clients"});
  all.require_served(1);
  const auto ports = free_ports(6);
  all.more_peers = ",2=127.0.0.1:" + std::to_string(ports[1]);
  all.run_with_tls(1, {"--tls-auth-clients"});
  all.require_served(1);
  std::vector<child_process> joined;
  for (const std::uint64_t id : {2, 3, 4}) {
    const auto name = std::to_string(id);
    const endpoint client{"127.0.0.1", ports[2 * id - 4]};
    const auto added = all.tool(1,
                                {"member", "add", name, "127.0.0.1:" + std::to_string(ports[2 * id - 3]), "--learner",
                                 "--ticket", all.scratch / ("ticket-" + name)});
    REQUIRE_MESSAGE(added.end.code == 0, added.err);
    CHECK_MESSAGE(added.err.find("--tls-crl") != std::string::npos, added.err);
    const auto files = all.ca.write(all.stem(id), all.ca.node(id));
    const std::map<std::string, std::string> filled{{"HOST:PORT", to_string(client)},
                                                    {"DIR", all.scratch / ("joined-" + name)},
                                                    {"CERT", files.certificate},
                                                    {"KEY", files.key},
                                                    {"CA", files.ca}};
    flag_list words;
    std::istringstream printed{added.out.substr(added.out.find("troupe node") + 7)};
    for (std::string word; printed >> word;)
      words.push_back(filled.contains(word) ? filled.at(word) : word);
    words.insert(words.end(), {"--segment-size", "1MiB"});
    if (id > 2)
      words.insert(words.end(),
                   {"--join", to_string(all.node(1).client), "--tls-clients", id == 3 ? "require" : "allow"});
    std::string why;
    const auto log = all.scratch / ("joined-" + name + ".log");
    auto process = child_process::start(troupe_program, patient(words), log, {}, why);
    REQUIRE_MESSAGE((process && process->read_line(60s)), why, contents(log));
    joined.push_back(std::move(*process));
    auto connection = resp_client::connect(client, 10s, all.of_clients);
    CHECK(all.ask(connection, {"GET", "k"}).text == "v");
    CHECK(resp_client::connect(client, 10s, all.ca.trusted_by({})).call({"PING"}, 10s).is_lost());
  }
}
