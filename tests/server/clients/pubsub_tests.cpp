// Publish and subscribe on real nodes: while leaders die, and with clients that ask too much.
#include "app/protocol/reply.hpp"
#include "tests/server/clients/clients.hpp"

#include <csignal>
#include <map>
#include <memory>

namespace troupe::pubsub_tests {

namespace {

std::string array_of(const std::vector<std::string>& words) {
  std::string text;
  reply::append_array(text, words.size());
  for (const auto& each : words)
    reply::append_bulk(text, each);
  return text;
}

std::string read_line(raw_connection& from) {
  std::string line;
  while (!line.ends_with('\n') && !from.ended)
    line += from.hear(1);
  return line;
}

/// `command` is `subscribe` or `psubscribe`.
std::unique_ptr<raw_connection> subscribe(std::uint16_t port, const std::string& command, const std::string& name) {
  auto made = std::make_unique<raw_connection>(port);
  made->say(array_of({command, name}));
  const auto wanted = "*3" + array_of({command, name}).substr(2) + ":1\r\n";
  REQUIRE(made->hear(wanted.size()) == wanted);
  return made;
}

void expect(raw_connection& at, const std::string& wanted) {
  REQUIRE((at.hear(wanted.size()) == wanted));
}

void await_subscribers(served_cluster& nodes, peer_id at, const std::string& channel, std::int64_t count) {
  const auto deadline = std::chrono::steady_clock::now() + testing::longest_wait;
  const auto is_reached = [&] {
    const auto reply = nodes.call(at, {"PUBSUB", "NUMSUB", channel});
    return reply.elements.size() == 2 && reply.elements[1].number == count;
  };
  for (; !is_reached(); ::usleep(20'000))
    REQUIRE(std::chrono::steady_clock::now() < deadline);
}

} // namespace

TEST_CASE("pubsub: subscribers of all nodes receive each message once and in order, while leaders are killed") {
  served_cluster nodes{{"--state-hash-entries", "100"}};
  const std::string script = "return redis.call('publish', 'news', ARGV[1])";
  REQUIRE(!nodes.call(nodes.leader, {"EVAL", script, "0", ""}).is_error()); // A first call may get TRYAGAIN.
  std::map<peer_id, std::unique_ptr<raw_connection>> subscribers;
  for (const auto& each : nodes.cluster.members())
    subscribers[each.id] = subscribe(nodes.port(each.id), "subscribe", "news");
  int number = 0;
  for (int round = 0; round < 3; ++round) {
    const auto leader = nodes.await_leader();
    const peer_id survivor{leader.value() % 3 + 1};
    await_subscribers(nodes, survivor, "news", 3);
    std::string commands;
    std::string wanted;
    for (int i = 0; i < 6000; ++i) {
      const auto text = std::to_string(++number);
      const auto publish = array_of({"PUBLISH", "news", text});
      commands += i % 100 == 1 ? "MULTI\r\n" + publish + "EXEC\r\n"
          : i % 100 == 2       ? array_of({"EVAL", script, "0", text})
                               : publish;
      wanted += array_of({"message", "news", text});
    }
    raw_connection publisher{nodes.port(survivor)};
    publisher.say(std::string_view{commands}.substr(0, commands.size() / 2));
    REQUIRE(read_line(publisher) == ":3\r\n");
    nodes.cluster.kill_hard(leader);
    publisher.say(std::string_view{commands}.substr(commands.size() / 2));
    subscribers.erase(leader);
    for (const auto& [id, each] : subscribers)
      expect(*each, wanted);
    REQUIRE(!nodes.cluster.start(leader, testing::longest_wait));
    subscribers[leader] = subscribe(nodes.port(leader), "subscribe", "news"); // Its replay delivers nothing old.
  }
  REQUIRE(nodes.call(nodes.leader, {"PUBLISH", "news", std::string(3 << 20, 'x')}).number == 3);
  for (const auto& [id, each] : subscribers)
    expect(*each, array_of({"message", "news", std::string(3 << 20, 'x')}));
}

TEST_CASE("pubsub: the cluster drops a frozen node's subscriptions, and that node then closes its subscribers") {
  served_cluster nodes;
  const auto frozen = subscribe(nodes.port(nodes.follower), "subscribe", "news");
  const auto awake = subscribe(nodes.port(nodes.leader), "subscribe", "news");
  nodes.cluster.at(nodes.follower).process->send_signal(SIGSTOP);
  await_subscribers(nodes, nodes.leader, "news", 1);
  CHECK(nodes.call(nodes.leader, {"PUBLISH", "news", "late"}).number == 1);
  nodes.cluster.at(nodes.follower).process->send_signal(SIGCONT);
  CHECK(frozen->hear_all().empty());
  CHECK(frozen->ended);
  expect(*awake, array_of({"message", "news", "late"}));
}

TEST_CASE("pubsub: keyspace events are set through one node, reach another, and outlast a restart") {
  served_cluster nodes;
  REQUIRE(nodes.call(nodes.leader, {"CONFIG", "SET", "notify-keyspace-events", "Ex"}).is_ok());
  nodes.cluster.kill_hard(nodes.follower);
  REQUIRE(!nodes.cluster.start(nodes.follower, testing::longest_wait));
  const auto watcher = subscribe(nodes.port(nodes.follower), "psubscribe", "__key*");
  CHECK(nodes.call(nodes.follower, {"CONFIG", "GET", "notify-keyspace-events"}).elements.at(1).text == "xE");
  REQUIRE(nodes.call(nodes.leader, {"SET", "session", "x", "PX", "20"}).is_ok());
  expect(*watcher, array_of({"pmessage", "__key*", "__keyevent@0__:expired", "session"}));
  CHECK(nodes.call(nodes.follower, {"INFO", "stats"}).text.find("pubsub_patterns:1\r") != std::string::npos);
}

TEST_CASE("pubsub: a subscriber that never reads is closed, and the others miss nothing") {
  served_cluster nodes{{"--max-output", "4MiB"}};
  const auto deaf = subscribe(nodes.port(nodes.follower), "subscribe", "news");
  const auto reader = subscribe(nodes.port(nodes.follower), "subscribe", "news");
  const std::string text(256 << 10, 'x');
  for (int count = 0; nodes.call(nodes.leader, {"PUBLISH", "news", text}).number == 2; ++count) {
    expect(*reader, array_of({"message", "news", text}));
    REQUIRE(count < 400);
  }
  expect(*reader, array_of({"message", "news", text}));
  nodes.check_same_leader();
}

TEST_CASE("pubsub: a million channels are refused at the limits, and the cluster keeps serving") {
  served_cluster nodes;
  std::vector<std::unique_ptr<raw_connection>> clients;
  std::map<std::string, int> errors;
  for (int client = 0; client < 5; ++client) {
    auto& one = *clients.emplace_back(std::make_unique<raw_connection>(nodes.port(nodes.follower)));
    int count = 0;
    for (int first = 200'000 * client; first < 200'000 * (client + 1); first += 10'000) {
      std::vector<std::string> words{"subscribe"};
      std::string wanted;
      for (int i = 0; i < 10'000; ++i) {
        words.push_back(std::to_string(first + i));
        wanted += "*3" + array_of({"subscribe", words.back()}).substr(2) + ":" + std::to_string(count + i + 1) + "\r\n";
      }
      one.say(array_of(words));
      if (const auto line = read_line(one); line.starts_with('-')) {
        ++errors[line.substr(0, 22)];
      } else {
        expect(one, wanted.substr(line.size()));
        count += 10'000;
      }
    }
  }
  CHECK(errors.size() == 2);
  CHECK(errors.contains("-ERR a client may have"));
  CHECK(errors.contains("-ERR the subscriptions"));
  CHECK(nodes.call(nodes.leader, {"PUBLISH", "7", "x"}).number == 1);
  expect(*clients[0], array_of({"message", "7", "x"}));
  clients.clear();
  await_subscribers(nodes, nodes.leader, "400001", 0);
  nodes.check_same_leader();
}

} // namespace troupe::pubsub_tests
