// A bank of 16 branches. Each branch is a shard, and runs the state machine of bank.cpp unchanged.
//
//     bank_branches ID DIR ADDRESS-OF-1 ADDRESS-OF-2 ADDRESS-OF-3 [ADDRESS-OF-4 ...]
//
// Start each node in a terminal of its own, and type into any:
//
//     7 open ann 100      a command of bank.hpp, for branch 7
//     7 coins ann         a read; `*` stands for all accounts of the branch
//     7 where             the Raft group that holds the branch
//     7 to 2              moves the branch to group 2, while it serves
#include "bank.hpp"

#include <troupe/shards.hpp>

#include <iostream>
#include <sstream>

namespace {

constexpr troupe::shard_id branches = 16;

struct branch_factory final : troupe::shard_factory {
  std::shared_ptr<troupe::state_machine> make(troupe::shard_id /*shard*/) override { return make_bank(bug::none); }
};

std::string execute(troupe::sharded_node& node, const std::string& line) {
  std::istringstream words{line};
  troupe::shard_id branch = 0;
  std::string verb;
  std::string rest;
  if (!(words >> branch >> verb) || branch >= branches)
    return "begin with a branch from 0 to 15, and a command";
  std::getline(words >> std::ws, rest);

  if (verb == "where") {
    const auto result = node.read_map();
    return result.why.empty() ? std::to_string(result.map.owners.at(branch).value()) : result.why;
  }
  if (verb == "to") {
    std::uint32_t group = 0;
    std::istringstream{rest} >> group;
    const auto result = node.change_shards(
        {.what = troupe::shard_change::kind::move, .groups = {troupe::group_id{group}}, .shard = branch});
    return result.why.empty() ? "ok" : result.why;
  }
  const auto outcome = (verb == "coins" ? node.read(branch, rest) : node.submit(branch, verb + ' ' + rest)).get();
  return outcome.refused ? std::string{troupe::in_words(*outcome.refused)} : outcome.answer;
}

} // namespace

int main(int argc, char** argv) try {
  if (argc < 6) {
    std::cerr << "usage: bank_branches ID DIR ADDRESS-OF-1 ADDRESS-OF-2 ADDRESS-OF-3 [ADDRESS-OF-4 ...]\n";
    return 2;
  }
  troupe::node_config config;
  config.id = troupe::peer_id{std::stoul(argv[1])};
  config.data_directory = argv[2];
  config.cluster = "bank";
  for (int i = 3; i < argc; ++i)
    config.peers.emplace(troupe::peer_id{static_cast<std::uint64_t>(i - 2)}, argv[i]);
  troupe::sharded_node node{config, {.shards = branches}, std::make_shared<branch_factory>()};
  for (std::string line; std::getline(std::cin, line);)
    std::cout << execute(node, line) << '\n' << std::flush;
} catch (const std::exception& error) {
  std::cerr << "bank_branches: " << error.what() << '\n';
  return 1;
}
