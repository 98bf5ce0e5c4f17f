// Real nodes under a resource limit, and commands with large effects.
#include "tests/server/process/limited_cluster.hpp"
#include "troupe/dice.hpp"

#include <sys/resource.h>

#include <array>
#include <fstream>

namespace troupe::memory_limit_test {

namespace {

using words = std::vector<std::string>;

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
  limited_cluster three{flags, 512};
  three.start_all();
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
  three.start_all();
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
  CHECK(std::stoull(info.substr(info.find(field) + field.size())) < (16U << 20));
}

TEST_CASE("CONFIG SET maxmemory outlasts restarts, until the flag changes") {
  real_cluster one{1};
  auto& node = one.cluster.at(peer_id{1});
  const auto flags_with = [&](const std::string& limit) {
    auto flags = one.cluster.flags(node);
    flags.insert(flags.end(), {"--max-memory", limit});
    return flags;
  };
  const auto limit_after_start = [&](const std::string& flag) {
    if (node.process)
      one.cluster.kill_hard(node.id);
    std::string why;
    node.process = child_process::start(troupe_program, flags_with(flag), node.log, {}, why);
    REQUIRE_MESSAGE(node.process->read_line(fault_patience), one.log_tails());
    one.await_level();
    return std::stoll(one.call(node.id, {"CONFIG", "GET", "maxmemory"}).elements.at(1).text) >> 20;
  };
  CHECK(limit_after_start("16MiB") == 16);
  REQUIRE(one.call(node.id, {"CONFIG", "SET", "maxmemory", "32mb"}).is_ok());
  CHECK(limit_after_start("16MiB") == 32);
  const auto status = one.status(node.id, "table").out;
  CHECK_MESSAGE(has(status, "(32 MiB) overrides --max-memory (16 MiB) at node 1"), status);
  CHECK_MESSAGE(has(status, "node 1  0 bytes  32.0 MiB"), status);
  CHECK(limit_after_start("20MiB") == 20);
  CHECK(limit_after_start("16MiB") == 16);

  one.cluster.kill_hard(node.id);
  std::ofstream{node.data_directory + "/maxmemory"} << "limit 1";
  CHECK(has(run_to_end(flags_with("16MiB")).err, "maxmemory: damaged"));
}

TEST_CASE("An allocation that fails in the gateway ends the process, with its cause") {
  if (testing::is_sanitized())
    return static_cast<void>(std::puts("skipped: this test needs a build without sanitizers"));
  real_cluster one{1, {"--memory-backstop", "no"}};
  one.start_all();
  auto& node = one.cluster.at(one.await_level());
  const rlimit limit{rlim_t{200} << 20, rlim_t{200} << 20};
  REQUIRE(::prlimit(node.process->id(), RLIMIT_DATA, &limit, nullptr) == 0);
  std::vector<resp_client> clients;
  for (int each = 0; each < 8; ++each)
    static_cast<void>(
        clients.emplace_back(resp_client::connect(node.client, fault_patience))
            .call_all({{"MULTI"}, {"SET", "k", std::string(std::size_t{30} << 20, 'x')}}, fault_patience));
  CHECK(node.process->wait(fault_patience).value().words() == "exit code 1");
  CHECK(has(one.log_tails(), "out of memory"));
}

TEST_CASE("Random commands with large effects end no sharded node, and the full cluster starts again") {
  survive_large_effects({"--max-memory", "48MiB", "--sharded"});
}

} // namespace troupe::memory_limit_test
