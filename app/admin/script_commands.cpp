// FUNCTION and SCRIPT, as a server answers that has neither functions nor scripts and takes none.
#include "app/admin/node_call.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

constexpr std::string_view no_scripts =
    "ERR Troupe runs no scripts; WATCH, MULTI and EXEC carry out commands together; nothing was done";
constexpr std::string_view none_runs = "NOTBUSY No scripts in execution right now.";

constexpr std::string_view function_help[] = {
    "FLUSH [ASYNC|SYNC]",
    "    Return OK: there are no functions.",
    "LIST [LIBRARYNAME PATTERN] [WITHCODE]",
    "    Return an empty list.",
    "STATS",
    "    Return that no function is running.",
};
constexpr std::string_view script_help[] = {
    "EXISTS <sha1> [<sha1> ...]",
    "    Return 0 for each: there are no scripts.",
    "FLUSH [ASYNC|SYNC]",
    "    Return OK: there are no scripts.",
};

/// Whether FLUSH says how.
bool is_flush(const node_call& c) {
  return c.size() == 2 || (c.size() == 3 && (c.is(2, "async") || c.is(2, "sync")));
}

void list_functions(node_call& c) {
  for (std::size_t i = 2; i < c.size(); ++i)
    if (c.is(i, "libraryname") && ++i == c.size())
      return c.reply.error("ERR library name argument was not given");
    else if (i < c.size() && !c.is(i, "withcode") && !c.is(i - 1, "libraryname"))
      return c.reply.error(std::string{"ERR Unknown argument "}.append(c[i]));
  c.reply.array(0);
}

void tell_functions(node_call& c) {
  c.reply.map(2);
  c.reply.bulk("running_script");
  c.reply.null();
  c.reply.bulk("engines");
  c.reply.map(0);
}

} // namespace

void carry_out_function(node_call& c) {
  if (c.is(1, "flush"))
    return is_flush(c) ? c.reply.ok() : c.reply.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  if (c.is(1, "list"))
    return list_functions(c);
  if (c.is(1, "stats"))
    return tell_functions(c);
  if (c.is(1, "kill"))
    return c.reply.error(none_runs);
  if (c.is(1, "delete"))
    return c.reply.error("ERR Library not found");
  if (c.is(1, "help"))
    return say_help(c, "FUNCTION", function_help);
  c.reply.error(no_scripts);
}

void carry_out_script(node_call& c) {
  if (is_word(c[0], "script")) {
    if (c.is(1, "flush"))
      return is_flush(c) ? c.reply.ok() : c.reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    if (c.is(1, "kill"))
      return c.reply.error(none_runs);
    if (c.is(1, "exists")) {
      c.reply.array(c.size() - 2);
      for (std::size_t i = 2; i < c.size(); ++i)
        c.reply.integer(0);
      return;
    }
    if (c.is(1, "help"))
      return say_help(c, "SCRIPT", script_help);
  }
  c.reply.error(no_scripts);
}

} // namespace troupe::resp
