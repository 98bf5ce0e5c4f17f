/// \file
/// A command that a node answers alone, being carried out.
#pragma once

#include "app/node/node_records.hpp"
#include "app/node/session.hpp"
#include "app/protocol/reply_writer.hpp"

#include <cstddef>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

namespace troupe::resp {

inline constexpr std::string_view syntax_error = "ERR syntax error";
inline constexpr std::string_view not_an_integer = "ERR value is not an integer or out of range";

/// What its handler is given.
struct node_call {
  session& client;
  surroundings& around;
  std::span<const std::string_view> arguments; ///< The command's name first, in the client's spelling.
  commands::reply_writer reply;

  [[nodiscard]] node_records& records() const { return around.records(); }
  [[nodiscard]] std::size_t size() const { return arguments.size(); }
  [[nodiscard]] std::string_view operator[](std::size_t i) const { return arguments[i]; }
  [[nodiscard]] bool is(std::size_t i, std::string_view word) const { return is_word(arguments[i], word); }
  /// `before` and `word` in quotes.
  void error_about(std::string_view before, std::string_view word) {
    reply.error(std::string{before}.append("'").append(word).append("'"));
  }
};

/// Commands with subcommands, and some that have none; each in the file of its name.
void carry_out_acl(node_call& c);
void carry_out_client(node_call& c);
void carry_out_config(node_call& c);
void carry_out_debug(node_call& c);
void carry_out_latency(node_call& c);
void carry_out_memory(node_call& c);
void carry_out_slowlog(node_call& c);
void carry_out_function(node_call& c);
void carry_out_script(node_call& c);

/// Appends the reply to HELP: a line for each subcommand, and those that explain it, which begin with blanks.
void say_help(node_call& c, std::string_view container, std::span<const std::string_view> lines);

} // namespace troupe::resp
