// Strangers on a fourth machine, at a cluster that requires TLS.
#include "actors/link/frame.hpp"
#include "actors/link/socket.hpp"
#include "tests/server/namespaces/cluster.hpp"
#include "tests/server/security/checks.hpp"
#include "tests/support/certificates.hpp"
#include "tests/support/leader_probe.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/resource.h>

#include <array>
#include <deque>

using namespace troupe;
using namespace troupe::testing;

namespace {

constexpr host_number strangers_host = 4;
constexpr std::uint16_t for_nodes = 7101;
constexpr std::uint16_t for_clients = 7001;

struct guarded_cluster : hosted_cluster {
  test_authority ca;
  scratch_directory files;
  node_status leader;

  guarded_cluster() : hosted_cluster{4, 3} {
    credentials = ca.trusted_by(ca.client());
    for (const host_number host : {1, 2, 3})
      start(host,
            flags_of(ca.write(files / std::to_string(host), ca.node(host)),
                     {"--tls-auth-clients", "--segment-size", "1MiB"}));
    must_set({1, 2, 3}, "k", "v");
    leader = await_leader({1, 2, 3});
  }

  void check_same_leader() {
    const auto now = await_leader({1, 2, 3});
    CHECK_MESSAGE(now.term == leader.term, log_of(host_of(leader)));
  }
};

/// A blocking socket on the strangers' machine.
class stranger {
public:
  stranger(hosted_cluster& cluster, host_number host, std::uint16_t port) {
    const inside there{cluster.network.at(strangers_host)};
    socket_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const timeval wait{60, 0};
    const int yes = 1;
    ::setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof wait);
    ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    const auto to = numeric_addresses({host_network::address_of(host), port}).at(0);
    REQUIRE(::connect(socket_, reinterpret_cast<const sockaddr*>(&to.bytes), to.size) == 0);
  }
  stranger(const stranger&) = delete;
  stranger& operator=(const stranger&) = delete;
  ~stranger() { ::close(socket_); }

  void send(std::string_view bytes) const { ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL); }

  /// Empty once the node has hung up.
  [[nodiscard]] std::string receive() const {
    std::array<char, 4096> room{};
    const auto size = ::recv(socket_, room.data(), room.size(), 0);
    const bool is_late = size < 0 && errno == EAGAIN;
    REQUIRE_MESSAGE(!is_late, "the node neither speaks nor hangs up");
    return {room.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0))};
  }

  [[nodiscard]] std::string receive_all() const {
    std::string all;
    for (auto more = receive(); !more.empty(); more = receive())
      all += more;
    return all;
  }

  /// Shakes hands, says `plain`, and returns all that the node answers. Its bytes leave through `out`.
  std::string talk(const tls::shared_credentials& mine, std::string_view plain,
                   const std::function<void(std::string_view)>& out) const {
    tls_end end{mine, {.is_dialing = true}};
    out(end.take());
    while (end.session.is_opening()) {
      const auto more = receive();
      if (more.empty())
        return {};
      end.hear(more);
    }
    end.say(plain);
    out(end.take());
    end.hear(receive_all());
    return end.heard;
  }
  [[nodiscard]] std::string talk(const tls::shared_credentials& mine, std::string_view plain) const {
    return talk(mine, plain, [this](std::string_view bytes) { send(bytes); });
  }

  void end_output() const { ::shutdown(socket_, SHUT_WR); }

private:
  int socket_;
};

std::string hello_of_node_2() {
  std::vector<char> frame;
  append_frame(frame, link_frame::hello, encode(introduce({"troupe", peer_id{2}, uuid{{7}}, 1, {7}}, peer_id{1})));
  return {frame.begin(), frame.end()};
}

} // namespace

