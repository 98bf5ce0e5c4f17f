// The containers SCRIPT and FUNCTION, and their subcommands that the node answers. app/commands/scripts has the others.
#include "app/admin/node_call.hpp"

namespace troupe::resp {

namespace {

constexpr std::string_view function_help_lines[] = {
    "LOAD [REPLACE] <code>",
    "    Add a library of functions, and return its name.",
    "DELETE <library>",
    "    Remove a library.",
    "LIST [LIBRARYNAME <pattern>] [WITHCODE]",
    "    Return the libraries and their functions.",
    "STATS",
    "    Return the function that runs, and how many libraries and functions there are.",
    "KILL",
    "    End the function that runs, and undo its writes.",
    "FLUSH [ASYNC|SYNC]",
    "    Remove all libraries.",
    "DUMP",
    "    Return all libraries as a payload for RESTORE.",
    "RESTORE <payload> [FLUSH|APPEND|REPLACE]",
    "    Add the libraries of a payload. With APPEND, the default, no name may be taken.",
};
constexpr std::string_view script_help_lines[] = {
    "DEBUG NO",
    "    Return OK. There is no debugger.",
    "EXISTS <sha1> [<sha1> ...]",
    "    Return for each script whether it is cached.",
    "FLUSH [ASYNC|SYNC]",
    "    Empty the cache of scripts, on all nodes.",
    "KILL",
    "    End the script that runs, and undo its writes.",
    "LOAD <script>",
    "    Cache a script on all nodes, and return its SHA-1.",
};

/// While a script runs, the connection takes this command: see app/connection/long_script_commands.hpp.
void kill_script(node_call& c) {
  c.reply.error(long_scripts::not_busy);
}

void debug_scripts(node_call& c) {
  if (c.is(2, "no"))
    c.reply.ok();
  else if (c.is(2, "yes") || c.is(2, "sync"))
    c.reply.error("ERR Troupe has no Lua debugger; debug the script with redis-server, or use redis.log");
  else
    c.reply.error("ERR Use SCRIPT DEBUG YES/SYNC/NO");
}

void function_help(node_call& c) {
  commands::reply_help(c.reply, "FUNCTION", function_help_lines);
}

void script_help(node_call& c) {
  commands::reply_help(c.reply, "SCRIPT", script_help_lines);
}

// clang-format off
constexpr commands::command script_rows[] = {
    {.name = "function", .arity = -2, .summary = "Load, list and remove libraries of functions"},
    {.name = "function|help", .arity = 2, .flags = loading | stale, .run = function_help},
    {.name = "function|kill", .arity = 2, .flags = noscript | allow_busy | harmless, .run = kill_script,
     .tips = to_all_shards | one_succeeded},
    {.name = "script", .arity = -2, .summary = "Cache scripts, and end one that runs"},
    {.name = "script|debug", .arity = 3, .flags = noscript, .run = debug_scripts},
    {.name = "script|help", .arity = 2, .flags = loading | stale, .run = script_help},
    {.name = "script|kill", .arity = 2, .flags = noscript | allow_busy | harmless, .run = kill_script,
     .tips = to_all_shards | one_succeeded},
};
// clang-format on

} // namespace

const command_group script_commands{"scripting", script_rows};

} // namespace troupe::resp
