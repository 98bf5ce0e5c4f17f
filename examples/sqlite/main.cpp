// One node of a replicated SQLite database. It runs each line of its input as SQL. See README.md.
#include "sql_machine.hpp"

#include <troupe/node.hpp>

#include <filesystem>
#include <iostream>

int main(int argc, char** argv) try {
  if (argc < 4) {
    std::cerr << "usage: sql_node ID DIR ADDRESS-OF-1 [ADDRESS-OF-2 ...]\n";
    return 2;
  }
  const std::filesystem::path directory = argv[2];
  std::filesystem::create_directories(directory);
  troupe::node_config config;
  config.id = troupe::peer_id{std::stoul(argv[1])};
  config.data_directory = directory / "raft";
  for (int i = 3; i < argc; ++i)
    config.peers[troupe::peer_id(i - 2)] = argv[i];
  config.cluster = "sqlite";
  config.applier = troupe::applier_mode::thread; // SQLite waits for the disk.
  // These are tiny, so that a short trial shows compaction and copies. Real use wants the defaults.
  config.segment_bytes = std::size_t{1} << 20;
  config.options.snapshots.log_entries = 100;
  config.options.snapshots.trailing_entries = 20;

  troupe::node node{config, std::make_shared<sql_machine>(directory / "data.sqlite")};
  for (std::string line; std::getline(std::cin, line);) {
    const bool is_read = sqlite3_strnicmp(line.c_str(), "select", 6) == 0;
    const auto outcome = (is_read ? node.read(line) : node.submit(line)).get();
    std::cout << (outcome.is_answered() ? outcome.answer : troupe::in_words(*outcome.refused)) << std::endl;
  }
} catch (const std::exception& error) {
  std::cerr << "sql_node: " << error.what() << '\n';
  return 1;
}
