// A cluster of release 0.2 upgrades to today's program, and goes back.
// tests/released builds the old program and runs this test with --no-skip, so the label `process` leaves it out.
#include "tests/process/chance.hpp"
#include "tests/process/real_cluster.hpp"
#include "tests/process/token_load.hpp"

#include <cstdio>

namespace troupe {

namespace {

/// Three nodes whose programs are exchanged while clients write.
class rolling_cluster {
public:
  /// Frequent snapshots and state hashes make each release read, and agree with, what the other one wrote.
  explicit rolling_cluster(const std::string& program)
      : nodes{3,
              quick_elections({"--snapshot-log-entries", "500", "--snapshot-ratio", "0", "--trailing-entries", "100",
                               "--state-hash-entries", "50"}),
              program} {
    nodes.start_all();
    nodes.await_leader();
    load.emplace(nodes.doors(), 4, dice.seed);
  }

  /// Restarts a node with `program`, while the others go on serving.
  void restart_with(peer_id id, const std::string& program) {
    auto& process = *nodes.cluster.at(id).process;
    process.send_signal(SIGTERM);
    REQUIRE(process.wait(fault_patience).value().words() == "exit code 0");
    REQUIRE(load->is_served(fault_patience));
    nodes.cluster.change_program(program);
    nodes.start(id);
    const auto waited =
        run_to_end({"status", "--at", to_string(nodes.cluster.at(id).client), "--wait", "--timeout", "100s"});
    REQUIRE_MESSAGE(waited.end.code != 1, waited.err); // Code 3 only means that an election has begun since.
  }

  /// Makes a node the leader, writes a value of each type, and waits until that node has them in a snapshot.
  void lead_and_write(peer_id id) {
    REQUIRE(comes_true([&] {
      const auto leader = nodes.await_leader();
      if (leader != id)
        static_cast<void>(
            run_to_end({"transfer", "--at", to_string(nodes.cluster.at(leader).client), "--to", text_of(id)}));
      return leader == id;
    }));
    const auto round = std::to_string(++rounds_);
    // Each command may run twice with the same result.
    const std::vector<std::vector<std::string>> writes{
        {"HSET", "hash", round, round},
        {"SADD", "set", round},
        {"ZADD", "zset", round, round},
        {"SORT", "set", "STORE", "list"},
        {"XGROUP", "CREATE", "stream", round, "0", "MKSTREAM"},
        {"XADD", "stream", round + "-1", "field", round},
        {"SET", "expiring", round, "PXAT", "4102444800000"},
        {"SET", "large", large_value()},
        {"ACL", "SETUSER", "user-" + round, "on", "nopass", "~*", "+get"}};
    for (const auto& each : writes)
      static_cast<void>(reply_to(id, each)); // `check_data` finds a write that failed.
    const auto written = nodes.await_status(id).applied;
    REQUIRE(comes_true([&] { return nodes.await_status(id).snapshot >= written; }));
  }

  /// Checks at every node what `lead_and_write` has written so far.
  void check_data() {
    for (const auto& each : nodes.cluster.members()) {
      CAPTURE(each.id.value());
      CHECK(reply_to(each.id, {"HLEN", "hash"}).number == rounds_);
      CHECK(reply_to(each.id, {"SCARD", "set"}).number == rounds_);
      CHECK(reply_to(each.id, {"ZCARD", "zset"}).number == rounds_);
      CHECK(reply_to(each.id, {"LLEN", "list"}).number == rounds_);
      CHECK(reply_to(each.id, {"XLEN", "stream"}).number == rounds_);
      CHECK(std::ssize(reply_to(each.id, {"XINFO", "GROUPS", "stream"}).elements) == rounds_);
      CHECK(reply_to(each.id, {"PEXPIRETIME", "expiring"}).number == 4'102'444'800'000);
      CHECK((reply_to(each.id, {"GET", "large"}).text == large_value()));
      CHECK(std::ssize(reply_to(each.id, {"ACL", "USERS"}).elements) == rounds_ + 1);
    }
  }

  seeded_dice dice;
  real_cluster nodes;
  std::optional<token_load> load;

private:
  static std::string text_of(peer_id id) { return std::to_string(id.value()); }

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

  int rounds_ = 0;
};

} // namespace

TEST_CASE("A cluster of release 0.2 upgrades node by node under load, and goes back" * doctest::skip()) {
  const char* old_release = ::getenv("TROUPE_OLD_PROGRAM");
  if (old_release == nullptr || !std::filesystem::exists(old_release)) {
    std::puts("skipped: this test needs the program of release 0.2 in TROUPE_OLD_PROGRAM");
    return;
  }
  rolling_cluster three{old_release};
  INFO(three.dice.words());
  INFO(three.nodes.log_tails());
  // Each restarted node leads once, so each release leads followers of the other.
  const auto roll_to = [&](const std::string& program) {
    for (const auto& each : three.nodes.cluster.members()) {
      INFO("node ", each.id.value(), " now runs ", program);
      three.restart_with(each.id, program);
      CHECK(three.nodes.await_status(each.id).version.empty() == (program == old_release));
      three.lead_and_write(each.id);
      three.check_data();
    }
  };

  three.lead_and_write(peer_id{1});
  roll_to(troupe_program);
  roll_to(old_release);

  // Once the feature level has risen, there is no way back.
  const auto finish = [&] {
    return run_to_end({"upgrade", "finish", "--at", to_string(three.nodes.cluster.at(peer_id{1}).client)});
  };
  CHECK(finish().err.find("runs an older release") != std::string::npos);
  three.restart_with(peer_id{1}, troupe_program);
  CHECK(finish().err.find("supports only feature level 1") != std::string::npos);
  three.restart_with(peer_id{2}, troupe_program);
  three.restart_with(peer_id{3}, troupe_program);
  CHECK(three.nodes.await_status(peer_id{1}).promised_level == 1);
  REQUIRE(comes_true([&] { return finish().out == "done: the cluster is at feature level 3\n"; }));
  CHECK(three.nodes.await_status(peer_id{1}).promised_level == 3);
  three.lead_and_write(peer_id{2});
  three.check_data();

  const auto wrong = three.load->judge();
  CHECK_MESSAGE(wrong.empty(), wrong, three.load->tally());
  CHECK(three.nodes.cluster.unexpected_end().value_or("") == "");

  three.load.reset();
  three.nodes.cluster.kill_hard(peer_id{3});
  three.nodes.cluster.change_program(old_release);
  CHECK(three.nodes.cluster.start(peer_id{3}, fault_patience));
  CHECK(three.nodes.log_tails().find("written by a newer program") != std::string::npos);
}

} // namespace troupe
