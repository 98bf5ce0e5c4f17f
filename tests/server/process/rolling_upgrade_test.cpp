// Clusters of the last release upgrade to today's program, and go back.
// tests/release/released builds the old program and runs these tests with --no-skip, so the label `process` leaves them
// out.
#include "app/health/version.hpp"
#include "app/protocol/slots.hpp"
#include "tests/server/process/chance.hpp"
#include "tests/server/process/real_cluster.hpp"
#include "tests/server/process/token_load.hpp"
#include "tests/support/certificates.hpp"

#include <cstdio>

namespace troupe {

namespace {

struct old_cluster {
  std::string version; ///< As its nodes report it.
  feature_level level;
  bool is_sharded = false; ///< Its links then require TLS, too.
};

/// Three nodes whose programs are exchanged while clients write.
class rolling_cluster {
public:
  /// Frequent snapshots and state hashes make each release read, and agree with, what the other one wrote.
  rolling_cluster(const old_cluster& old, const std::string& program, std::vector<std::string> more_flags = {})
      : nodes{3,
              quick_elections({"--snapshot-log-entries", "500", "--snapshot-ratio", "0", "--trailing-entries", "100",
                               "--state-hash-entries", "50"})},
        old_{old}, more_flags_{std::move(more_flags)} {
    for (const auto& each : nodes.cluster.members())
      REQUIRE_MESSAGE(starts(each.id, program), nodes.log_tails());
    await_all(nodes.await_leader());
    for (const auto& each : nodes.cluster.members())
      REQUIRE(comes_true([&] { return nodes.await_status(each.id).promised_level == old.level; }));
    load.emplace(nodes.doors(), 4, dice.seed);
  }

  /// Starts a node, and returns whether it becomes ready.
  [[nodiscard]] bool starts(peer_id id, const std::string& program) {
    auto& node = nodes.cluster.at(id);
    auto flags = nodes.cluster.flags(node);
    flags.insert(flags.end(), more_flags_.begin(), more_flags_.end());
    if (old_.is_sharded) {
      flags.insert(flags.end(), {"--sharded", "--tls", "require", "--tls-clients", "allow"});
      flags = testing::flags_of(authority_.write(node.data_directory + "-tls", authority_.node(id.value())), flags);
    }
    std::string why;
    node.connection.close();
    node.process = child_process::start(program, flags, node.log, {}, why);
    REQUIRE_MESSAGE(node.process, why);
    return node.process->read_line(fault_patience).has_value();
  }

  program_end tool(peer_id at, std::vector<std::string> command) {
    command.insert(command.end(), {"--at", to_string(nodes.cluster.at(at).client)});
    return run_to_end(command);
  }

  /// Returns whether `troupe status` of that program shows a node's release.
  [[nodiscard]] bool shows_release(const std::string& program, peer_id at, const std::string& version) {
    std::string why;
    auto status = child_process::start(program, {"status", "--at", to_string(nodes.cluster.at(at).client)},
                                       nodes.scratch / "status.err", {}, why);
    REQUIRE_MESSAGE(status, why);
    while (const auto line = status->read_line(fault_patience))
      if (*line == "version   " + version)
        return true;
    return false;
  }

  /// Restarts a node with `program`, while the others go on serving.
  void restart_with(peer_id id, const std::string& program) {
    auto& process = *nodes.cluster.at(id).process;
    process.send_signal(SIGTERM);
    REQUIRE(process.wait(fault_patience).value().words() == "exit code 0");
    REQUIRE(load->is_served(fault_patience));
    REQUIRE(starts(id, program));
    await_all(id);
  }

  void lead(peer_id id) {
    REQUIRE(comes_true([&] {
      const auto leader = nodes.await_leader();
      if (leader != id)
        static_cast<void>(tool(leader, {"transfer", "--to", text_of(id)}));
      return leader == id;
    }));
  }

  /// Makes a node the leader, writes a value of each type, and waits until that node has them in a snapshot.
  /// In a sharded cluster they are in one shard, which then moves to the next group.
  void lead_and_write(peer_id id) {
    lead(id);
    const auto round = std::to_string(++rounds_);
    // Each command may run twice with the same result.
    const std::vector<std::vector<std::string>> writes{
        {"HSET", "{k}hash", round, round},
        {"SADD", "{k}set", round},
        {"ZADD", "{k}zset", round, round},
        {"SORT", "{k}set", "STORE", "{k}list"},
        {"XGROUP", "CREATE", "{k}stream", round, "0", "MKSTREAM"},
        {"XADD", "{k}stream", round + "-1", "field", round},
        {"EVAL", "redis.call('SADD', KEYS[1], ARGV[1])", "1", "{k}scripted", round},
        {"HPEXPIREAT", "{k}hash", "4102444800000", "FIELDS", "1", round},
        {"SET", "{k}expiring", round, "PXAT", "4102444800000"},
        {"SET", "{k}large", large_value()},
        {"ACL", "SETUSER", "user-" + round, "on", "nopass", "~*", "+get"}};
    for (const auto& each : writes)
      static_cast<void>(reply_to(id, each)); // `check_data` finds a write that failed.
    if (old_.is_sharded)
      return move_and_await_snapshot(id, std::to_string(1 + rounds_ % 3));
    const auto written = nodes.await_status(id).applied;
    REQUIRE(comes_true([&] { return nodes.await_status(id).snapshot >= written; }));
  }

