// What library_bench and actors_bench share: their cluster, and the lines that script/compare exchanges with them.
//
// A line `run ENTRIES PROPOSALS SECONDS BYTES` on stdin has the leader propose so many entries of that size at a time.
// It keeps so many proposals under way. It answers `ENTRIES SECONDS`: how many were durable and applied in how long.
// After a failure it answers `failed: WHY` instead. Other nodes answer `follower`.
// With `read` for `run`, the leader makes linearizable reads. With `forward`, a follower proposes, and the leader
// answers `leader`.
#pragma once

#include "troupe/node.hpp"

#include <chrono>
#include <iostream>
#include <sstream>
#include <string>

namespace bench {

/// One line of script/compare.
struct order {
  bool reads = false;
  int entries = 0;
  int proposals = 0;
  std::chrono::duration<double> lasts{};
  std::size_t bytes = 0;
};

/// Returns the configuration of one of three nodes. `words` are ID, DIR and FIRST-PORT.
inline troupe::node_config config_of(char** words) {
  troupe::node_config config;
  config.id = troupe::peer_id{std::stoul(words[0])};
  for (const auto id : {1, 2, 3})
    config.peers[troupe::peer_id(id)] = "127.0.0.1:" + std::to_string(std::stoi(words[2]) + id - 1);
  config.data_directory = words[1];
  return config;
}

/// Takes lines until stdin ends. `run` gets each `order`, and prints the answer.
void obey(auto is_leader, auto run) {
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words{line};
    std::string verb;
    order asked;
    double seconds = 0;
    words >> verb >> asked.entries >> asked.proposals >> seconds >> asked.bytes;
    asked.reads = verb == "read";
    asked.lasts = std::chrono::duration<double>{seconds};
    if (!words || (verb != "run" && verb != "forward" && !asked.reads) || asked.entries < 1 || asked.proposals < 1)
      std::cout << "failed: not understood" << std::endl;
    else if (const bool leads = is_leader(); leads == (verb == "forward"))
      std::cout << (leads ? "leader" : "follower") << std::endl;
    else
      run(asked);
  }
}

} // namespace bench
