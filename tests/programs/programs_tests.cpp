// Programs written for Redis do their job on three nodes, and go on when the leader is killed. README.md tells more.

#include "tests/process/real_cluster.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// Where CMakeLists.txt puts what is started here.
const auto place = std::filesystem::path{TROUPE_PROGRAM}.parent_path() / "programs";

/// How a program of this folder is started: its words before the port.
struct user_program {
  std::string name;
  std::vector<std::string> words;
};

user_program script(const std::string& interpreter, const std::string& file) {
  return {file, {interpreter, place / "source" / file}};
}

// Debian's interpreters see Debian's client libraries; another python3 may come before it in PATH.
const auto redis_cli = script("bash", "redis_cli.sh");
const auto python_redis = script("/usr/bin/python3", "python_redis.py");
const auto django_site = script("/usr/bin/python3", "django_site.py");
const auto ruby_redis = script("/usr/bin/ruby", "ruby_redis.rb");
const auto hiredis = user_program{"hiredis.c", {place / "hiredis_program"}};
const auto node_redis = script("node", "node_redis.js");
const auto ioredis = script("node", "ioredis.js");
const auto keyv = script("node", "keyv.js");
const auto express_sessions = script("node", "express_sessions.js");

bool has_npm_packages() {
  return std::filesystem::exists(place / "node_modules/installed.json");
}

#define NEEDS_NPM_PACKAGES()                                                                                           \
  if (!has_npm_packages()) {                                                                                           \
    std::puts("skipped: this test needs packages from npm; tests/programs/install_packages.sh says what is wrong");    \
    return;                                                                                                            \
  }

/// A program at work, connected to one node.
class running_program {
public:
  running_program(const user_program& program, real_cluster& cluster, peer_id at,
                  const std::vector<std::string>& more = {})
      : cluster_{cluster}, name_{program.name}, errors_{cluster.scratch / (program.name + ".log")} {
    ::setenv("NODE_PATH", (place / "node_modules").c_str(), 1);
    auto words = program.words;
    words.push_back(std::to_string(cluster.cluster.at(at).client.port));
    words.insert(words.end(), more.begin(), more.end());
    std::string why;
    process_ = child_process::start("/usr/bin/env", words, errors_, {}, why);
    REQUIRE_MESSAGE(process_, why);
  }

  void await_opening() {
    const auto line = process_->read_line(fault_patience);
    REQUIRE_MESSAGE((line && *line == "open"), name_, " does not open:\n", contents(errors_));
  }

  void close() { process_->send_signal(SIGTERM); }

  /// It has checked its own results: they were right if it says so at its end. (Node.js ends with 0 if nothing is left
  /// to wait for, wherever the program stands.)
  void await_success() {
    const auto said = process_->read_rest(fault_patience);
    const auto end = process_->wait(20s);
    CHECK_MESSAGE((end && end->code == 0 && end->signal == 0 && !said.empty()), name_, " ended with ",
                  end ? end->words() : "nothing: it still runs", "\n", said, contents(errors_), cluster_.log_tails());
    std::fputs((name_ + ": " + said).c_str(), stdout);
  }

private:
  real_cluster& cluster_;
  std::string name_;
  std::string errors_;
  std::optional<child_process> process_;
};

void spend_a_day(const user_program& program) {
  real_cluster three;
  three.start_all();
  running_program{program, three, three.other_than(three.await_leader())}.await_success();
}

/// All programs work, the leader is killed and comes back, they go on, and nothing that was acknowledged is lost.
void work_while_leader_is_killed(bool at_leader) {
  real_cluster three;
  three.start_all();
  const auto leader = three.await_leader();
  const auto follower = three.other_than(leader);

  std::vector<user_program> programs{redis_cli, python_redis, django_site, ruby_redis, hiredis};
  if (has_npm_packages())
    programs.insert(programs.end(), {node_redis, ioredis, keyv, express_sessions});
  std::vector<running_program> all;
  all.reserve(programs.size());
  for (const auto& each : programs)
    all.emplace_back(each, three, at_leader ? leader : follower, std::vector<std::string>{"through-failures"});
  for (auto& each : all)
    each.await_opening();
  const auto keys = [&] { return three.call(follower, {"DBSIZE"}).number; };
  const auto before = keys();
  REQUIRE(comes_true([&] { return keys() > before + 1000; }));

  three.cluster.kill_hard(leader);
  three.set(three.await_leader(leader), "written while a node is away", "yes");
  three.start(leader);
  REQUIRE(comes_true([&] {
    const auto returned = three.cluster.status_of(leader);
    return returned && returned->leader != nobody;
  }));

  for (auto& each : all)
    each.close();
  for (auto& each : all)
    each.await_success();
}

} // namespace

TEST_CASE("redis-cli reads, scans, measures, looks for large keys and loads") {
  spend_a_day(redis_cli);
}

TEST_CASE("redis-py does its ordinary job") {
  spend_a_day(python_redis);
}

TEST_CASE("redis-rb does its ordinary job") {
  spend_a_day(ruby_redis);
}

TEST_CASE("hiredis does its ordinary job") {
  spend_a_day(hiredis);
}

TEST_CASE("node-redis does its ordinary job over RESP3") {
  NEEDS_NPM_PACKAGES();
  spend_a_day(node_redis);
}

TEST_CASE("ioredis does its ordinary job") {
  NEEDS_NPM_PACKAGES();
  spend_a_day(ioredis);
}

TEST_CASE("connect-redis keeps the sessions of an express server") {
  NEEDS_NPM_PACKAGES();
  spend_a_day(express_sessions);
}

TEST_CASE("keyv keeps values with its Redis adapter") {
  NEEDS_NPM_PACKAGES();
  spend_a_day(keyv);
}

TEST_CASE("django-redis keeps a site's cache and sessions") {
  spend_a_day(django_site);
}

TEST_CASE("Redis programs go on when the leader they are connected to is killed, and lose nothing") {
  work_while_leader_is_killed(true);
}

TEST_CASE("Redis programs go on when a leader behind their node is killed, and lose nothing") {
  work_while_leader_is_killed(false);
}
