/// \file
/// RDB files in memory: written as by `troupe backup`, and read as by `troupe restore`.
#pragma once

#include "app/cli/backup/key_commands.hpp"
#include "app/commands/rdb/rdb_writer.hpp"
#include "tests/server/redis/oracle.hpp"
#include "tests/server/redis/state_machine.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <set>
#include <sstream>
#include <string>

namespace troupe::testing {

[[nodiscard]] inline std::string backup_of(kv::databases& all) {
  std::string file;
  commands::rdb_writer writer{all};
  for (auto piece = writer.next(); !piece.empty(); piece = writer.next()) {
    CHECK(piece.size() <= commands::rdb_writer::piece_bytes);
    file += piece;
  }
  return file;
}

/// Returns the path of a file in the directory of redis-server.
[[nodiscard]] inline std::string path_at(oracle& redis, const std::string& name = "dump.rdb") {
  return text_of(elements_of(redis.ask({"CONFIG", "GET", "dir"})).at(1)) + '/' + name;
}

[[nodiscard]] inline std::string bytes_of_file(const std::string& path) {
  std::ostringstream bytes;
  bytes << std::ifstream{path, std::ios::binary}.rdbuf();
  return bytes.str();
}

[[nodiscard]] inline std::string saved_by(oracle& redis) {
  auto reply = redis.ask({"SAVE"});
  while (reply.starts_with("-ERR Background save")) // redis-server notices within 100 ms that its child has ended.
    reply = redis.ask({"SAVE"});
  REQUIRE_EQ(reply, "+OK\r\n");
  return bytes_of_file(path_at(redis));
}

/// What a restore has sent.
struct restore_traffic {
  std::set<std::string> names; ///< Of the commands; for TROUPE, of the subcommands.
  std::size_t most_bytes = 0;  ///< Of one command.
};

/// Writes the file's keys, and fails the test if a command is refused.
inline restore_traffic restore_file(const std::string& file, state_machine& to,
                                    backup::key_commands::target node = {}) {
  restore_traffic sent;
  const auto send = [&](const backup::words& command) {
    sent.names.insert(command[command[0] == "TROUPE" ? 1 : 0]);
    std::size_t bytes = 0;
    for (const auto& each : command)
      bytes += each.size();
    sent.most_bytes = std::max(sent.most_bytes, bytes);
    if (const auto reply = to.ask(command); !reply.starts_with('+') && !reply.starts_with(':'))
      FAIL(command[0], ": ", reply);
  };
  backup::rdb_reader from{file};
  backup::key_commands commands{node, 1};
  while (const auto key = from.next()) {
    to.select(std::to_string(key->database));
    const auto made = commands.make(from, *key, send);
    if (made.single)
      send(*made.single);
    for (const auto& each : made.renaming)
      send(each);
  }
  static_cast<void>(from.finish());
  to.select("0");
  return sent;
}

/// Returns why a restore refuses the file; empty if it does not.
[[nodiscard]] inline std::string refusal_of(const std::string& file) {
  try {
    backup::rdb_reader from{file};
    backup::key_commands commands{{}, 1};
    while (const auto key = from.next())
      static_cast<void>(commands.make(from, *key, [](const backup::words&) {}));
    static_cast<void>(from.finish());
  } catch (const backup::unreadable& wrong) {
    return wrong.what();
  }
  return "";
}

/// Returns all that XINFO shows of a stream, but for its blocks. `Server` is an `oracle` or a `state_machine`.
template <class Server>
[[nodiscard]] std::string stream_in(Server& server, const std::string& key) {
  const auto reply = server.ask({"XINFO", "STREAM", key, "FULL", "COUNT", "0"});
  return reply.substr(0, reply.find("radix-tree-keys")) + reply.substr(reply.find("last-generated-id"));
}

} // namespace troupe::testing