  /// Checks at every node what `lead_and_write` has written so far.
  void check_data() {
    for (const auto& each : nodes.cluster.members()) {
      CAPTURE(each.id.value());
      CHECK(reply_to(each.id, {"HLEN", "{k}hash"}).number == rounds_);
      CHECK(reply_to(each.id, {"SCARD", "{k}set"}).number == rounds_);
      CHECK(reply_to(each.id, {"ZCARD", "{k}zset"}).number == rounds_);
      CHECK(reply_to(each.id, {"LLEN", "{k}list"}).number == rounds_);
      CHECK(reply_to(each.id, {"XLEN", "{k}stream"}).number == rounds_);
      CHECK(std::ssize(reply_to(each.id, {"XINFO", "GROUPS", "{k}stream"}).elements) == rounds_);
      CHECK(reply_to(each.id, {"PEXPIRETIME", "{k}expiring"}).number == 4'102'444'800'000);
      CHECK((reply_to(each.id, {"GET", "{k}large"}).text == large_value()));
      CHECK(std::ssize(reply_to(each.id, {"ACL", "USERS"}).elements) == rounds_ + 1);
      CHECK(reply_to(each.id, {"SCARD", "{k}scripted"}).number == rounds_);
      CHECK(reply_to(each.id, {"HPEXPIRETIME", "{k}hash", "FIELDS", "1", std::to_string(rounds_)}).elements.at(0).number
            == 4'102'444'800'000);
    }
  }

  /// Runs a transaction whose read passes the limit of a reply. Returns whether its write has had an effect.
  [[nodiscard]] bool splits_transaction(peer_id at) {
    const auto round = std::to_string(rounds_);
    std::vector<std::string> read(60, "{k}large");
    read.front() = "MGET";
    resp_reply reply;
    const auto is_decided = [&] {
      auto client = resp_client::connect(nodes.cluster.at(at).client, fault_patience);
      const auto ask = [&](const std::vector<std::string>& command) { return client.call(command, fault_patience); };
      if (!ask({"MULTI"}).is_ok() || ask(read).text != "QUEUED" || ask({"SADD", "{k}split", round}).text != "QUEUED")
        return false;
      reply = ask({"EXEC"});
      return reply.is_error("EXECABORT") || !reply.elements.empty();
    };
    REQUIRE_MESSAGE(comes_true(is_decided), reply.text);
    return reply_to(at, {"SISMEMBER", "{k}split", round}).number == 1;
  }

  seeded_dice dice;
  real_cluster nodes;
  std::optional<token_load> load;

private:
  static std::string text_of(peer_id id) { return std::to_string(id.value()); }

  void await_all(peer_id at) {
    const auto waited = tool(at, {"status", "--wait", "--timeout", "100s"});
    REQUIRE_MESSAGE(waited.end.code != 1, waited.err); // Code 3 only means that an election has begun since.
  }

  void move_and_await_snapshot(peer_id at, const std::string& group) {
    const std::vector<std::string> move{"shard", "move", std::to_string(shard_of(slot_of("k"))), group};
    REQUIRE(comes_true([&] { return tool(at, move).end.words() == "exit code 0"; }));
    const auto snapshots = [&] {
      const std::filesystem::directory_iterator all{nodes.cluster.at(at).data_directory + "/groups/" + group
                                                    + "/snapshots"};
      return std::set<std::filesystem::path>{begin(all), end(all)};
    };
    const auto before = snapshots();
    REQUIRE(comes_true(
        [&] { return std::ranges::none_of(snapshots(), [&](const auto& each) { return before.contains(each); }); }));
  }

  /// Returns this round's value of over 1 MiB, which is replicated in pieces.
  [[nodiscard]] std::string large_value() const { return std::string(1'100'000, 'x') + std::to_string(rounds_); }

  /// Repeats a command while elections keep it from a definite reply.
  resp_reply reply_to(peer_id at, const std::vector<std::string>& command) {
    resp_reply reply;
    const auto is_definite = [&] {
      reply = nodes.call(at, command);
      return reply.what == resp_reply::kind::error ? reply.is_error("ERR") || reply.is_error("BUSYGROUP")
                                                   : !reply.is_lost();
    };
    REQUIRE_MESSAGE(comes_true(is_definite), command.front(), ": ", reply.text);
    return reply;
  }

