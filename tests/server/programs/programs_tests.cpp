// Programs written for Redis do their job on three nodes, and go on when the leader is killed. README.md tells more.

#include "tests/server/programs/running_program.hpp"

using namespace troupe;

namespace {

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
