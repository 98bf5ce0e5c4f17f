// What library_bench and actors_bench share: their cluster, and the lines that script/compare exchanges with them.
//
// A line `run ENTRIES PROPOSALS SECONDS` on stdin has the leader propose so many entries at a time.
// It keeps so many proposals under way. It answers `ENTRIES SECONDS`: how many were durable and applied in how long.
// After a failure it answers `failed: WHY` instead. Other nodes answer `follower`.
#pragma once

#include "troupe/node.hpp"

#include <chrono>
#include <iostream>
#include <sstream>
#include <string>

namespace bench {

constexpr std::size_t entry_bytes = 128;

/// Returns the configuration of one of three nodes. `words` are ID, DIR and FIRST-PORT.
inline troupe::node_config config_of(char** words) {
  troupe::node_config config;
  config.id = troupe::peer_id{std::stoul(words[0])};
  for (const auto id : {1, 2, 3})
    config.peers[troupe::peer_id(id)] = "127.0.0.1:" + std::to_string(std::stoi(words[2]) + id - 1);
  config.data_directory = words[1];
  return config;
}

/// Takes lines until stdin ends. `run` gets a line's three numbers, and prints the answer.
void obey(auto is_leader, auto run) {
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words{line};
    std::string verb;
    int entries = 0;
    int proposals = 0;
    double seconds = 0;
    if (!(words >> verb >> entries >> proposals >> seconds) || verb != "run" || entries < 1 || proposals < 1)
      std::cout << "failed: not understood" << std::endl;
    else if (!is_leader())
      std::cout << "follower" << std::endl;
    else
      run(entries, proposals, std::chrono::duration<double>{seconds});
  }
}

} // namespace bench