TEST_CASE("TLS: no stranger gets in as a node or as a client, and the log says why") {
  TROUPE_NEEDS_HOSTS();
  guarded_cluster three;
  const auto& ca = three.ca;
  const auto hello = hello_of_node_2();
  const auto as_node = [&](const cert::key_pair& shown) {
    return stranger{three, 1, for_nodes}.talk(ca.trusted_by(shown), hello);
  };
  const auto as_client = [&](const cert::key_pair& shown) {
    return stranger{three, 2, for_clients}.talk(ca.trusted_by(shown), "GET k\r\nQUIT\r\n");
  };
  const std::vector<std::pair<cert::key_pair, std::string>> rows{
      {test_authority{}.node(2), "of a CA that is not in --tls-ca"},
      {{}, "peer did not return a certificate"},
      {ca.node(2, valid_for(-60)), "certificate has expired"},
      {ca.named("troupe://other/node/2"), "names troupe://other/node/2"},
      {ca.named("troupe://other/client/app"), "names troupe://other/client/app"}};
  for (const auto& row : rows) {
    CAPTURE(row.second);
    CHECK(as_node(row.first).empty());
    CHECK(as_client(row.first).empty());
    CHECK(comes_true([&] { return contains(three.log_of(1), row.second) && contains(three.log_of(2), row.second); }));
  }
  CHECK(as_node(ca.client()).empty());
  CHECK(as_client(ca.node(3)).empty());
  check_says(as_node(ca.node(3)), "names troupe://troupe/node/3, not troupe://troupe/node/2");
  check_says(as_node(ca.node(2)), "disk"); // The right certificate, and the hello is still judged.
  for (const auto port : {for_nodes, for_clients}) {
    const stranger plain{three, 1, port};
    plain.send(port == for_nodes ? hello : "DEL k\r\n");
    check_says(plain.receive_all(), "takes TLS only");
  }
  CHECK(as_client(ca.client()) == "$1\r\nv\r\n+OK\r\n");
  check_says(three.client(1, strangers_host).call({"CONFIG", "SET", "timeout", "1"}, patience).text,
             "from loopback only");
  three.check_same_leader();
}

TEST_CASE("TLS: 3,000 silent connections and 3,000 handshakes that stop depose no leader, and are closed") {
  TROUPE_NEEDS_HOSTS();
  constexpr std::size_t crowd = 3000;
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max = std::max<rlim_t>(files.rlim_max, 2 * crowd + 200);
  if (::setrlimit(RLIMIT_NOFILE, &files) != 0)
    return static_cast<void>(std::puts("skipped: this test needs 6,200 open files"));
  guarded_cluster three;
  const auto host = host_of(three.leader);
  auto standing = three.client(host);
  const auto first_flight = tls_end{three.credentials, {.is_dialing = true}}.take();
  leader_probe probe{three.process_of(host), three.client(host % 3 + 1)};
  for (const auto port : {for_nodes, for_clients}) {
    std::deque<stranger> all;
    while (all.size() < 2 * crowd)
      if (const auto& one = all.emplace_back(three, host, port); port == for_nodes && all.size() > crowd)
        one.send(first_flight); // Only the newest 64 stay at this port.
    for (std::size_t i = 0; port == for_clients && i < crowd; ++i)
      all[i].send(first_flight); // All at once.
    CHECK(standing.call({"SET", "k", "meanwhile"}, patience).is_ok());
    CHECK(comes_true([&] { return three.call(host, {"SET", "k", "by a new client"}).is_ok(); }));
    std::size_t answered = 0;
    for (const auto& each : all)
      answered += each.receive_all().empty() ? 0 : 1;
    CHECK(answered > 0);
    three.check_same_leader();
  }
  CHECK(probe.finish() < 500); // The shortest election timeout by default.
  CHECK(three.log_of(host).size() < 20'000);
}

TEST_CASE("TLS: a node takes records byte by byte, and nothing of a connection that ends at any byte") {
  TROUPE_NEEDS_HOSTS();
  guarded_cluster three;
  const auto host = host_of(three.leader);
  auto standing = three.client(host);
  const stranger slow{three, host, for_clients};
  const auto heard = slow.talk(three.credentials, "INCR n\r\nQUIT\r\n", [&](std::string_view bytes) {
    for (const char each : bytes) {
      slow.send({&each, 1});
      REQUIRE(standing.call({"PING"}, patience).text == "PONG"); // The node's loop has had a turn.
    }
  });
  CHECK(heard == ":1\r\n+OK\r\n");
  bool is_cut = true;
  for (std::size_t at = 0; is_cut; ++at) {
    const stranger brief{three, host, for_clients};
    is_cut = false;
    const auto answer =
        brief.talk(three.credentials, "INCR n\r\nQUIT\r\n", [&, left = at](std::string_view bytes) mutable {
          brief.send(bytes.substr(0, left));
          is_cut = left < bytes.size();
          left -= std::min(left, bytes.size());
          if (is_cut)
            brief.end_output();
        });
    REQUIRE_MESSAGE(answer == (is_cut ? "" : ":2\r\n+OK\r\n"), "cut at ", at);
  }
  three.check_same_leader();
}
