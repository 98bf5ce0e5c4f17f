// What a name in an address stands for, where the hosts file gives it several addresses.
#include "actors/link/loopback_name.hpp"
#include "tests/server/process/growing_cluster.hpp"
#include "tests/server/process/small_disks.hpp"

#include <netinet/in.h>
#include <sys/mount.h>
#include <sys/socket.h>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// Another hosts file, for this process and those it starts. Needs mounts that are nobody else's.
class other_hosts {
public:
  explicit other_hosts(const std::string& lines) {
    std::ofstream{file_} << lines;
    REQUIRE(::mount(file_.c_str(), "/etc/hosts", nullptr, MS_BIND, nullptr) == 0);
  }
  ~other_hosts() { ::umount2("/etc/hosts", MNT_DETACH); }
  other_hosts(const other_hosts&) = delete;
  other_hosts& operator=(const other_hosts&) = delete;

private:
  scratch_directory scratch_;
  std::string file_ = scratch_ / "hosts";
};

bool has_ipv6() {
  const int socket = ::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in6 address{};
  address.sin6_family = AF_INET6;
  address.sin6_addr = in6addr_loopback;
  const bool can_bind = ::bind(socket, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0;
  ::close(socket);
  return can_bind;
}

void set_flag(std::vector<std::string>& flags, const std::string& name, const std::string& value) {
  *std::next(std::find(flags.begin(), flags.end(), name)) = value;
}

} // namespace

TEST_CASE("A node whose client address is localhost serves on IPv4 and on IPv6, and on no port that is taken on one") {
  TROUPE_NEEDS_SMALL_DISKS();
  if (!has_ipv6()) {
    std::puts("skipped: this test needs IPv6 on loopback");
    return;
  }
  const other_hosts hosts{"127.0.0.1 localhost\n127.0.0.1 localhost also\n::1 localhost ip6-localhost\n"};
  real_cluster one{1};
  auto& self = one.cluster.at(peer_id{1});
  const auto start = [&](const std::string& client) {
    auto flags = one.cluster.flags(self);
    set_flag(flags, "--client", client);
    std::string why;
    self.process = child_process::start(troupe_program, flags, self.log, {}, why);
    REQUIRE_MESSAGE(self.process, why);
    return self.process->read_line(20s).value_or("");
  };
  const auto port = std::to_string(self.client.port);
  for (const auto& asked : {port, std::string{"0"}}) {
    const auto ready = start("localhost:" + asked);
    const std::string_view before = "ready id=1 client=localhost:";
    REQUIRE_MESSAGE(ready.starts_with(before), one.log_tails());
    if (asked != "0")
      CHECK(ready == std::string{before} + port + " peer=" + to_string(self.peer));
    const auto bound = static_cast<std::uint16_t>(std::stoi(ready.substr(before.size())));
    for (const std::string host : {"127.0.0.1", "::1", "localhost", "also"})
      CHECK_MESSAGE(resp_client::connect({host, bound}, 5s).call({"PING"}, 5s).text == "PONG", host);
    self.process->send_signal(SIGTERM);
    REQUIRE(self.process->wait(20s));
  }
  // Somebody else's on one of the two: half of the clients would meet him.
  real_cluster other{1};
  other.start_all();
  const auto taken = to_string(other.cluster.at(peer_id{1}).client);
  CHECK(start("localhost" + taken.substr(taken.rfind(':'))).empty());
  CHECK(self.process->wait(20s)->words() == "exit code 1");
  CHECK_MESSAGE(contents(self.log).find("(" + taken + "): Address already in use") != std::string::npos,
                one.log_tails());
}

TEST_CASE("A node's own name on loopback is reported only if a peer is remote") {
  TROUPE_NEEDS_SMALL_DISKS();
  const other_hosts hosts{"127.0.1.1 db1\n127.0.1.2 near\n192.0.2.2 far\n"};
  const auto check = [](const char* own, const char* other) {
    return check_loopback_name({own, 7101}, {{peer_id{2}, {other, 7101}}});
  };
  CHECK(check("db1", "far").find("db1:7101 resolves to the loopback address 127.0.1.1:7101") != std::string::npos);
  CHECK(check("db1", "near") == "");
  for (const auto* own : {"far", "0.0.0.0", "127.0.0.1"})
    CHECK(check(own, "far") == "");
}

TEST_CASE("A node's own name on loopback is reported when a remote member is added") {
  TROUPE_NEEDS_SMALL_DISKS();
  const other_hosts hosts{"127.0.0.1 db1\n0.0.0.0 far\n"};
  growing_cluster one{1, {"--insecure"}};
  auto& self = one.node(1);
  self.peer.host = "db1";
  one.name_in_peers(2);
  const auto id = one.await_level();
  const auto is_reported = [&] { return contents(self.log).find("event=listens_on_loopback") != std::string::npos; };
  CHECK_FALSE(is_reported());
  const auto reply = one.call(id, {"TROUPE", "MEMBER", "ADD", "2", "far:" + std::to_string(self.peer.port)});
  CHECK_MESSAGE(comes_true(is_reported), reply.text);
}
