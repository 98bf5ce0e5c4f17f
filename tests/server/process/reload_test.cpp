// SIGHUP, as log rotation sends it to every node.
#include "tests/server/process/program.hpp"
#include "tests/server/process/real_cluster.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// A node with a configuration file, whose log is moved away as logrotate does.
struct rotated_node {
  explicit rotated_node(const std::string& configuration) {
    configure(configuration);
    one.start(peer_id{1});
  }

  void configure(const std::string& configuration) const { std::ofstream{file} << configuration; }

  /// Returns the line that says what became of it.
  std::string hang_up() {
    const auto old = self().log + "." + std::to_string(++rotations);
    std::filesystem::rename(self().log, old);
    self().process->send_signal(SIGHUP);
    std::string line;
    const bool is_told = comes_true([&] {
      const auto text = contents(self().log);
      const auto at = text.find("event=reload");
      const auto end = text.find('\n', at);
      line = end == text.npos ? "" : text.substr(at, end - at);
      return !line.empty();
    });
    CHECK_MESSAGE(is_told, contents(old));
    CHECK(one.call(peer_id{1}, {"PING"}).text == "PONG");
    return line;
  }

  demo_cluster::member& self() { return one.cluster.at(peer_id{1}); }

  scratch_directory scratch;
  std::string file = scratch / "troupe.toml";
  real_cluster one{1, {"--config", file}};
  int rotations = 0;
};

} // namespace

TEST_CASE("SIGHUP has a node open its log anew and take the log level from its file, and ends nothing") {
  rotated_node node{"log-level = \"info\"\nheartbeat = \"100ms\"\n"};
  node.configure("log-level = \"debug\"\nheartbeat = \"90ms\"\n");
  const auto told = node.hang_up();
  CHECK(has(told, "event=reloaded reopened=\"" + node.self().log + "\" not_reopened=none"));
  CHECK(has(told, "taken=\"log-level\" needs_restart=\"heartbeat\" log_level=debug"));
  node.configure("log-level = \"debug\"\nheartbeat = \"100ms\"\n");
  CHECK(has(node.hang_up(), "taken=none needs_restart=none"));
  node.configure("log-level = \"warn\"\n");
  CHECK(has(node.hang_up(), "taken=\"log-level\" needs_restart=none log_level=warn"));
  node.self().process->send_signal(SIGTERM);
  const auto end = node.self().process->wait(20s);
  REQUIRE(end);
  CHECK(end->words() == "exit code 0");
  CHECK_FALSE(has(contents(node.self().log), "event=stopping")); // No warning.
}

TEST_CASE("A reload that needs a restart is a warning") {
  rotated_node node{"log-level = \"warn\"\nmax-memory = \"200MiB\"\n"};
  node.configure("log-level = \"warn\"\nmax-memory = \"100MiB\"\n");
  CHECK(has(node.hang_up(), "needs_restart=\"max-memory\""));
  CHECK(has(contents(node.self().log), "level=warning event=reloaded"));
}

TEST_CASE("A log that cannot be opened anew when SIGHUP comes goes on into the old file, and says why") {
  rotated_node node{""};
  const auto old = node.self().log + ".old";
  std::filesystem::rename(node.self().log, old);
  std::filesystem::create_directory(node.self().log);
  node.self().process->send_signal(SIGHUP);
  const auto words =
      "level=warning event=reloaded reopened=none not_reopened=\"" + node.self().log + ": Is a directory\"";
  CHECK_MESSAGE(comes_true([&] { return has(contents(old), words); }), contents(old));
}

TEST_CASE("A configuration that is wrong when SIGHUP comes changes nothing, and the log says what is wrong") {
  rotated_node node{"log-level = \"info\"\n"};
  node.configure("log-level = \"debug\"\nheartbeat = \"100\"\nheartbeet = 1\n");
  CHECK(has(node.hang_up(), "event=reload_refused reopened=\"" + node.self().log));
  CHECK(has(contents(node.self().log), "line 3: 'heartbeet' is no setting of troupe node"));
  std::filesystem::remove(node.file);
  CHECK(has(node.hang_up(), "cannot be read: No such file or directory"));
  node.configure("log-level = \"info\"\n");
  CHECK(has(node.hang_up(), "taken=none needs_restart=none log_level=info"));
}
