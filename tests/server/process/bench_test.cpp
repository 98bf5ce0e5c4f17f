// `troupe bench` against real nodes, as its users start it.
#include "tests/server/process/freeze.hpp"
#include "tests/server/process/real_cluster.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <csignal>
#include <thread>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

std::vector<std::string> bench_at(const endpoint& where, const std::vector<std::string>& more) {
  std::vector<std::string> arguments{"bench", "--at", to_string(where), "--output", "json"};
  arguments.insert(arguments.end(), more.begin(), more.end());
  return arguments;
}

} // namespace

TEST_CASE("A second of bench against a node measures it, leaves keys that can be recognised, and draws a plot") {
  real_cluster one{1};
  one.start_all();
  one.await_leader();
  const auto& node = one.cluster.at(peer_id{1});
  const auto plot = one.scratch / "bench.svg";
  const auto run = run_to_end(
      bench_at(node.client, {"--duration", "1", "--clients", "4", "--pipeline", "8", "--keys", "100", "--plot", plot}));
  CHECK_MESSAGE(run.end.words() == "exit code 0", run.err);
  CHECK(run.err.empty());
  const auto said = nlohmann::json::parse(run.out, nullptr, false);
  REQUIRE_MESSAGE(said.is_object(), run.out);
  CHECK(said["answered_requests"] > 0);
  CHECK(said["failed_requests"] == 0);
  CHECK(said["missing_keys"] == 0);
  CHECK(said["lasted_s"] >= 1.0);
  CHECK(said["latency_us"]["p50"] <= said["latency_us"]["max"]);
  CHECK(contents(plot).ends_with("</svg>\n"));
  CHECK(one.call(peer_id{1}, {"DBSIZE"}).number == 100);
  CHECK(one.get(peer_id{1}, "troupe-bench:000000000099").size() == 100);

  const auto hurried =
      run_to_end(bench_at(node.client, {"--duration", "200ms", "--clients", "1", "--rate", "10000000"}));
  CHECK(hurried.end.words() == "exit code 1");
  CHECK_MESSAGE(hurried.err.find("10000000 requests/s were wanted, and ") != std::string::npos, hurried.err);
  CHECK(nlohmann::json::parse(hurried.out)["kept_rate"] == false);

  const auto again = run_to_end(bench_at(node.client, {"--plot", plot}));
  CHECK(again.end.words() == "exit code 2");
  CHECK_MESSAGE(again.err.find("is there already and is not overwritten") != std::string::npos, again.err);
}

TEST_CASE("A rate that a stopped node cannot keep is told, and its latency counts from when requests were due") {
  real_cluster one{1};
  one.start_all();
  one.await_leader();
  auto& node = one.cluster.at(peer_id{1});
  std::string why;
  scratch_directory scratch;
  auto bench = child_process::start(
      troupe_program,
      bench_at(node.client,
               {"--duration", "30", "--rate", "200", "--clients", "2", "--workload", "get", "--keys", "1"}),
      scratch / "err", {}, why);
  REQUIRE_MESSAGE(bench, why);
  // It has begun to measure once the node has answered some reads.
  REQUIRE(comes_true([&] {
    const auto text = one.call(peer_id{1}, {"INFO", "commandstats"}).text;
    const auto at = text.find("cmdstat_get:calls=");
    return at != std::string::npos && std::stoi(text.substr(at + 18)) > 10;
  }));
  freeze(*node.process);
  std::this_thread::sleep_for(5s); // This long it is silent.
  node.process->send_signal(SIGCONT);
  const auto said = nlohmann::json::parse(bench->read_rest(fault_patience), nullptr, false);
  REQUIRE(said.is_object());
  // Of 6,000 requests, some 1,000 were due in the pause: without them counted from then, only two would have waited.
  CHECK(said["latency_us"]["max"] >= 4'000'000);
  CHECK(said["latency_us"]["p90"] >= 500'000);
  CHECK(said["kept_rate"] == true);
  CHECK(bench->wait(fault_patience)->words() == "exit code 0");
}

TEST_CASE("Ctrl-C ends bench early, and it prints what was measured") {
  real_cluster one{1};
  one.start_all();
  one.await_leader();
  const auto& node = one.cluster.at(peer_id{1});
  std::string why;
  scratch_directory scratch;
  auto bench = child_process::start(troupe_program, bench_at(node.client, {"--duration", "600", "--keys", "1"}),
                                    scratch / "err", {}, why);
  REQUIRE_MESSAGE(bench, why);
  REQUIRE(comes_true([&] {
    return one.call(peer_id{1}, {"INFO", "commandstats"}).text.find("cmdstat_get:") != std::string::npos;
  }));
  bench->send_signal(SIGINT);
  const auto said = nlohmann::json::parse(bench->read_rest(fault_patience), nullptr, false);
  REQUIRE(said.is_object());
  CHECK(said["ended_early"] == true);
  CHECK(said["answered_requests"] > 0);
  CHECK(bench->wait(fault_patience)->words() == "exit code 0");
}

TEST_CASE("Bench names cause and remedy where there is nothing to measure") {
  struct row {
    std::vector<std::string> arguments;
    int code;
    std::string words;
  };
  const scratch_directory secrets;
  for (const auto* each : {"open", "shut"})
    std::ofstream{secrets / each} << each;
  real_cluster one{1, {"--password-file", secrets / "open"}};
  one.start(peer_id{1});
  const auto at = to_string(one.cluster.at(peer_id{1}).client);
  REQUIRE(comes_true([&] {
    return run_to_end({"status", "--at", at, "--password-file", secrets / "open"}).end.code == 0;
  }));
  const std::vector<row> rows{
      {{"--at", "127.0.0.1:1"}, 4, "127.0.0.1:1: Connection refused; start a server there"},
      {{"--at", at}, 1, "NOAUTH Authentication required; give the server's password as TROUPE_REQUIREPASS"},
      {{"--at", at, "--password-file", secrets / "shut"}, 1, "WRONGPASS"},
      {{"--at", at, "--password-file", secrets / "open", "--value-size", "64MiB"}, 1, "give a smaller --value-size"},
      {{"--at", at, "--plot", one.scratch / "none/a.svg"}, 2, "its folder is not there; make that first"},
      {{"--at", at, "--plot", one.scratch / "a.PNG"}, 2, "the drawing is SVG; give a name that ends in .svg"},
  };
  for (const auto& each : rows) {
    auto arguments = each.arguments;
    arguments.insert(arguments.begin(), "bench");
    const auto run = run_to_end(arguments);
    CHECK_MESSAGE(run.end.code == each.code, run.err);
    CHECK_MESSAGE(run.err.find(each.words) != std::string::npos, run.err);
    CHECK(run.out.empty());
  }
}
