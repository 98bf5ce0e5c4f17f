// Each owning class is made, called and destroyed on different threads, with each storage duration.
#include "tests/support/certificates.hpp"
#include "tests/support/world.hpp"

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

namespace troupe::lifetimes {

namespace {

/// Runs the program in host/, and returns how it has ended.
std::string run_host(const std::string& owner, const std::string& storage) {
  const embedding::scratch_directory disk;
  const testing::test_authority ca;
  ca.write(disk / "node", ca.node(1), ca.node(2));
  static const auto addresses = embedding::free_addresses(3);
  std::vector<std::string> variables{"OWNER=" + owner,
                                     "STORAGE=" + storage,
                                     "DIRECTORY=" + disk / "data",
                                     "CERTIFICATES=" + disk / "node",
                                     "ADDRESS=" + addresses[0],
                                     "HTTP_ADDRESS=" + addresses[1],
                                     "UNUSED_ADDRESS=" + addresses[2]};
  std::vector<char*> environment;
  environment.reserve(variables.size());
  for (auto& each : variables)
    environment.push_back(each.data());
  for (char** each = ::environ; *each != nullptr; ++each)
    environment.push_back(*each);
  environment.push_back(nullptr);

  std::string program = TROUPE_PROGRAM;
  const std::array<char*, 2> arguments{program.data(), nullptr};
  pid_t host = 0;
  REQUIRE(::posix_spawn(&host, program.c_str(), nullptr, nullptr, arguments.data(), environment.data()) == 0);
  int status = 0;
  if (!embedding::eventually([&] { return ::waitpid(host, &status, WNOHANG) == host; })) {
    ::kill(host, SIGKILL);
    ::waitpid(host, &status, 0);
    return "it hangs";
  }
  return WIFEXITED(status) ? "exit " + std::to_string(WEXITSTATUS(status))
                           : "signal " + std::to_string(WTERMSIG(status));
}

void check_all_storages(const std::string& owner) {
  for (const std::string storage :
       {"automatic", "dynamic", "dynamic, made by a thread that ends", "thread", "static", "static, made before main",
        "static, with its actor system made by main", "never destroyed"}) {
    CAPTURE(storage);
    REQUIRE(run_host(owner, storage) == "exit 0");
  }
}

} // namespace

TEST_CASE("A node may live anywhere") {
  check_all_storages("node");
}

TEST_CASE("A node in the program's actor system may live anywhere") {
  check_all_storages("node in the program's system");
}

TEST_CASE("A sharded node may live anywhere") {
  check_all_storages("sharded_node");
}

TEST_CASE("A replicated actor may live anywhere") {
  check_all_storages("replicated");
}

TEST_CASE("A durable peer may live anywhere") {
  check_all_storages("durable_peer");
}

TEST_CASE("A bare peer, its disk and its port may live anywhere") {
  check_all_storages("bare peer");
}

TEST_CASE("A scripted cluster may live anywhere") {
  check_all_storages("scripted_cluster");
}

TEST_CASE("A client may live anywhere") {
  check_all_storages("client");
}

TEST_CASE("An on_end may call exit, also if its node is static") {
  CHECK(run_host("node", "static, with exit in on_end") == "exit 7");
}

TEST_CASE("A write to a stderr without a reader ends no process, and the signals stay as they were") {
  CHECK(run_host("node", "stderr without a reader") == "exit 1");
}

TEST_CASE("No file of a node takes the place of a closed stderr") {
  CHECK(run_host("node", "stderr closed") == "exit 1");
}

} // namespace troupe::lifetimes
