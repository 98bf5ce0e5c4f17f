// What Redis clients do to a node that mean it ill, or know no better.
#include "tests/server/clients/hostile.hpp"

#include <algorithm>
#include <deque>

using namespace troupe;
using namespace std::string_literals;

namespace {

constexpr std::size_t operator""_MiB(unsigned long long n) {
  return static_cast<std::size_t>(n) << 20;
}

std::string repeated_text(std::string_view text, std::size_t times) {
  std::string all;
  all.reserve(text.size() * times);
  for (std::size_t i = 0; i < times; ++i)
    all += text;
  return all;
}

/// SET of a value of `size` bytes, whole.
std::string set_of(const std::string& key, std::size_t size) {
  return "*3\r\n$3\r\nSET\r\n$" + std::to_string(key.size()) + "\r\n" + key + "\r\n$" + std::to_string(size) + "\r\n"
      + std::string(size, 'v') + "\r\n";
}

std::uint64_t connected_clients(served_cluster& in, peer_id at) {
  const auto text = in.call(at, {"INFO", "clients"}).text;
  const auto found = text.find("connected_clients:");
  REQUIRE(found != std::string::npos);
  return std::stoull(text.substr(found + 18));
}

} // namespace

TEST_CASE("a RESP bomb is closed upon with Redis's words, the log has them, and it costs no memory") {
  besieged_cluster three;
  auto node = three.observe(three.leader);
  const auto before = node.most_resident_bytes();
  const std::pair<std::string, std::string> bombs[] = {
      {"*2147483647\r\n", "invalid multibulk length"},
      {"*4294967297\r\n", "invalid multibulk length"},
      {"*99999999999999999999\r\n", "invalid multibulk length"},
      {"*-9223372036854775809\r\n", "invalid multibulk length"},
      {"*1\r\n$4294967296\r\n", "invalid bulk length"},
      {"*1\r\n$-1\r\n", "invalid bulk length"},
      {"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$2147483647\r\n", "invalid bulk length"},
      {repeated_text("*1\r\n", 100'000), "expected '$', got '*'"},
      {"*" + std::string(1_MiB, '1'), "too big mbulk count string"},
      {"*1\r\n$" + std::string(1_MiB, '1'), "too big bulk count string"},
      {std::string(4_MiB, 'x'), "too big inline request"},
      {"SET k \"never closed\r\n", "unbalanced quotes in request"},
  };
  for (const auto& [bytes, words] : bombs) {
    CAPTURE(words);
    auto bomb = raw_connection{three.port(three.leader)};
    bomb.say(bytes);
    CHECK_EQ(bomb.hear_all(), "-ERR Protocol error: " + words + "\r\n");
    CHECK(node.logs("why=\"ERR Protocol error: " + words + "\""));
  }
  node.check_grew_at_most(16_MiB, before);
  three.check_unshaken();
}

TEST_CASE("a million tiny commands are answered in order, in little memory") {
  besieged_cluster three;
  auto node = three.observe(three.leader);
  const auto before = node.most_resident_bytes();
  auto client = raw_connection{three.port(three.leader)};
  const auto requests = repeated_text("*1\r\n$4\r\nPING\r\n", 1'000'000);
  const auto expected = repeated_text("+PONG\r\n", 1'000'000);
  auto talker = std::thread{[&] { (void)client.say(requests, 30000); }};
  const auto replies = client.hear(expected.size());
  talker.join();
  CHECK(replies == expected);
  auto crammed = raw_connection{three.port(three.leader)};
  crammed.say("*65536\r\n" + repeated_text("$0\r\n\r\n", 65'536));
  CHECK(crammed.hear(28).starts_with("-ERR unknown command ''"));
  node.check_grew_at_most(24_MiB, before);
  three.check_unshaken();
}

TEST_CASE("3,000 silent clients, and 300 that dribble a byte at a time, take little and keep nobody waiting") {
  TROUPE_NEEDS_FILES(4000);
  besieged_cluster three;
  auto node = three.observe(three.leader);
  const auto before = node.most_resident_bytes();
  const auto files = node.open_files();
  auto silent = std::deque<raw_connection>{};
  for (int i = 0; i < 3000; ++i)
    silent.emplace_back(three.port(three.leader));
  auto slow = std::deque<raw_connection>{};
  for (int i = 0; i < 300; ++i)
    slow.emplace_back(three.port(three.leader));
  CHECK(becomes_true([&] { return connected_clients(three, three.leader) >= 3300; }));
  for (const char byte : std::string{"PING\r\n"}) {
    for (auto& each : slow)
      each.say({&byte, 1});
    CHECK(three.good.is_served());
  }
  for (auto& each : slow)
    CHECK_EQ(each.hear(7), "+PONG\r\n");
  // About 10 KiB each: CAF's buffers, and what the gateway knows of it.
  node.check_grew_at_most(64_MiB, before);
  silent.clear();
  slow.clear();
  CHECK(becomes_true([&] { return node.open_files() < files + 10; }));
  three.check_unshaken();
}

TEST_CASE("commands that never end: who holds most is told BUSY, and the sum is bounded") {
  besieged_cluster three{{"--max-input-all", "32MiB"}};
  auto node = three.observe(three.leader);
  const auto before = node.most_resident_bytes();
  auto hogs = std::deque<raw_connection>{};
  for (int i = 0; i < 40; ++i) {
    hogs.emplace_back(three.port(three.leader));
    const auto whole = set_of("k", 4_MiB);
    hogs.back().say(whole.substr(0, whole.size() - 1));
  }
  // The node reads large values at a pace. A command that ended now would make room for those still in their sockets.
  REQUIRE(becomes_true([&] { return std::ranges::count_if(hogs, &raw_connection::has_news) >= 32; }));
  CHECK(node.logs("why=\"BUSY too much input of all clients is waiting"));
  // The bound, as much again because a string grows by doubling, and as much again for holes that the allocator leaves
  // (65 to 82 MiB in a dozen runs); and what each is read with. Without the bound it would be 160 MiB and more.
  node.check_grew_at_most(3 * 32_MiB + 8_MiB, before);
  int busy = 0;
  for (auto& hog : hogs) {
    hog.say("\n");
    const auto reply = hog.hear(5);
    CHECK((reply == "+OK\r\n" || reply == "-BUSY"));
    busy += reply == "-BUSY" ? 1 : 0;
  }
  CHECK(busy >= 32);
  auto usual = raw_connection{three.port(three.leader)};
  usual.say(set_of("k", 3_MiB));
  CHECK_EQ(usual.hear(5), "+OK\r\n");
  three.check_unshaken();
}

TEST_CASE("clients that ask for large values and never read cost a few values each, and are given up") {
  besieged_cluster three{{"--client-keepalive", "3s", "--output-pause", "64KiB"}};
  auto node = three.observe(three.leader);
  auto setter = raw_connection{three.port(three.leader)};
  setter.say(set_of("big", 1_MiB));
  CHECK_EQ(setter.hear(5), "+OK\r\n");
  const auto before = node.most_resident_bytes();
  const auto files = node.open_files();
  auto deaf = std::deque<raw_connection>{};
  for (int i = 0; i < 50; ++i) {
    deaf.emplace_back(three.port(three.leader));
    deaf.back().say(repeated_text("GET big\r\n", 1000), 100);
  }
  CHECK(becomes_true([&] { return node.open_files() < files + 5; }));
  CHECK(node.logs("why=\"it was gone before it took its replies\""));
  // Each: four values that were expected to be small, because none had been seen; each once as an answer and, on a busy
  // machine all at the same time, up to twice in the buffer it is sent from, which grows by doubling.
  node.check_grew_at_most(50 * 4 * 3_MiB, before);
  three.check_unshaken();
}

TEST_CASE("clients that vanish leave nothing behind") {
  besieged_cluster three;
  auto node = three.observe(three.leader);
  const auto files = node.open_files();
  const auto port = three.port(three.leader);
  for (int i = 0; i < 300; ++i) {
    auto rude = raw_connection{port};
    rude.say(i % 3 == 0 ? "SET k 1\r\nGET k\r\nSE" : i % 3 == 1 ? "*2\r\n$3\r\nGET\r\n$1000\r\nx" : "");
    if (i % 2 == 0)
      rude.vanish();
  }
  CHECK(becomes_true([&] { return node.open_files() < files + 5; }));
  // Seen by one who has come since.
  CHECK(becomes_true([&] { return connected_clients(three, three.leader) < 10; }));
  three.check_unshaken();
}

TEST_CASE("a client that ends its input right after its commands hears all of its answers, and then the end") {
  auto three = served_cluster{};
  for (const auto id : {three.leader, three.follower}) {
    auto brief = raw_connection{three.port(id)};
    brief.say(repeated_text("SET k 1\r\nGET k\r\nPING\r\n", 500));
    brief.end_input();
    CHECK(brief.hear_all() == repeated_text("+OK\r\n$1\r\n1\r\n+PONG\r\n", 500));
    CHECK_FALSE(brief.was_reset);
  }
  auto large = raw_connection{three.port(three.leader)};
  large.say(set_of("big", 4_MiB) + repeated_text("GET big\r\n", 8) + "GET half of a comm");
  large.end_input();
  CHECK_EQ(large.hear_all().size(), 5 + 8 * ("$4194304\r\n"s.size() + 4_MiB + 2));
  auto silent = raw_connection{three.port(three.leader)};
  silent.end_input();
  CHECK_EQ(silent.hear_all(), "");
  CHECK(becomes_true([&] { return connected_clients(three, three.leader) < 3; })); // Ours and the cluster's own.
}
