// Nodes of release 0.1 and today's in one cluster. `script/soak upgrade` builds the old program and runs these.
#include "tests/process/chance.hpp"
#include "tests/process/growing_cluster.hpp"
#include "tests/process/real_cluster.hpp"
#include "tests/process/token_load.hpp"

#include <cstdio>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

const char* old_program() {
  const char* path = ::getenv("TROUPE_OLD_PROGRAM");
  if (path == nullptr)
    std::puts("skipped: this test needs the program of release 0.1 in TROUPE_OLD_PROGRAM (script/soak upgrade)");
  return path;
}

} // namespace

TEST_CASE("three nodes of an older program are replaced one by one under load, and nothing acknowledged is lost") {
  const char* old = old_program();
  if (old == nullptr)
    return;
  seeded_dice dice;
  INFO(dice.words());
  growing_cluster three{3, quick_elections({"--segment-size", "1MiB"}), old};
  INFO(three.log_tails());
  token_load load{three.doors(), 8, dice.seed};
  three.cluster.change_program(troupe_program);
  for (auto& each : three.cluster.members()) {
    REQUIRE_MESSAGE(load.is_served(fault_patience), "before node ", each.id.value(), " is replaced");
    each.process->send_signal(SIGTERM);
    REQUIRE(each.process->wait(15s));
    REQUIRE_MESSAGE(load.is_served(fault_patience), "without node ", each.id.value());
    three.start(each.id);
    // It is there for good: the next one goes only when this one has its entries.
    REQUIRE(comes_true(
        [&] {
          const auto lead = three.cluster.leader();
          const auto one = three.cluster.status_of(each.id);
          return lead && one && one->leader == lead->id && one->applied.value() + 1000 > lead->applied.value();
        },
        fault_patience));
    if (each.id != peer_id{3})
      require_end(three.tool(1, {"member", "add", "4", to_string(three.node(4).peer)}), 1,
                  "node " + std::to_string(each.id.value() + 1) + " is too old");
  }
  three.await_all(1);
  three.join(4, 1);
  three.join(5, 4);
  REQUIRE(load.is_served(fault_patience));
  const auto wrong = load.judge();
  REQUIRE_MESSAGE(wrong.empty(), wrong, load.tally());
  say_progress(load.tally());
  three.cluster.kill_hard(peer_id{1});
  three.cluster.change_program(old);
  CHECK(three.cluster.start(peer_id{1}, fault_patience).has_value());
  CHECK(three.node(1).process->wait(15s).value().code == 5);
}

TEST_CASE("a dead member that ran an older program is replaced") {
  const char* old = old_program();
  if (old == nullptr)
    return;
  growing_cluster three{3, quick_elections(), old};
  three.set(peer_id{3}, "k", "v");
  three.kill_all();
  three.cluster.change_program(troupe_program);
  three.start(peer_id{1});
  three.start(peer_id{2});
  CHECK(three.get(peer_id{1}, "k") == "v");
  three.node(3).data_directory += "-new";
  three.join(3, 1, {"replace"});
  CHECK(three.get(peer_id{3}, "k") == "v");
}

TEST_CASE("a new node joins two of an older program that have served without it") {
  const char* old = old_program();
  if (old == nullptr)
    return;
  real_cluster three{3, quick_elections(), old};
  INFO(three.log_tails());
  three.start(peer_id{1});
  three.start(peer_id{2});
  three.set(peer_id{1}, "k", "v");
  three.cluster.change_program(troupe_program);
  three.start(peer_id{3});
  CHECK(three.get(peer_id{3}, "k") == "v");
}
