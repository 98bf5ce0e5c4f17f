// A cluster is founded once, by all its members together: what their clients see of it.
#include "tests/server/process/program.hpp"
#include "tests/server/process/real_cluster.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// Starts a member at its own address, with another value of one of its flags.
void start_with(real_cluster& in, peer_id id, const std::string& flag, const std::string& value) {
  auto& one = in.cluster.at(id);
  auto arguments = in.cluster.flags(one);
  if (const auto at = std::find(arguments.begin(), arguments.end(), flag); at != arguments.end())
    *(at + 1) = value;
  else
    arguments.insert(arguments.end(), {flag, value});
  arguments.insert(arguments.end(), {"--listen", to_string(one.peer)});
  std::string why;
  one.process = child_process::start(in.cluster.program(), arguments, one.log, {}, why);
  REQUIRE_MESSAGE(one.process, why);
  REQUIRE(comes_true([&] { return in.call(id, {"PING"}).text == "PONG"; }));
}

void stop(real_cluster& in, peer_id id) {
  in.cluster.at(id).process->send_signal(SIGTERM);
  const auto end = in.cluster.at(id).process->wait(15s);
  REQUIRE(end);
  CHECK(end->words() == "exit code 0");
}

} // namespace

TEST_CASE("Two of three new nodes serve nobody, and name the third by its address until it comes") {
  real_cluster three;
  INFO(three.log_tails());
  three.start(peer_id{1});
  three.start(peer_id{2});
  const auto missing = to_string(three.cluster.at(peer_id{3}).peer);
  CHECK(three.call(peer_id{1}, {"PING"}).text == "PONG");
  REQUIRE(comes_true([&] {
    const auto reply = three.call(peer_id{1}, {"SET", "k", "v"});
    REQUIRE(reply.is_error("CLUSTERDOWN"));
    return has(reply.text, "not founded yet: no answer yet from node 3 (" + missing + ")");
  }));
  CHECK(has(three.call(peer_id{1}, {"INFO", "raft"}).text, "raft_founded:0"));
  const auto status = three.status(peer_id{1}, "table");
  CHECK(status.end.words() == "exit code 3");
  CHECK(has(status.out, "founded   not yet: no answer yet from node 3 (" + missing + ")"));
  CHECK(comes_true([&] { return has(contents(three.cluster.at(peer_id{2}).log), "event=not_founded"); }));
  SUBCASE("started again, it may be another") {
    stop(three, peer_id{2});
    start_with(three, peer_id{2}, "--cluster", "another");
    CHECK(comes_true([&] { return has(three.call(peer_id{1}, {"GET", "k"}).text, "belongs to cluster \"another\""); }));
    stop(three, peer_id{2});
    three.start(peer_id{2});
  }
  three.start(peer_id{3});
  three.set(peer_id{1}, "k", "v");
  CHECK(three.get(peer_id{3}, "k") == "v");
  CHECK(has(three.call(peer_id{1}, {"INFO", "raft"}).text, "raft_founded:1"));
  // From now on a majority is enough, from the first moment on.
  three.kill_all();
  three.start(peer_id{2});
  three.start(peer_id{3});
  CHECK(three.get(peer_id{2}, "k") == "v");
}

TEST_CASE("A node whose list names only itself serves alone, and the others say so and serve nobody beside it") {
  real_cluster three;
  INFO(three.log_tails());
  const auto address = to_string(three.cluster.at(peer_id{1}).peer);
  start_with(three, peer_id{1}, "--peers", "1=" + address);
  three.start(peer_id{2});
  three.start(peer_id{3});
  three.set(peer_id{1}, "who", "one");
  REQUIRE(comes_true([&] {
    const auto reply = three.call(peer_id{2}, {"SET", "who", "two"});
    REQUIRE(reply.is_error("CLUSTERDOWN"));
    return has(reply.text, "node 1 (" + address + ") has founded a cluster with the nodes 1, this node with 1,2,3");
  }));
  // An operator who does not need that data can still begin anew.
  stop(three, peer_id{1});
  std::filesystem::remove_all(three.cluster.at(peer_id{1}).data_directory);
  three.start(peer_id{1});
  three.set(peer_id{2}, "who", "all");
  CHECK(three.get(peer_id{1}, "who") == "all");
}

TEST_CASE("An id that is used twice at the first start shuts nobody out") {
  real_cluster three;
  INFO(three.log_tails());
  three.start(peer_id{1});
  three.start(peer_id{2});
  start_with(three, peer_id{3}, "--id", "2");
  REQUIRE(comes_true([&] { return has(three.call(peer_id{1}, {"GET", "k"}).text, "answers node 2, where node 3"); }));
  stop(three, peer_id{3});
  three.start(peer_id{3});
  three.set(peer_id{1}, "k", "v");
  CHECK(three.get(peer_id{2}, "k") == "v");
  CHECK(three.get(peer_id{3}, "k") == "v");
}
