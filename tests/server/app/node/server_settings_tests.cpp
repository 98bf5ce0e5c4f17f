// CONFIG: what is shown, what is taken, and how Redis 7.0.15 words what is not.
#include "app/node/server_settings.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace troupe::resp;
using views = std::vector<std::string_view>;

namespace {

std::string set_all(server_settings& all, const views& names_and_values) {
  return all.set(names_and_values);
}

std::string config_error(std::string_view name, std::string_view why) {
  return std::string{"ERR CONFIG SET failed (possibly related to argument '"}.append(name).append("') - ").append(why);
}

} // namespace

TEST_CASE("parameters stand in order of their names, and every default may be set again") {
  const auto all = all_parameters();
  CHECK(std::is_sorted(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.name < b.name; }));
  auto settings = server_settings{};
  for (const auto& each : all) {
    if (each.use == treatment::fixed || each.use == treatment::guarded)
      continue;
    CHECK_MESSAGE(set_all(settings, {each.name, each.fallback}) == "", each.name);
    CHECK_MESSAGE(settings.value_of(each.name) == each.fallback, each.name);
  }
}

TEST_CASE("CONFIG GET takes patterns, old names and any case, and shows a name as it was written") {
  const auto settings = server_settings{{{"port", "7001"}}};
  using pairs = server_settings::pairs;
  CHECK(settings.matching(views{"PORT", "port"}) == pairs{{"PORT", "7001"}});
  CHECK(settings.matching(views{"hash-max-*-value"})
        == pairs{{"hash-max-listpack-value", "64"}, {"hash-max-ziplist-value", "64"}});
  CHECK(settings.matching(views{"h[yz]", "nothing"}) == pairs{{"hz", "10"}});
  CHECK(settings.matching(views{"*"}).size() > 190);
}

TEST_CASE("CONFIG SET takes all pairs or none") {
  auto settings = server_settings{};
  CHECK(set_all(settings, {"timeout", "5", "hz", "x"})
        == config_error("hz", "argument couldn't be parsed into an integer"));
  CHECK(settings.value_of("timeout") == "0");
  CHECK(set_all(settings, {"timeout", "5", "foo", "x"})
        == "ERR Unknown option or number of arguments for CONFIG SET - 'foo'");
  CHECK(set_all(settings, {"timeout", "5", "TIMEOUT", "6"}) == config_error("TIMEOUT", "duplicate parameter"));
  CHECK(set_all(settings, {"hash-max-ziplist-entries", "3", "hash-max-listpack-entries", "4"}) == "");
  CHECK(settings.value_of("hash-max-ziplist-entries") == "4");
  CHECK(set_all(settings, {"timeout", "5", "slowlog-log-slower-than", "-1", "requirepass", "secret"}) == "");
  CHECK(settings.now().idle_time == std::chrono::seconds{5});
  CHECK(settings.now().slower_than == -1);
  CHECK(settings.now().password == "secret");
}

TEST_CASE("bad values get Redis's errors") {
  auto settings = server_settings{{}, 5000};
  const auto refuses = [&](std::string_view name, std::string_view value, std::string_view why) {
    CHECK(set_all(settings, {name, value}) == config_error(name, why));
  };
  refuses("port", "70000", "argument must be between 0 and 65535 inclusive");
  refuses("databases", "16", "can't set immutable config");
  refuses("dir", "/", "can't set protected config: no client command names a file on the server; use troupe backup");
  refuses("appendonly", "maybe", "argument must be 'yes' or 'no'");
  refuses("appendfsync", "maybe", "argument(s) must be one of the following: everysec, always, no");
  refuses("maxmemory", "1x", "argument must be a memory value");
  refuses("maxmemory-clients", "-1%", "argument must be a memory or percent value");
  refuses("save", "3600 1 300", "Invalid save parameters");
  refuses("client-output-buffer-limit", "normal 1 1", "Wrong number of arguments in buffer limit configuration.");
  refuses("client-output-buffer-limit", "foo 1 1 1", "Invalid client class specified in buffer limit configuration.");
  refuses("oom-score-adj-values", "1 2 3333", "Invalid oom-score-adj-values, elements must be between -2000 and 2000.");
  refuses("latency-tracking-info-percentiles", "101",
          "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]");
  refuses("notify-keyspace-events", "KY", "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
  refuses("maxclients", "5001",
          "The operating system is not able to handle the specified number of clients, try with 5000");
}

TEST_CASE("values are shown as Redis shows them") {
  auto settings = server_settings{};
  const auto shows = [&](std::string_view name, std::string_view given, std::string_view shown) {
    CHECK(set_all(settings, {name, given}) == "");
    CHECK(settings.value_of(name) == shown);
  };
  shows("active-defrag-ignore-bytes", "1k", "1000");
  shows("repl-backlog-size", "1k", "16384");
  shows("active-defrag-ignore-bytes", "2KB", "2048");
  shows("hz", "100000", "500");
  shows("appendfsync", "EVERYSEC", "everysec");
  shows("save", "3600 1  300 100", "3600 1 300 100");
  shows("client-output-buffer-limit", "replica 256mb 64mb 60",
        "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60");
}

TEST_CASE("what Troupe cannot do is refused with a sentence of its own, unless it changes nothing") {
  auto settings = server_settings{};
  CHECK(set_all(settings, {"maxmemory", "100mb"}) == "");
  CHECK(settings.now().max_memory == 100u << 20);
  CHECK(set_all(settings, {"maxmemory-policy", "noeviction"}) == "");
  CHECK(set_all(settings, {"maxmemory-policy", "ALLKEYS-lru"}) == "");
  CHECK(settings.now().policy == troupe::kv::eviction_policy::allkeys_lru);
  CHECK(set_all(settings, {"maxmemory-policy", "lru"}).find("allkeys-lru") != std::string::npos);
  for (const auto& each : all_parameters())
    CHECK_MESSAGE((each.use == treatment::unable) == !each.why.empty(), each.name);
}
