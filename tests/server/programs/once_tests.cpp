// The programs of examples/once count exactly once, while the node that they use is killed.

#include "tests/server/process/real_cluster.hpp"

#include <map>

namespace troupe::once_tests {

namespace {

const auto programs = std::filesystem::path{TROUPE_PROGRAM}.parent_path() / "programs";
const auto examples = std::filesystem::weakly_canonical(programs / "source") / "../../../examples/once";

std::string incr_statistics(real_cluster& three, peer_id at) {
  const auto info = three.info(at);
  const auto from = info.find("cmdstat_incr:");
  return from == info.npos ? "" : info.substr(from, info.find(',', from) - from);
}

/// Returns the node that is executing INCR. `meanwhile` runs between looks.
peer_id node_in_use(real_cluster& three, const std::function<void()>& meanwhile) {
  std::map<peer_id, std::string> before;
  for (const auto& each : three.cluster.members())
    before[each.id] = incr_statistics(three, each.id);
  auto found = nobody;
  REQUIRE(comes_true([&] {
    meanwhile();
    for (const auto& [id, statistics] : before)
      found = incr_statistics(three, id) != statistics ? id : found;
    return found != nobody;
  }));
  return found;
}

void count_through_kills(const std::string& interpreter, const std::string& file, const std::string& key) {
  real_cluster three;
  three.start_all();
  ::setenv("NODE_PATH", (programs / "node_modules").c_str(), 1);
  std::vector<std::string> words{interpreter, examples / file, "1000000000"};
  for (const auto& each : three.doors())
    words.push_back(to_string(each));
  const std::string errors = three.scratch / "errors.log";
  std::string why;
  auto program = child_process::start("/usr/bin/env", words, errors, {}, why);
  REQUIRE_MESSAGE(program, why);

  std::int64_t count = 0;
  const auto take = [&](const std::optional<std::string>& line) {
    REQUIRE_MESSAGE(line, contents(errors), three.log_tails());
    REQUIRE(*line == std::to_string(++count));
  };
  const auto count_on = [&] {
    const auto until = std::stoll('0' + three.get(three.await_leader(), key)) + 20;
    while (count < until)
      take(program->read_line(fault_patience));
  };
  for (int kills = 0; kills < 6; ++kills) {
    const auto own = node_in_use(three, count_on);
    three.cluster.kill_hard(own);
    count_on();
    three.start(own);
  }
  program->send_signal(SIGTERM);
  while (const auto line = program->read_line(fault_patience))
    take(line);
  const auto unprinted = std::stoll(three.get(three.await_leader(), key)) - count;
  CHECK_MESSAGE((unprinted == 0 || unprinted == 1), "only the last INCR may lack its reply, not ", unprinted);
}

} // namespace

TEST_CASE("examples/once: redis-py counts exactly once, while its own node is killed") {
  count_through_kills("/usr/bin/python3", "once.py", "counted by redis-py");
}

TEST_CASE("examples/once: ioredis counts exactly once, while its own node is killed") {
  if (!std::filesystem::exists(programs / "node_modules/installed.json")) {
    std::puts(
        "skipped: this test needs packages from npm; tests/server/programs/install_packages.sh says what is wrong");
    return;
  }
  count_through_kills("node", "once.js", "counted by ioredis");
}

} // namespace troupe::once_tests
