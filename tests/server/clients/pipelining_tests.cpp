// Clients that send many commands before they have the replies.
#include "tests/server/clients/hostile.hpp"

#include <random>

using namespace troupe;
using namespace std::string_literals;

namespace {

/// Sends bursts of ECHO for as long as `span`, and reads the replies as they come, with a pause now and then. Returns
/// how many bytes of replies never came.
std::size_t missing_replies(std::uint16_t port, std::uint64_t seed, duration span) {
  const auto request = "*2\r\n$4\r\nECHO\r\n$1000\r\n" + std::string(1000, 'x') + "\r\n";
  const auto reply_bytes = "$1000\r\n"s.size() + 1000 + 2;
  auto client = raw_connection{port};
  std::atomic<std::size_t> expected = 0;
  std::atomic<bool> has_ended = false;
  auto writer = std::thread{[&] {
    auto chance = std::mt19937_64{seed};
    constexpr std::size_t bursts[] = {10, 60, 70, 80, 90, 100, 110, 120, 130, 500, 1500};
    constexpr unsigned pauses[] = {0, 0, 500, 2000, 5000};
    const auto end = std::chrono::steady_clock::now() + span;
    while (std::chrono::steady_clock::now() < end) {
      auto burst = std::string{};
      const auto count = bursts[chance() % std::size(bursts)];
      for (std::size_t i = 0; i < count; ++i)
        burst += request;
      expected += count * reply_bytes;
      if (client.say(burst) < burst.size())
        break;
      ::usleep(pauses[chance() % std::size(pauses)]);
    }
    has_ended = true;
  }};
  auto chance = std::mt19937_64{seed + 1000};
  constexpr std::size_t pieces[] = {4096, 65536, 262144};
  std::size_t heard = 0;
  while (!has_ended || heard < expected) {
    if (chance() % 50 == 0)
      ::usleep(10000);
    const auto wanted = std::min(expected - heard, pieces[chance() % std::size(pieces)]);
    const auto got = client.hear(wanted).size();
    heard += got;
    if (got < wanted)
      break;
    if (wanted == 0)
      ::usleep(100);
  }
  writer.join();
  return expected - heard;
}

} // namespace

TEST_CASE("a client that pipelines in bursts and reads as replies come gets all of them, and its connection ends") {
  auto one = served_cluster{{}, 1};
  const auto node = observed_node{one, one.leader};
  const auto files = node.open_files();
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    CHECK_EQ(missing_replies(one.port(one.leader), seed, std::chrono::milliseconds{1500}), 0);
  }
  CHECK(becomes_true([&] { return node.open_files() <= files; }));
}

TEST_CASE("a client that sends its whole pipeline before it reads gets every reply") {
  auto three = served_cluster{};
  constexpr std::size_t count = 20'000;
  const auto value = [](std::size_t n) {
    auto text = std::to_string(n);
    return text + std::string(1000 - text.size(), '.');
  };
  auto requests = std::string{};
  auto replies = "$-1\r\n"s;
  for (std::size_t i = 0; i < count; ++i) {
    requests += "*3\r\n$6\r\nGETSET\r\n$1\r\nk\r\n$1000\r\n" + value(i) + "\r\n";
    if (i + 1 < count)
      replies += "$1000\r\n" + value(i) + "\r\n";
  }
  for (const auto id : {three.leader, three.follower}) {
    auto client = raw_connection{three.port(id)};
    client.say("DEL k\r\n");
    client.hear(4);
    REQUIRE_EQ(client.say(requests, 30'000), requests.size());
    CHECK((client.hear(replies.size()) == replies));
  }
}
