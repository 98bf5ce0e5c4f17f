// One node of a replicated SQLite database. It runs each line of its input as SQL. See README.md.
#include "sql_machine.hpp"

#include <troupe/node.hpp>

#include <filesystem>
#include <iostream>

namespace {

namespace fs = std::filesystem;
constexpr auto cluster = "sqlite";

troupe::node_config config_of(std::uint64_t id, const fs::path& directory, const std::vector<std::string>& addresses) {
  auto config = troupe::node_config::of(id, directory, addresses);
  config.cluster = cluster;
  config.applier = troupe::applier_mode::thread; // SQLite waits for the disk.
  // These are tiny, so that a short trial shows compaction and copies. Real use wants the defaults.
  config.segment_bytes = std::size_t{1} << 20;
  config.options.snapshots.log_entries = 100;
  config.options.snapshots.trailing_entries = 20;
  return config;
}

void serve(std::uint64_t id, const fs::path& directory, const std::vector<std::string>& addresses) {
  fs::create_directories(directory);
  troupe::node node{config_of(id, directory / "raft", addresses),
                    std::make_shared<sql_machine>(directory / "data.sqlite")};
  for (std::string line; std::getline(std::cin, line);) {
    const bool is_read = sqlite3_strnicmp(line.c_str(), "select", 6) == 0;
    const auto outcome = (is_read ? node.read(line) : node.submit(line)).get();
    std::cout << (outcome.is_answered() ? outcome.answer : troupe::in_words(*outcome.refused)) << std::endl;
  }
}

/// Makes a backup of a database whose log is lost.
void rescue(const fs::path& copy, const std::string& backup) {
  const auto config = config_of(1, copy / "lone", {"127.0.0.1:0"});
  const auto machine = std::make_shared<sql_machine>(copy / "data.sqlite");
  troupe::node::adopt_state(config, *machine);
  const auto index = troupe::node{config, machine}.backup(backup);
  std::cout << "backup at entry " << index.value() << std::endl;
}

void restore(const std::string& backup, const std::vector<std::string>& directories) {
  std::map<troupe::peer_id, std::string> members;
  for (const auto& each : directories)
    members.emplace(troupe::peer_id{members.size() + 1}, fs::path{each} / "raft");
  const auto index = troupe::node::restore(backup, members, cluster);
  std::cout << "restored up to entry " << index.value() << std::endl;
}

} // namespace

int main(int argc, char** argv) try {
  const std::string_view first = argc > 1 ? argv[1] : "";
  if (argc < 4 || (first == "rescue" && argc > 4)) {
    std::cerr << "usage: sql_node ID DIR ADDRESS-OF-1 [ADDRESS-OF-2 ...]\n"
                 "       sql_node rescue COPY-OF-DIR BACKUP\n"
                 "       sql_node restore BACKUP DIR-OF-1 [DIR-OF-2 ...]\n";
    return 2;
  }
  if (first == "rescue")
    rescue(argv[2], argv[3]);
  else if (first == "restore")
    restore(argv[2], {argv + 3, argv + argc});
  else
    serve(std::stoul(argv[1]), argv[2], {argv + 3, argv + argc});
} catch (const std::exception& error) {
  std::cerr << "sql_node: " << error.what() << '\n';
  return 1;
}
