// What a node counts of its commands: statistics, SLOWLOG, LATENCY, and the text of INFO.
#include "app/admin/info.hpp"
#include "app/connection/dispatch.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace troupe::resp;
using namespace std::string_literals;

TEST_CASE("a histogram tells how long calls took, at most an eighth too long") {
  auto calls = latency_histogram{};
  for (std::uint64_t i = 1; i <= 1000; ++i)
    calls.add(i);
  for (const auto percent : {1.0, 50.0, 99.0, 99.9, 100.0}) {
    const auto exact = static_cast<std::uint64_t>(percent * 10);
    CHECK(calls.percentile(percent) >= exact);
    CHECK(calls.percentile(percent) <= exact + exact / 8);
  }
  const auto steps = calls.doublings();
  CHECK(steps.front() == std::pair<std::uint64_t, std::uint64_t>{1, 1});
  CHECK(steps.back() == std::pair<std::uint64_t, std::uint64_t>{1024, 1000});
  calls.add(std::uint64_t{1} << 60);
  CHECK(calls.doublings().back().second == 1001);
}

TEST_CASE("commands are counted by number, and errors by their code words") {
  auto records = node_state{all_commands()};
  const auto get = all_commands().find("get")->number;
  const auto config_get = all_commands().find(std::vector<std::string_view>{"config", "GET"})->number;
  records.statistics.answered(get, 100, false, true);
  records.statistics.answered(get, 300, true, true);
  records.statistics.answered(config_get, 5, false, false);
  records.statistics.rejected(get);
  records.statistics.error("-WRONGTYPE Operation\r\n");
  records.statistics.error("ERR syntax error");
  records.statistics.error("ERR no such key");
  const auto text = info_text({}, records, "commandstats errorstats latencystats ", 0);
  CHECK(text
        == "# Commandstats\r\n"
           "cmdstat_get:calls=2,usec=400,usec_per_call=200.00,rejected_calls=1,failed_calls=1\r\n"
           "cmdstat_config|get:calls=1,usec=5,usec_per_call=5.00,rejected_calls=0,failed_calls=0\r\n"
           "\r\n# Errorstats\r\nerrorstat_ERR:count=2\r\nerrorstat_WRONGTYPE:count=1\r\n"
           "\r\n# Latencystats\r\nlatency_percentiles_usec_get:p50=103.000,p99=319.000,p99.9=319.000\r\n");
  records.statistics.look(1'000'000);
  CHECK(records.statistics.calls_per_second() == 3);
  records.statistics.reset();
  CHECK(records.statistics.total_calls() + records.statistics.total_errors() == 0);
  CHECK(info_text({}, records, "commandstats ", 0) == "# Commandstats\r\n");
}

TEST_CASE("avg_ttl is the mean time to live of the keys that have one, over all stores") {
  auto records = node_state{all_commands()};
  for (const std::int64_t deadline : {11'000, 31'000}) {
    auto store = troupe::kv::store{};
    auto& all = store.state().all;
    all.begin_entry(1, 1000);
    all.at(0).put("stays", "1");
    all.at(0).put("goes", "1");
    all.at(0).set_deadline("goes", 99'000);
    all.at(0).set_deadline("goes", deadline);
    store.add_statistics(records.stores);
  }
  records.store_time = 2000;
  CHECK(info_text({}, records, "keyspace ", 0) == "# Keyspace\r\ndb0:keys=4,expires=2,avg_ttl=19000\r\n");
}

TEST_CASE("INFO tells the sections that were asked for, the usual ones, or all") {
  auto records = node_state{all_commands()};
  const auto status = node_status{};
  const auto has = [](const std::string& text, std::string_view part) { return text.find(part) != text.npos; };
  auto store = troupe::kv::store{};
  auto& all = store.state().all;
  all.begin_entry(1, 1000);
  all.at(0).put("a", "1");
  all.at(2).put("b", "1");
  store.add_statistics(records.stores);
  CHECK(info_text(status, records, "keyspace ", 0)
        == "# Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0\r\ndb2:keys=1,expires=0,avg_ttl=0\r\n");
  CHECK(info_text(status, records, "nothing ", 0) == "");
  const auto usual = info_text(status, records, "", 0);
  CHECK(std::count(usual.begin(), usual.end(), '#') == 13);
  for (const auto* line : {"\r\nconnected_clients:0\r\n", "\r\nused_memory:", "\r\nmaxmemory_policy:noeviction\r\n",
                           "\r\nexpired_keys:0\r\n", "\r\nraft_role:", "\r\nrdb_bgsave_in_progress:0\r\n"})
    CHECK_MESSAGE(has(usual, line), line);
  CHECK_FALSE(has(usual, "# Commandstats"));
  CHECK(has(info_text(status, records, "all ", 0), "# Commandstats"));
}

TEST_CASE("SLOWLOG keeps the newest commands, with as much of their arguments as Redis shows") {
  using texts = std::vector<std::string>;
  const auto shown = [](const std::vector<std::string_view>& arguments) { return shown_arguments(arguments); };
  CHECK(shown({"set", "", std::string(128, 'x')}) == texts{"set", "", std::string(128, 'x')});
  CHECK(shown({"set", "", std::string(200, 'x')}).back() == std::string(128, 'x') + "... (72 more bytes)");
  CHECK(shown(std::vector<std::string_view>(32, "a")) == texts(32, "a"));
  const auto many = shown(std::vector<std::string_view>(40, "a"));
  CHECK(many.size() == 32);
  CHECK(many.back() == "... (9 more arguments)");
  auto slow = slow_log{};
  for (auto i = 0; i < 5; ++i)
    slow.add({0, i, 20'000, "*1\r\n$200\r\n" + std::string(200, 'x') + "\r\n", "127.0.0.1:9", ""}, 3);
  CHECK(slow.entries().front().arguments() == shown({std::string(200, 'x')}));
  CHECK(slow.entries().size() == 3);
  CHECK(slow.entries().front().id == 4);
  slow.clear();
  slow.add({}, 3);
  CHECK(slow.entries().front().id == 5);
}

TEST_CASE("LATENCY keeps the longest of each second") {
  auto events = latency_events{};
  events.add("command", {10, 20});
  events.add("command", {10, 30});
  events.add("command", {12, 5});
  const auto* found = events.find("command");
  REQUIRE(found != nullptr);
  CHECK(found->samples.size() == 2);
  CHECK(found->samples.front().milliseconds == 30);
  CHECK(found->longest == 30);
  CHECK(latency_graph("command", *found, 75)
        == "command - high 30 ms, low 5 ms (all time high 30 ms)\n" + std::string(80, '-')
            + "\n# \n| \n| \n|_\n\n11\nmm\n");
  CHECK(latency_report(events, 1).find("command: in 2 seconds, on average 17 ms, at most 30 ms\n")
        != std::string::npos);
  for (auto i = 0; i < 300; ++i)
    events.add("command", {20 + i, 1});
  CHECK(events.find("command")->samples.size() == 160);
  CHECK(events.forget("command"));
  CHECK_FALSE(events.forget("command"));
}
