// The memory of a large string goes back to the system in steps, and only when nobody reads the string any more.
#include "app/node/release_queue.hpp"
#include "tests/app/fake_gateway.hpp"
#include "tests/app/resp_text.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace troupe::resp::release_queue_tests {

using namespace std::chrono_literals;
using resp_text::bulk;
using resp_text::request;

namespace {

constexpr std::size_t large_bytes = kv::record::slow_to_free_bytes;
constexpr std::size_t steps = large_bytes / release_queue::step_bytes;

kv::dropped_string string_of(std::size_t size) {
  return std::make_shared<const kv::record>(0, "k", std::string(size, 'x'));
}

struct releasing_node : fake_gateway {
  releasing_node() { REQUIRE_EQ(asks(client, request({"SET", "k", value})), "+OK\r\n"); }

  void does(const words& command) {
    REQUIRE_FALSE(asks(client, request(command)).starts_with('-'));
    for (const auto& each : std::exchange(news, {}))
      step(each);
  }
  /// Only the alarms that the server has asked for wake it.
  void lets_pass(duration time) {
    for (const auto end = passed + time; passed < end; passed += 1ms)
      if (std::erase_if(wake_ups, [this](instant each) { return each <= now(); }) > 0)
        wakes();
  }
  [[nodiscard]] std::size_t queued() { return core.node().dropped.bytes(); }

  std::string value = std::string(large_bytes, 'x');
  std::uint64_t client = client_comes();
};

} // namespace

TEST_CASE("The release queue hands out each byte of a string once, a step at a time") {
  release_queue queue;
  auto string = string_of(large_bytes + 1);
  const auto* const first = string->value().data();
  queue.add(std::move(string), {});
  std::size_t handed_out = 0;
  instant now;
  while (const auto due = queue.due()) {
    now = *due;
    const auto part = queue.step(now);
    CHECK_LE(part.size(), release_queue::step_bytes);
    CHECK((part.empty() || part.data() == first + handed_out));
    handed_out += part.size();
  }
  CHECK_EQ(handed_out, large_bytes + 1);
  CHECK(now == instant{} + (steps + 1) * release_queue::between_steps);
  CHECK_EQ(queue.bytes(), 0);
}

TEST_CASE("The release queue waits for a string's readers, but not for ever") {
  release_queue queue;
  auto string = string_of(large_bytes);
  auto reply = string->shared_value();
  queue.add(std::move(string), {});
  CHECK(queue.step({}).empty());
  REQUIRE(queue.due());

  SUBCASE("the reader ends") {
    reply = {};
    CHECK_EQ(queue.step(instant{} + release_queue::timeout).size(), release_queue::step_bytes);
  }
  SUBCASE("other strings pass it") {
    queue.add(string_of(large_bytes), {});
    const auto part = queue.step({});
    CHECK_EQ(part.size(), release_queue::step_bytes);
    CHECK((part.data() != reply.view().data()));
  }
  SUBCASE("the reader stays") {
    CHECK(queue.step(instant{} + release_queue::timeout).empty());
    CHECK_FALSE(queue.due());
    CHECK_EQ(queue.bytes(), 0);
  }
}

TEST_CASE("A store keeps a bounded amount of dropped strings, however many its node has yet to hear of") {
  releasing_node node;
  std::string pipeline;
  for (int i = 0; i < 40; ++i)
    pipeline += "COPY k copy REPLACE\r\n";
  for (int round = 0; round < 2; ++round) {
    CAPTURE(round);
    node.asks(node.client, pipeline);
    node.asks(node.client, "MULTI\r\n" + pipeline + "EXEC\r\n");
    node.does({"PING"});
    CHECK_EQ(node.queued(), kv::dropped_strings::most_bytes);
    node.lets_pass(1s);
    CHECK_EQ(node.queued(), 0);
  }
}

TEST_CASE("A node frees a large string in steps when it is replaced or deleted") {
  const std::string other(large_bytes - 1, 'y');
  for (const auto& command : std::vector<words>{{"DEL", "k"},
                                                {"GETDEL", "k"},
                                                {"SET", "k", "small"},
                                                {"SET", "k", other},
                                                {"RENAME", "small", "k"},
                                                {"PEXPIRE", "k", "-1"}}) {
    CAPTURE(command.front());
    releasing_node node;
    node.does({"SET", "small", "s"});
    CHECK_EQ(node.queued(), 0);
    node.does(command);
    node.lets_pass(steps * release_queue::between_steps);
    CHECK_EQ(node.queued(), large_bytes);
    node.lets_pass(release_queue::between_steps);
    CHECK_EQ(node.queued(), 0);
  }
}

TEST_CASE("A large string stays whole in a snapshot's view and in a reply") {
  releasing_node node;
  SUBCASE("a view") {
    const auto hash = node.store.state_hash();
    const auto view = node.store.save();
    node.does({"DEL", "k"});
    node.lets_pass(5s);
    kv::store loaded;
    loaded.load(*view);
    CHECK(loaded.state_hash() == hash);
  }
  SUBCASE("a reply") {
    const auto reader = node.client_comes();
    node.says(reader, "GET k\r\n");
    node.turn_ends();
    node.answers(node.answered = node.batches.rbegin()->first);
    node.does({"DEL", "k"});
    node.lets_pass(5s);
    CHECK((node.hears(reader) == bulk(node.value)));
  }
  CHECK_EQ(node.queued(), 0);
}

} // namespace troupe::resp::release_queue_tests
