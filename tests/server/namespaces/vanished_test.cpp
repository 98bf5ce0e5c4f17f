#include "actors/link/socket.hpp"
#include "tests/server/namespaces/cluster.hpp"
#include "tests/support/certificates.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <thread>

using namespace troupe;
using namespace troupe::testing;

namespace {

std::size_t connected_clients(hosted_cluster& cluster, host_number host) {
  const auto text = cluster.call(host, {"INFO", "clients"}).text;
  const auto found = text.find("connected_clients:");
  REQUIRE(found != std::string::npos);
  return std::stoul(text.substr(found + 18));
}

resp_client subscriber_of(hosted_cluster& cluster, host_number from, const std::string& channel) {
  auto client = cluster.client(1, from);
  REQUIRE(client.call({"SUBSCRIBE", channel}, patience).elements.size() == 3);
  return client;
}

} // namespace

TEST_CASE("clients whose host has vanished are let go: an idle one, and one that left answers unread") {
  TROUPE_NEEDS_HOSTS();
  hosted_cluster one{2, 1}; // The second host has no node, only clients.
  one.start(1, {"--client-keepalive", "4s"});
  (void)one.await_leader({1});
  REQUIRE(one.call(1, {"SET", "big", std::string(std::size_t{2} << 20, 'v')}).is_ok());
  auto idle = one.client(1, 2);
  REQUIRE(idle.call({"PING"}, 5s).text == "PONG");
  auto deaf = one.client(1, 2);
  REQUIRE(deaf.call({"PING"}, 5s).text == "PONG");
  (void)deaf.call_all(std::vector<std::vector<std::string>>(64, {"GET", "big"}), 0s); // Hears none of it.
  CHECK(connected_clients(one, 1) >= 2);
  one.network.unplug(2);
  CHECK(comes_true([&] { return connected_clients(one, 1) == 1; }, patience)); // The one who asks.
}

TEST_CASE("an idle client whose host answers stays, however long it says nothing") {
  TROUPE_NEEDS_HOSTS();
  hosted_cluster one{2, 1};
  one.start(1, {"--client-keepalive", "3s"});
  (void)one.await_leader({1});
  auto idle = one.client(1, 2);
  REQUIRE(idle.call({"PING"}, 5s).text == "PONG");
  std::this_thread::sleep_for(8s);
  CHECK(idle.call({"PING"}, 5s).text == "PONG");
}

TEST_CASE("a silent client with output in flight outlasts the kernel's limit on retransmissions") {
  TROUPE_NEEDS_HOSTS();
  hosted_cluster one{2, 1};
  {
    const inside there{one.network.at(1)};
    std::ofstream retries{"/proc/sys/net/ipv4/tcp_retries2"};
    REQUIRE((retries << 4 << std::flush).good()); // About 6 seconds, in place of 15 minutes.
  }
  one.start(1, {"--client-keepalive", "12s"});
  one.must_set({1}, "k", "v");
  const auto before_silence = std::chrono::steady_clock::now();
  const auto silent = subscriber_of(one, 2, "news");
  one.network.unplug(2);
  REQUIRE(one.call(1, {"PUBLISH", "news", "late"}).number == 1);
  REQUIRE(comes_true([&] { return one.call(1, {"PUBSUB", "CHANNELS"}).elements.empty(); }, patience));
  CHECK((std::chrono::steady_clock::now() - before_silence) / 1ms >= 11'900); // The kernel counts in ticks.
}

TEST_CASE("the probes of an idle client span the whole keepalive, up to a day") {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const auto option = [socket](int name) {
    int value = 0;
    socklen_t size = sizeof value;
    REQUIRE(::getsockopt(socket, IPPROTO_TCP, name, &value, &size) == 0);
    return value;
  };
  for (const int seconds : {3, 7, 120, 3600, 65'535, 70'000, 86'400}) {
    notice_vanished(socket, std::chrono::seconds{seconds});
    CHECK(option(TCP_KEEPIDLE) + option(TCP_KEEPCNT) * option(TCP_KEEPINTVL) == seconds);
  }
  ::close(socket);
}

TEST_CASE("a subscriber whose window stays full gets all messages, and vanished subscribers are closed") {
  TROUPE_NEEDS_HOSTS();
  constexpr auto keepalive = 3s;
  constexpr std::ptrdiff_t messages = 2000;
  constexpr std::ptrdiff_t message_bytes = 1000;
  const test_authority ca;
  const scratch_directory files;
  hosted_cluster one{3, 1};
  std::vector<std::string> flags{"--client-keepalive", "3s"};
  SUBCASE("io_uring") {}
  SUBCASE("epoll") {
    flags.emplace_back("--io=epoll");
  }
  SUBCASE("TLS and I/O threads") {
    one.credentials = ca.trusted_by(ca.client());
    flags =
        flags_of(ca.write(files / "1", ca.node(1)), {"--client-keepalive=3s", "--io-threads=2", "--tls-auth-clients"});
  }
  one.start(1, flags);
  one.must_set({1}, "k", "v");
  auto slow = subscriber_of(one, 2, "mail");
  const auto with_full_window = subscriber_of(one, 3, "mail");
  const auto with_bytes_in_flight = subscriber_of(one, 3, "news");
  const std::vector<std::string> publish{"PUBLISH", "mail", std::string(message_bytes, '#')};
  (void)one.client(1).call_all(std::vector(messages, publish), patience);
  slow.send({"PING"}, patience); // Client libraries check their connections so.

  std::this_thread::sleep_for(2 * keepalive);
  CHECK(connected_clients(one, 1) == 4);
  one.network.unplug(3);
  CHECK(one.call(1, {"PUBLISH", "news", "late"}).number == 1);
  CHECK(comes_true([&] { return connected_clients(one, 1) == 2; }, 5 * keepalive)); // TCP alone takes longer.

  std::ptrdiff_t received = 0;
  (void)comes_true(
      [&] {
        for (auto bytes = slow.receive_bytes(100ms); !bytes.empty(); bytes = slow.receive_bytes(100ms))
          received += std::ranges::count(bytes, '#');
        return received == messages * message_bytes || !slow.is_open();
      },
      patience);
  CHECK(received == messages * message_bytes);
}
