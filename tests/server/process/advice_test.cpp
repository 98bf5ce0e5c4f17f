// What the program prints as a remedy or a next step is true, and following it loses nothing.
#include "actors/support/shell_word.hpp"
#include "tests/server/process/growing_cluster.hpp"

#include <sys/wait.h>

namespace troupe {

namespace {

/// Returns the words that follow `marker` in `text`, up to one of the characters in `ends`.
growing_cluster::words words_after(const std::string& text, const std::string& marker, const std::string& ends = "\n") {
  REQUIRE_MESSAGE(has(text, marker), text);
  const auto rest = text.substr(text.find(marker) + marker.size());
  std::istringstream line{rest.substr(0, rest.find_first_of(ends))};
  growing_cluster::words found;
  for (std::string word; line >> word;)
    found.push_back(word);
  return found;
}

void run_with_peers(growing_cluster& in, std::uint64_t id, const std::string& peers) {
  auto words = in.flags;
  words.insert(words.begin(),
               {"node", "--id", std::to_string(id), "--peers", peers, "--client", to_string(in.node(id).client),
                "--data", in.node(id).data_directory});
  in.run(id, words);
}

/// Runs `member replace` at a pseudo-terminal, and types `answer`. All that it prints is in `out`.
program_end replace_at_terminal(growing_cluster& in, std::uint64_t id, const std::string& answer) {
  const auto command = shell_word(troupe_program) + " member replace " + std::to_string(id) + " --at "
      + to_string(in.node(1).client) + " --ticket "
      + shell_word(in.scratch / ("ticket-" + std::to_string(++in.issued)));
  const auto screen = in.scratch / "screen";
  const int status = std::system(
      ("echo " + answer + " | script -qec " + shell_word(command) + " /dev/null >" + shell_word(screen)).c_str());
  return {{WEXITSTATUS(status)}, contents(screen), {}};
}

} // namespace

TEST_CASE("advice: a node that a longer --peers was to add names member add, and the data survives that") {
  growing_cluster all{1, {"--segment-size", "1MiB"}};
  all.set(peer_id{1}, "precious", "yes");
  const auto peers = "1=" + to_string(all.node(1).peer) + ",2=" + to_string(all.node(2).peer);
  for (const std::uint64_t id : {1, 2})
    run_with_peers(all, id, peers);
  std::string advice;
  REQUIRE(comes_true([&] { return has(advice = all.ask(2, {"GET", "precious"}).text, "has founded"); }));
  CHECK_FALSE(has(advice, "empty"));
  auto command = words_after(advice, "run troupe ", ",");
  REQUIRE(comes_true([&] { return has(contents(all.node(1).log), "event=not_a_member"); }));
  CHECK(words_after(contents(all.node(1).log), "run troupe ", "\"") == command);

  all.node(2).process.reset();
  std::ranges::replace(command, std::string{"CLIENT-ADDRESS-OF-A-MEMBER"}, to_string(all.node(1).client));
  std::ranges::replace(command, std::string{"FILE"}, all.tickets[2] = all.scratch / "ticket");
  const auto added = run_to_end(command);
  require_end(added, 0, "is invited");
  CHECK(added.err == ""); // The founder lists both nodes already.
  auto start = words_after(added.out, "\n  troupe ");
  std::ranges::replace(start, std::string{"HOST:PORT"}, to_string(all.node(2).client));
  std::ranges::replace(start, std::string{"DIR"}, all.node(2).data_directory);
  start.insert(start.end(), all.flags.begin(), all.flags.end());
  all.run(2, start);
  all.await_all(1);
  CHECK(all.roles(2) == "1 voter, 2 voter");
  CHECK(all.ask(2, {"GET", "precious"}).text == "yes");
}

TEST_CASE("advice: a cluster of one grows only with a longer --peers, and one that has grown warns of the short one") {
  growing_cluster all{1, {"--segment-size", "1MiB"}};
  const auto add = [&](std::uint64_t id, int code) {
    const auto run = all.tool(1,
                              {"member", "add", std::to_string(id), to_string(all.node(id).peer), "--ticket",
                               all.tickets[id] = all.scratch / ("ticket-" + std::to_string(id))});
    require_end(run, code);
    return run.err;
  };
  CHECK(all.ask(1, {"TROUPE", "MEMBER", "ADD", "2", to_string(all.node(2).peer)})
            .text.starts_with("ERR not done: --peers"));
  const auto refusal = add(2, 1);
  CHECK(all.roles(1) == "1 voter");
  run_with_peers(all, 1, words_after(refusal, "data directory with --peers ").at(0));
  CHECK(add(2, 0) == "");
  all.run(2, all.with_ticket(2));
  all.await_all(1);

  all.run(1, all.cluster.flags(all.node(1)));
  CHECK(has(contents(all.node(1).log), "event=peers_outdated"));
  all.set(peer_id{1}, "k", "v");
  const auto warning = add(3, 0);
  CHECK(has(warning, "warning: node 1 was started with only itself in --peers"));
  run_with_peers(all, 1, words_after(warning, "start it with --peers ").at(0));
  all.set(peer_id{1}, "k", "v");
  CHECK(add(4, 0) == "");
}

TEST_CASE("advice: two members swap their addresses with member move") {
  growing_cluster all{1, {"--segment-size", "1MiB"}};
  all.join(2, 1);
  all.set(peer_id{1}, "k", "v");
  const auto first = all.tool(1, {"member", "move", "1", to_string(all.node(2).peer)});
  require_end(first, 0, "warning: node 2 has that address, too");
  const auto second = all.tool(1, {"member", "move", "2", to_string(all.node(1).peer)});
  require_end(second, 0);
  CHECK(second.err == "");
  for (const std::uint64_t id : {1, 2}) // Each has recorded the second move.
    REQUIRE(comes_true([&] { return has(contents(all.node(id).log), "event=members version=7"); }));
  all.node(2).process.reset();
  auto founder = all.cluster.flags(all.node(1));
  std::ranges::copy(words_after(first.out, "restart it with "), std::back_inserter(founder));
  all.run(1, founder);
  all.run(2, all.with_ticket(2, words_after(second.out, "restart it with ")));
  all.set(peer_id{1}, "needs", "both nodes");
  CHECK(all.ask(2, {"GET", "k"}).text == "v");
}

TEST_CASE("advice: a move to the client port is refused, and a node that restarts on its old address warns") {
  growing_cluster all{1, {"--segment-size", "1MiB"}};
  all.join(2, 1, {"add", "--learner"});
  require_end(all.tool(1, {"member", "move", "1", to_string(all.node(1).client)}), 1, "address for clients");
  const auto address = to_string(all.node(3).peer);
  require_end(all.tool(1, {"member", "move", "1", address}), 0);
  const auto has_logged = [&](const std::string& text) { return has(contents(all.node(1).log), text); };
  REQUIRE(comes_true([&] { return has_logged("event=moved"); }));
  all.set(peer_id{1}, "k", "v");
  auto flags = all.cluster.flags(all.node(1));
  SUBCASE("old address") {
    all.run(1, flags);
    CHECK(comes_true([&] { return has_logged("unless " + address + " leads here"); }));
  }
  SUBCASE("new address") {
    flags.insert(flags.end(), {"--listen", address});
    all.run(1, flags);
    all.set(peer_id{1}, "k", "w");
    CHECK_FALSE(has_logged("event=listens_elsewhere"));
  }
}

TEST_CASE("advice: at a terminal, member replace asks before it ends a healthy voter, and not about a stopped one") {
  growing_cluster all{3, {"--segment-size", "1MiB"}};
  all.await_all(1);
  for (const auto* answer : {"n", ""})
    require_end(replace_at_terminal(all, 3, answer), 1, "Replace it? [y/N]");
  CHECK(all.roles(1) == "1 voter, 2 voter, 3 voter");
  SUBCASE("confirmed") {
    require_end(replace_at_terminal(all, 3, "y"), 0, "Replace it? [y/N]");
    all.await_removed(3);
  }
  SUBCASE("stopped") {
    all.node(3).process.reset();
    all.set(peer_id{1}, "k", "v");
    // A busy leader may reply late, and then the command asks.
    REQUIRE(comes_true([&] { return replace_at_terminal(all, 3, "n").end.code == 0; }));
  }
  CHECK(all.roles(1) == "1 voter, 2 voter, 3 invited");
}

TEST_CASE("advice: a transfer to a stopped node is refused because it is not connected") {
  growing_cluster all{3, {"--segment-size", "1MiB"}};
  const auto leader = all.await_leader();
  const auto stopped = all.other_than(leader);
  all.cluster.kill_hard(stopped);
  REQUIRE(comes_true([&] {
    return std::ranges::any_of(all.await_status(leader).followers,
                               [&](const auto& each) { return each.id == stopped && !each.connected; });
  }));
  const auto id = std::to_string(stopped.value());
  require_end(all.tool(leader.value(), {"transfer", "--to", id}), 1,
              "ERR node " + id + " is not connected; nothing was done");
}

} // namespace troupe
