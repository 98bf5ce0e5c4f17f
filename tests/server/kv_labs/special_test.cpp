// The course's key/value tests that have a script of their own.
#include "tests/server/kv_labs/clerk.hpp"
#include "tests/support/seeds.hpp"

#include <doctest/doctest.h>

#include <deque>

namespace troupe::labs {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t small_log = 1000;

std::string text_of(std::size_t client, int number) {
  return "x " + std::to_string(client) + ' ' + std::to_string(number) + " y";
}

void play_special(service_options options, const std::function<void(kv_service&, clerk&)>& story) {
  over_seeds(20, [&](std::uint64_t seed) {
    kv_service service{seed, options};
    clerk first{service};
    story(service, first);
    service.check_logs();
    service.end();
  });
}

void append_at_speed(kv_service& service, clerk& one) {
  one.check("x", "");
  const auto began = service.runtime().now();
  std::string all;
  for (int number = 0; number < 1000; ++number) {
    one.append("x", text_of(0, number));
    all += text_of(0, number);
  }
  service.expect(service.runtime().now() - began <= 1000 * 100ms / 3, "an append takes over a third of a heartbeat");
  one.check("x", all);
}

void append_from(clerk& one, std::size_t client, int number) {
  if (number < 10)
    one.begin(clerk::verb::append, "k", text_of(client, number),
              [&one, client, number](const auto&) { append_from(one, client, number + 1); });
}

} // namespace

TEST_CASE("3A-2 Speed") {
  play_special({}, append_at_speed);
}

TEST_CASE("3A-5 UnreliableOneKey") {
  play_special({.is_reliable = false}, [](kv_service& service, clerk& first) {
    first.put("k", "");
    std::deque<clerk> clerks;
    for (std::size_t client = 0; client < 5; ++client)
      append_from(clerks.emplace_back(service), client, 0);
    for (auto& each : clerks)
      each.finish();
    const auto value = first.get("k");
    service.expect(value.size() == 50 * text_of(0, 0).size(), "an append is missing or doubled in " + value);
    for (std::size_t client = 0, at = 0; client < clerks.size(); ++client, at = 0)
      for (int number = 0; number < 10; ++number) {
        at = value.find(text_of(client, number), at);
        service.expect(at != value.npos, text_of(client, number) + " is missing or out of order in " + value);
      }
  });
}

TEST_CASE("3A-6 OnePartition") {
  play_special({.servers = 5}, [](kv_service& service, clerk& in_majority) {
    in_majority.put("1", "13");
    const auto leader = service.leader();
    const std::vector minority{leader, (leader + 1) % 5};
    service.partition(minority);
    in_majority.connect({(leader + 2) % 5, (leader + 3) % 5, (leader + 4) % 5});
    in_majority.put("1", "14");
    in_majority.check("1", "14");

    clerk writer{service};
    clerk reader{service};
    writer.connect(minority);
    reader.connect(minority);
    writer.begin(clerk::verb::set, "1", "15");
    reader.begin(clerk::verb::get, "1", {});
    service.runtime().run_for(1s);
    in_majority.check("1", "14");
    in_majority.put("1", "16");
    in_majority.check("1", "16");
    service.expect(!writer.is_idle() && !reader.is_idle(), "an operation completes in the minority");

    service.connect_all();
    writer.connect(service.all_servers());
    reader.connect(service.all_servers());
    service.runtime().run_for(1s);
    writer.finish(3s);
    reader.finish(3s);
    in_majority.check("1", "15");
  });
}

TEST_CASE("3B-1 SnapshotRPC") {
  play_special({.log_limit = small_log}, [](kv_service& service, clerk& one) {
    one.put("a", "A");
    one.check("a", "A");

    service.partition({0, 1});
    one.connect({0, 1});
    for (int i = 0; i < 50; ++i)
      one.put(std::to_string(i), std::to_string(i));
    service.runtime().run_for(1s);
    one.put("b", "B");
    service.check_logs();
    service.expect(service.largest_snapshot_bytes() > 0, "the majority has taken no snapshot");

    service.partition({0, 2});
    one.connect({0, 2});
    one.put("c", "C");
    one.put("d", "D");
    one.check("a", "A");
    one.check("b", "B");
    one.check("1", "1");
    one.check("49", "49");

    service.connect_all();
    one.connect(service.all_servers());
    one.put("e", "E");
    one.check("c", "C");
    one.check("e", "E");
    one.check("1", "1");
  });
}

TEST_CASE("3B-2 SnapshotSize") {
  play_special({.log_limit = small_log}, [](kv_service& service, clerk& one) {
    for (int i = 0; i < 400; ++i) {
      one.put("x", std::to_string(i % 2));
      one.check("x", std::to_string(i % 2));
    }
    const auto bytes = service.largest_snapshot_bytes();
    service.expect(bytes > 0 && bytes <= 500, "the largest snapshot has " + std::to_string(bytes) + " bytes");
  });
}

TEST_CASE("3B-3 Speed") {
  play_special({.log_limit = small_log}, append_at_speed);
}

} // namespace troupe::labs
