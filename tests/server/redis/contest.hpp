/// \file
/// Sequences of commands played to redis-server and to Troupe, until a reply differs.
#pragma once

#include "tests/server/redis/oracle.hpp"
#include "tests/server/redis/state_machine.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace troupe::testing {

/// One command; or several as a transaction; or none: then all that both hold is compared.
///
/// The argument `DUMP:key` stands for what redis-server's DUMP says of that key.
using step = std::vector<std::vector<std::string>>;

struct difference {
  std::size_t step;
  std::vector<std::string> command;
  std::string wanted;
  std::string got;
};

class contest {
public:
  /// With the state machine alone.
  contest();
  explicit contest(contestant_maker make);
  /// With the state machine at the highest feature level, against a server that has the newer commands.
  explicit contest(const char* newer_program);

  /// Plays from empty databases on. Nothing if all replies agree.
  [[nodiscard]] std::optional<difference> play(const std::vector<step>& steps, bool resp3);
  /// Of all contests.
  [[nodiscard]] std::size_t compared() const { return compared_; }

private:
  using words = std::vector<std::string>;

  void play(const step& each);
  void play_one(words command);
  void play_transaction(const step& commands);
  void play_scan(const words& command);
  void compare_all();
  void compare_field_deadlines(const std::string& key);
  /// Whether redis-server restores what DUMP says here of a key; `reader` reads it.
  void compare_restored(const std::string& key, words reader);
  void select(const std::string& database);
  /// `is_last`: nothing was done since.
  void check(const words& command, const std::string& wanted, const std::string& got, bool is_last = true);
  /// Has both hold the same again after a command that redis-server carries out in another way on purpose.
  void even_out(const words& command, const std::string& wanted, const std::string& got);

  oracle redis_;
  contestant_maker make_;
  std::unique_ptr<contestant> ours_;
  std::string database_;
  std::optional<difference> found_;
  std::size_t compared_ = 0;
  bool is_newer_ = false;
};

/// What is left of a sequence that shows a difference, when all is left out that it does not need.
[[nodiscard]] std::vector<step> shortened(contest& both, std::vector<step> steps, bool resp3, const difference& shown);

/// One line a command, quoted as in redis-cli.
[[nodiscard]] std::string written(const std::vector<step>& steps);

} // namespace troupe::testing
