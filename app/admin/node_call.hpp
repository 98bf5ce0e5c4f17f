/// \file
/// What the handler of a node command is given, and the groups of those commands.
#pragma once

#include "app/commands/call.hpp"
#include "app/commands/subcommands.hpp"
#include "app/commands/table.hpp"
#include "app/health/status.hpp"
#include "app/node/client_actions.hpp"
#include "app/node/node_state.hpp"
#include "app/protocol/limits.hpp"
#include "app/protocol/reply_writer.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::resp {

using namespace commands::row_words;
using commands::command_group;
using commands::not_an_integer;
using commands::syntax_error;

/// A command that the node executes without the log. The number of its arguments is checked already.
struct node_call {
  node_state& node;
  client_state& client;
  client_actions& actions;
  command_words arguments;
  commands::reply_writer reply;
  const node_status* status = nullptr; ///< Not null if the row has `needs_status`.
  bool is_queued = false;              ///< The command is part of a transaction.

  [[nodiscard]] std::size_t size() const { return arguments.size(); }
  [[nodiscard]] std::string_view operator[](std::size_t i) const { return arguments[i]; }
  [[nodiscard]] bool is(std::size_t i, std::string_view word) const { return is_word(arguments[i], word); }
  /// Replies with `before`, and `word` in quotes.
  void error_about(std::string_view before, std::string_view word) {
    reply.error(std::string{before}.append("'").append(word.substr(0, 1024)).append("'"));
  }
  /// Replies with an error if `name` is too long for a client or its library.
  [[nodiscard]] bool refuses_long_name(std::string_view name) {
    if (name.size() > most_name_bytes)
      reply.error("ERR a name may have 4096 bytes at most; use a shorter one");
    return name.size() > most_name_bytes;
  }
  /// Replies with Redis's error for arguments that no subcommand takes.
  void subcommand_error() {
    reply.error("ERR unknown subcommand or wrong number of arguments for '" + std::string{arguments[1].substr(0, 128)}
                + "'. Try " + upper_case(arguments[0]) + " HELP.");
  }
};

/// Returns whether the arguments of CONFIG SET turn keyspace events on. That needs feature level 2.
[[nodiscard]] bool turns_events_on(command_words arguments);

extern const command_group acl_commands;
extern const command_group basic_commands;
extern const command_group client_commands;
extern const command_group cluster_commands;
extern const command_group command_commands;
extern const command_group config_commands;
extern const command_group debug_commands;
extern const command_group node_commands;
extern const command_group script_commands;
extern const command_group sentinel_commands;
extern const command_group statistics_commands;

} // namespace troupe::resp
