// Real nodes under a resource limit, and commands with large effects.
#include "tests/process/growing_cluster.hpp"
#include "tests/support/sanitized.hpp"
#include "troupe/dice.hpp"

#include <sys/resource.h>

#include <array>

namespace troupe::memory_limit_test {

namespace {

using words = std::vector<std::string>;

/// The nodes inherit the limit.
void start_under_limit(real_cluster& three) {
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_DATA, &before) == 0);
  const rlimit limit{std::min(rlim_t{512} << 20, before.rlim_max), before.rlim_max};
  if (!testing::is_sanitized())
    REQUIRE(::setrlimit(RLIMIT_DATA, &limit) == 0);
  const auto wrong = three.cluster.start_all(fault_patience);
  REQUIRE(::setrlimit(RLIMIT_DATA, &before) == 0);
  REQUIRE_MESSAGE(!wrong, *wrong, three.log_tails());
  three.await_level();
  require_end(run_to_end({"status", "--at", to_string(three.doors().front()), "--wait", "--timeout", "60s"}), 0);
}

constexpr std::array tags{"{a}", "{b}", "{c}"};

/// Together these would take several GiB.
std::vector<words> large_effects(dice& chance) {
  std::string tag;
  const auto key = [&] { return tag + std::to_string(chance.below(60)); };
  const auto offset = [&] { return std::to_string(chance.below(16'000'000)); };
  const auto growing = [&]() -> words {
    switch (chance.below(4)) {
    case 0: return {"SETBIT", key(), "120000000", "1"};
    case 1: return {"COPY", tag, key(), "REPLACE"};
    case 2: return {"BITOP", "OR", key(), tag, key()};
    default: return {"SETRANGE", key(), offset(), "x"};
    }
  };
  std::vector<words> all;
  for (int step = 0; step < 200; ++step) {
    tag = tags.at(chance.below(tags.size()));
    const auto kind = chance.below(20);
    if (kind == 0) {
      all.push_back({"EVAL", "for i=1,50 do redis.call('setrange',KEYS[1]..i,ARGV[1],'x') end", "1", tag, offset()});
    } else if (kind == 1) {
      all.push_back({"MULTI"});
      for (auto left = chance.below(50); left > 0; --left)
        all.push_back(growing());
      all.push_back({"EXEC"});
    } else {
      all.push_back(kind < 6 ? words{"DEL", key(), key(), key()} : growing());
    }
  }
  return all;
}

void survive_large_effects(const words& flags) {
  constexpr std::uint64_t seed = 1;
  CAPTURE(seed);
  dice chance{seed};
  real_cluster three{3, flags};
  start_under_limit(three);
  three.set(peer_id{1}, "kept", "1");
  for (const auto* tag : tags)
    REQUIRE(three.call(peer_id{1}, {"SETRANGE", tag, "4000000", "x"}).number == 4'000'001);
  auto client = resp_client::connect(three.cluster.at(peer_id{2}).client, fault_patience);
  const auto replies = client.call_all(large_effects(chance), fault_patience);
  CHECK(std::ranges::any_of(replies, [](const resp_reply& each) { return each.is_error("OOM"); }));
  CHECK_MESSAGE(std::ranges::none_of(replies, &resp_reply::is_lost), three.log_tails());
  for (const auto& each : three.cluster.members())
    CHECK(three.get(each.id, "kept") == "1");

  three.kill_all();
  start_under_limit(three);
  for (const auto& each : three.cluster.members())
    CHECK(three.get(each.id, "kept") == "1");
  CHECK(comes_true([&] { return three.call(peer_id{3}, {"FLUSHALL"}).is_ok(); }));
  three.set(peer_id{3}, "again", "1");
}

} // namespace

TEST_CASE("Random commands with large effects end no node, and the full cluster starts again") {
  survive_large_effects({"--max-memory", "48MiB"});
}

TEST_CASE("Random commands with large effects end no node that takes snapshots meanwhile") {
  survive_large_effects({"--max-memory", "48MiB", "--snapshot-log-entries", "20", "--snapshot-ratio", "0"});
}

TEST_CASE("The log's window shrinks with the memory limit") {
  real_cluster one{1, {"--max-memory", "16MiB"}};
  one.start_all();
  for (int writes = 0; writes < 100; ++writes)
    one.set(peer_id{1}, "k", std::string(200'000, 'v'));
  const auto info = one.info(peer_id{1});
  constexpr std::string_view field = "mem_not_counted_for_evict:";
  CHECK(std::stoull(info.substr(info.find(field) + field.size())) < (10U << 20));
}

TEST_CASE("Random commands with large effects end no sharded node, and the full cluster starts again") {
  survive_large_effects({"--max-memory", "48MiB", "--sharded"});
}

} // namespace troupe::memory_limit_test