  old_cluster old_;
  std::vector<std::string> more_flags_;
  testing::test_authority authority_;
  int rounds_ = 0;
};

void upgrade_and_go_back(const old_cluster& old) {
  const char* old_program = ::getenv("TROUPE_OLD_PROGRAM");
  if (old_program == nullptr || !std::filesystem::exists(old_program)) {
    std::puts("skipped: this test needs the program of its release in TROUPE_OLD_PROGRAM");
    return;
  }
  rolling_cluster three{old, old_program};
  INFO(three.dice.words());
  INFO(three.nodes.log_tails());
  // Each restarted node leads once, so each release leads followers of the other.
  const auto roll_to = [&](const std::string& program) {
    for (const auto& each : three.nodes.cluster.members()) {
      INFO("node ", each.id.value(), " now runs ", program);
      three.restart_with(each.id, program);
      CHECK((three.nodes.await_status(each.id).version == old.version) == (program == old_program));
      three.lead_and_write(each.id);
      CHECK_FALSE(three.splits_transaction(each.id));
      three.check_data();
    }
  };

  const peer_id first{1};
  three.lead_and_write(first);
  roll_to(troupe_program);
  CHECK(comes_true([&] { return three.shows_release(old_program, first, std::string{release_version}); }));
  roll_to(old_program);

  // Once the feature level has risen, there is no way back. A release of the same level can always return.
  const bool level_rises = old.level < highest_feature_level;
  const auto finish = [&] { return three.tool(first, {"upgrade", "finish"}); };
  const auto at_old_node = finish();
  CHECK(at_old_node.end.words() == "exit code 1");
  CHECK(has(at_old_node.err, "runs an older release"));
  three.restart_with(first, troupe_program);
  if (level_rises)
    CHECK(has(finish().err, "supports only feature level " + std::to_string(old.level)));
  three.restart_with(peer_id{2}, troupe_program);
  three.restart_with(peer_id{3}, troupe_program);
  CHECK(three.nodes.await_status(first).promised_level == old.level);
  const auto newest = "feature level " + std::to_string(highest_feature_level);
  REQUIRE(comes_true([&] { return finish().out == "done: the cluster is at " + newest + "\n"; }));
  CHECK(three.nodes.await_status(first).promised_level == highest_feature_level);
  three.lead_and_write(peer_id{2});
  CHECK_FALSE(three.splits_transaction(first));
  three.check_data();

  const auto wrong = three.load->judge();
  CHECK_MESSAGE(wrong.empty(), wrong, three.load->tally());
  CHECK(three.nodes.cluster.unexpected_end().value_or("") == "");

  three.load.reset();
  three.nodes.cluster.kill_hard(peer_id{3});
  REQUIRE(three.starts(peer_id{3}, old_program) != level_rises);
  if (level_rises)
    CHECK(has(three.nodes.log_tails(), "needs " + newest));
  else
    three.check_data();
}

void upgrade_full_cache(const old_cluster& old) {
  const char* old_program = ::getenv("TROUPE_OLD_PROGRAM");
  if (old_program == nullptr || !std::filesystem::exists(old_program)) {
    std::puts("skipped: this test needs the program of its release in TROUPE_OLD_PROGRAM");
    return;
  }
  rolling_cluster three{old, old_program, {"--max-memory", "32MiB", "--max-memory-policy", "volatile-lru"}};
  INFO(three.nodes.log_tails());
  int written = 0;
  const auto write_pages = [&](peer_id at, int count) {
    for (const auto last = written + count; written < last; ++written)
      REQUIRE(comes_true([&] {
        return three.nodes.call(at, {"SET", "page" + std::to_string(written), std::string(200'000, 'x'), "EX", "9000"})
            .is_ok();
      }));
  };
  write_pages(peer_id{1}, 200);
  for (const std::string& program : {std::string{troupe_program}, std::string{old_program}})
    for (const auto& each : three.nodes.cluster.members()) {
      INFO("node ", each.id.value(), " now runs ", program);
      three.restart_with(each.id, program);
      write_pages(each.id, 30);
      three.lead(each.id);
      write_pages(each.id, 30);
      CHECK(comes_true([&] {
        const auto pages = three.nodes.call(each.id, {"KEYS", "page*"}).elements.size();
        return pages > 20 && pages < 168;
      }));
    }
  CHECK(three.nodes.cluster.unexpected_end().value_or("") == ""); // Different state hashes would end a node.
}

} // namespace

TEST_CASE("A cluster of release 0.9 upgrades node by node under load, and goes back" * doctest::skip()) {
  upgrade_and_go_back({"0.9.0", 7});
}

TEST_CASE("A sharded cluster with TLS of release 0.9 upgrades node by node under load, and goes back"
          * doctest::skip()) {
  upgrade_and_go_back({"0.9.0", 7, true});
}

TEST_CASE("A full cache of release 0.9 upgrades node by node, and goes back" * doctest::skip()) {
  upgrade_full_cache({"0.9.0", 7});
}

} // namespace troupe
