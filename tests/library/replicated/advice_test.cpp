// An embedder's errors name the library's settings and calls, and none of the server's flags, verbs and signals.
#include "actors/logging.hpp"
#include "actors/members/remedies.hpp"
#include "tests/library/replicated/jobs.hpp"
#include "tests/library/replicated/log_lines.hpp"
#include "tests/library/replicated/nodes.hpp"
#include "troupe/durable_peer.hpp"
#include "troupe/shards.hpp"

#include <spdlog/sinks/ostream_sink.h>
#include <spdlog/sinks/ringbuffer_sink.h>

#include <atomic>
#include <fstream>
#include <set>
#include <sstream>

namespace troupe::library::advice_test {

using doctest::Contains;

/// Returns the string literals of a source, with a line for each statement.
std::string literals_of(const std::filesystem::path& source) {
  std::string all;
  std::ifstream in{source};
  for (std::string line; std::getline(in, line);) {
    bool is_inside = false;
    for (std::size_t at = 0; at < line.size() && (is_inside || line.compare(at, 2, "//") != 0); ++at)
      if (line[at] == '"' && (is_inside || at == 0 || line[at - 1] != '\''))
        is_inside = !is_inside;
      else if (is_inside)
        all += line[line[at] == '\\' ? ++at : at];
      else if (line[at] == ';' || line[at] == '?' || line[at] == '(')
        all += line[at] == ';' ? '\n' : ' ';
  }
  return all;
}

bool names_the_server(std::string text) {
  for (const std::string_view fine :
       {"troupe recover --help", "troupe recover", "troupe cert and --hosts", "troupe cert node and a new --name",
        "troupe cert", "troupe data directory", "cluster=troupe"})
    while (text.find(fine) != std::string::npos)
      text.erase(text.find(fine), fine.size());
  for (const std::string_view start : {" --", "(--", "troupe ", "TROUPE ", " SIG", "kill -", "systemctl "})
    for (auto at = text.find(start); at != std::string::npos; at = text.find(start, at + 1))
      if (std::isalpha(static_cast<unsigned char>(text[at + start.size()])) != 0)
        return true;
  return false;
}

/// Returns whether only the server prints a source's texts. `problem.cpp` has each remedy for both readers.
bool is_for_server(const std::filesystem::path& source) {
  return std::set<std::string>{"login_problems", "memory_status", "problem"}.contains(source.stem());
}

/// Returns whether a text is about Redis clients or keys, or has a wording of its own for embedders.
bool is_for_server(const std::string& text) {
  return std::ranges::any_of(
      std::array{"troupe import", "(--max-", "send less at once", "leaked connections", "(--repair-after)", "DENIED"},
      [&](const char* mark) { return text.contains(mark); });
}

TEST_CASE("The library's sources name no flag, verb or signal of the server") {
  int read = 0;
  for (const std::string folder : {"actors", "app/health", "include", "messages", "persistence"})
    for (const auto& each : std::filesystem::recursive_directory_iterator{TROUPE_SOURCES "/" + folder}) {
      const bool is_read = each.path().string().ends_with("pp") && !is_for_server(each.path());
      std::istringstream statements{is_read ? literals_of(each) : ""};
      for (std::string text; std::getline(statements, text); ++read)
        CHECK_MESSAGE((!names_the_server(text) || is_for_server(text)), "use messages/terms.hpp in: ", text);
    }
  CHECK(read > 1000);
}

TEST_CASE("An error quotes a path as it is, also if that looks like a flag of the server") {
  nodes_of<> one{1};
  auto config = one.config(0);
  config.certificates = {"/no/such --peers x", "key", "ca"};
  config.tls = tls_mode::require;
  CHECK_THROWS_WITH(node(config, std::make_shared<counter>()), Contains("/no/such --peers x"));
}

TEST_CASE("The exceptions and the log of a node and a durable peer advise what these have") {
  nodes_of<> two{2};
  two.adjust = [](node_config& config) { config.max_feature_level = 1; }; // A durable peer refuses any other.
  const auto start = [](const node_config& config) { const node made{config, std::make_shared<counter>()}; };
  two.start(0, std::make_shared<counter>());
  two.start(1, std::make_shared<counter>());
  REQUIRE_FALSE(two[0].submit("1").get().refused);
  two.nodes.clear();

  auto config = two.config(0);
  config.id = peer_id{2};
  CHECK_THROWS_WITH(start(config), Contains("Use config.id = 1, or"));
  config = two.config(0);
  config.listen = "0.0.0.0:0";
  CHECK_THROWS_WITH_AS(start(config), Contains("set config.insecure"), listen_error);
  config = two.config(0);
  config.peers.erase(peer_id{2});
  CHECK_THROWS_WITH(start(config), Contains("in config.peers, and then use change_members"));
  const auto service = two.system.spawn(pass_on, caf::actor_cast<caf::actor>(two.test));
  CHECK_THROWS_WITH(static_cast<void>(make(two.system, config, service)), Contains("and then use change_members"));
  CHECK_THROWS_WITH(static_cast<void>(open_durable_log(config.data_directory, {"troupe", peer_id{2}, {peer_id{2}}})),
                    Contains("Use config.id = 1, or"));

  config = two.config(0);
  config.peers[peer_id{3}] = free_addresses(1)[0];
  std::ostringstream log;
  const auto before =
      exchange_logs(std::make_shared<spdlog::logger>("", std::make_shared<spdlog::sinks::ostream_sink_mt>(log)));
  CHECK_NOTHROW(start(config));
  exchange_logs(before);
  CHECK(log.str().find("call change_members at a member to add node 3") != std::string::npos);
  CHECK_FALSE(names_the_server(log.str()));
}

TEST_CASE("The log quotes a program's exception as it is") {
  nodes_of<> one{1};
  const log_lines log;
  one.start(0, std::make_shared<counter>()).submit("1", [](const outcome&) {
    throw std::runtime_error{"missing --peers"};
  });
  REQUIRE(eventually([&] { return log.count("callback_threw") > 0; }));
  CHECK(log.count("missing --peers") == 1);
}

TEST_CASE("After a wrong clock, the log asks for a higher feature level only below level 2") {
  struct job_factory final : shard_factory {
    std::shared_ptr<state_machine> make(shard_id) override { return std::make_shared<replicated_machine<jobs_1>>(); }
  };
  nodes_of<> one{1};
  const auto log = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(1000);
  const std::shared_ptr<void> restores_logs{
      nullptr, [before = exchange_logs(std::make_shared<spdlog::logger>("", log))](void*) { exchange_logs(before); }};
  std::atomic<int> hours_ahead = 24;
  auto config = one.config(0);
  config.max_feature_level = highest_feature_level;
  config.options.wall_clock = [&] {
    return (std::chrono::system_clock::now().time_since_epoch() + hours_ahead.load() * 1h) / 1us;
  };
  const auto job = replicated_machine<jobs_1>::encode(put_job{"job"});
  const auto warning_of = [&](const std::string& group) {
    hours_ahead = 0;
    std::string found;
    REQUIRE(eventually([&] {
      for (const auto& line : log->last_formatted())
        if (line.find("group=" + group + " event=log_time_ahead") != std::string::npos)
          found = line;
      return !found.empty();
    }));
    CHECK(doctest::String{found.c_str()} == Contains("A replicated actor must wait"));
    CHECK_MESSAGE(found.find("keys") == std::string::npos, found);
    CHECK_FALSE(names_the_server(found));
    return found;
  };

  SUBCASE("a replicated actor") {
    const replicated<jobs_1> replica{one.system, config};
    REQUIRE(caf::make_function_view(replica.actor())(put_job{"job"}));
    REQUIRE(eventually([&] { return replica.state().level == highest_feature_level; }));
    CHECK(warning_of("0").find("level") == std::string::npos);
  }
  SUBCASE("a node at level 1") {
    config.max_feature_level = 1;
    node plain{config, std::make_shared<counter>()};
    REQUIRE_FALSE(plain.submit("1").get().refused);
    CHECK(warning_of("0").find("from feature level 2 on: raise config.max_feature_level") != std::string::npos);
  }
  SUBCASE("shards") {
    sharded_node sharded{config, {.shards = 1, .replicas = 1}, std::make_shared<job_factory>()};
    REQUIRE(eventually([&] { return !sharded.submit(0, job).get().refused; }));
    CHECK(warning_of("0").find("level") == std::string::npos);
    CHECK(warning_of("1").find("raise") == std::string::npos);
  }
}

} // namespace troupe::library::advice_test
