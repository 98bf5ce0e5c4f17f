/// \file
/// Which commands there are: those that a node answers alone, described here, and those of the state machine
/// (app/commands/table.hpp).
#pragma once

#include "app/commands/call.hpp"
#include "app/commands/table.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace troupe::resp {

using commands::is_word;

/// A command by what it is, so that code can switch on it. Of the state machine's only those have one that releases up
/// to 022c53a know, too: they have a short form in the log.
enum class verb : std::uint8_t {
  ping,
  echo,
  quit,
  hello,
  auth,
  select,
  command,
  config,
  acl,
  info,
  client,
  time,
  slowlog,
  latency,
  function,
  script, ///< EVAL and its kin, too.
  lastsave,
  save,
  bgsave,
  bgrewriteaof,
  memory, ///< MEMORY USAGE is asked of the state machine,
  debug,  ///< and so is DEBUG OBJECT.
  role,
  wait,
  monitor,
  reset,
  multi,
  exec,
  discard,
  watch,
  unwatch,
  troupe,
  get,
  set,
  setnx,
  getset,
  del,
  exists,
  incr,
  decr,
  incrby,
  decrby,
  append,
  strlen,
  mget,
  mset,
  type,
  dbsize,
  other, ///< Any other command of the state machine.
};

/// One command as COMMAND describes it.
struct command_description {
  std::string_view name; ///< Lower case.
  verb what;
  /// As Redis counts: the name included; negative for "at least".
  int arity;
  /// Where keys stand among the arguments: first, last (negative: from the end), step. 0: there are none.
  int first_key;
  int last_key;
  int key_step;
  std::string_view flags; ///< Separated by blanks.
  std::string_view group;
  std::string_view summary;
  /// The state machine's description; null for a command that the node answers alone.
  const commands::command* carried_out = nullptr;
  bool may_wait = false; ///< For elements, if its arguments say so: see `commands::may_wait`.
  bool has_subcommands = false;
  std::uint16_t number = 0; ///< Its place among all.

  /// Whether the state machine carries it out; all other ones are answered by the node that is asked.
  [[nodiscard]] bool is_operation() const { return what >= verb::get; }
  /// Whether clients may say it that have not given the password.
  [[nodiscard]] bool needs_no_password() const {
    return what == verb::auth || what == verb::hello || what == verb::quit || what == verb::reset;
  }
  [[nodiscard]] bool is_read() const { return carried_out != nullptr && carried_out->where == commands::runs::read; }
  [[nodiscard]] bool takes(std::size_t arguments) const {
    return arity >= 0 ? arguments == static_cast<std::size_t>(arity) : arguments >= static_cast<std::size_t>(-arity);
  }
};

/// All commands, in order of their names.
[[nodiscard]] std::span<const command_description> all_commands();

/// Finds a command by its name, whatever its case; null if there is none.
[[nodiscard]] const command_description* find_command(std::string_view name);

/// SORT, GEORADIUS and GEORADIUSBYMEMBER write only if they are told to store: the command that only reads in their
/// place, as SORT_RO does; null for all others.
[[nodiscard]] const command_description* reading_form(const command_description& command,
                                                      std::span<const std::string_view> arguments);

[[nodiscard]] std::string lower_case(std::string_view text);

/// Whether Redis 7.0 has a command of this name, and Troupe has not.
[[nodiscard]] bool is_only_of_redis(std::string_view name);

/// `ERR unknown command ...`, in the exact words that clients match.
[[nodiscard]] std::string unknown_command(std::span<const std::string_view> arguments);

/// `ERR wrong number of arguments for ...`; `name` is lower case, a subcommand's is `client|id`.
[[nodiscard]] std::string wrong_arity(std::string_view name);

} // namespace troupe::resp
