// FUNCTION and SCRIPT, with the replies of a server that has no functions or scripts and accepts none.
#include "app/admin/node_call.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

constexpr std::string_view no_scripts =
    "ERR Troupe runs no scripts; WATCH, MULTI and EXEC carry out commands together; nothing was done";
constexpr std::string_view none_runs = "NOTBUSY No scripts in execution right now.";

constexpr std::string_view function_help_lines[] = {
    "FLUSH [ASYNC|SYNC]",
    "    Return OK: there are no functions.",
    "LIST [LIBRARYNAME PATTERN] [WITHCODE]",
    "    Return an empty list.",
    "STATS",
    "    Return that no function is running.",
};
constexpr std::string_view script_help_lines[] = {
    "EXISTS <sha1> [<sha1> ...]",
    "    Return 0 for each: there are no scripts.",
    "FLUSH [ASYNC|SYNC]",
    "    Return OK: there are no scripts.",
};

/// Returns whether FLUSH has no option, or one of its two.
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

void function_stats(node_call& c) {
  c.reply.map(2);
  c.reply.bulk("running_script");
  c.reply.null();
  c.reply.bulk("engines");
  c.reply.map(0);
}

void refuse_script(node_call& c) {
  c.reply.error(no_scripts);
}

void kill_script(node_call& c) {
  c.reply.error(none_runs);
}

void delete_function(node_call& c) {
  c.reply.error("ERR Library not found");
}

void flush_functions(node_call& c) {
  is_flush(c) ? c.reply.ok() : c.reply.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
}

void flush_scripts(node_call& c) {
  is_flush(c) ? c.reply.ok() : c.reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
}

void script_exists(node_call& c) {
  c.reply.array(c.size() - 2);
  for (std::size_t i = 2; i < c.size(); ++i)
    c.reply.integer(0);
}

void function_help(node_call& c) {
  commands::reply_help(c.reply, "FUNCTION", function_help_lines);
}

void script_help(node_call& c) {
  commands::reply_help(c.reply, "SCRIPT", script_help_lines);
}

// clang-format off
constexpr commands::command script_rows[] = {
    {.name = "eval", .arity = -3, .flags = noscript | stale | skip_monitor | no_mandatory_keys | unsupported,
     .keys = {counted_keys(2, modifies)}, .run = refuse_script, .summary = "Refused"},
    {.name = "eval_ro", .arity = -3,
     .flags = readonly | noscript | stale | skip_monitor | no_mandatory_keys | unsupported,
     .keys = {counted_keys(2, reads)}, .run = refuse_script, .acl_remove = category("read"), .summary = "Refused"},
    {.name = "evalsha", .arity = -3, .flags = noscript | stale | skip_monitor | no_mandatory_keys | unsupported,
     .keys = {counted_keys(2, modifies)}, .run = refuse_script, .summary = "Refused"},
    {.name = "evalsha_ro", .arity = -3,
     .flags = readonly | noscript | stale | skip_monitor | no_mandatory_keys | unsupported,
     .keys = {counted_keys(2, reads)}, .run = refuse_script, .acl_remove = category("read"), .summary = "Refused"},
    {.name = "fcall", .arity = -3, .flags = noscript | stale | skip_monitor | no_mandatory_keys | unsupported,
     .keys = {counted_keys(2, modifies)}, .run = refuse_script, .summary = "Refused"},
    {.name = "fcall_ro", .arity = -3,
     .flags = readonly | noscript | stale | skip_monitor | no_mandatory_keys | unsupported,
     .keys = {counted_keys(2, reads)}, .run = refuse_script, .acl_remove = category("read"), .summary = "Refused"},
    {.name = "function", .arity = -2, .flags = unsupported, .summary = "Return that there are no functions"},
    {.name = "function|delete", .arity = 3, .flags = write | noscript, .run = delete_function},
    {.name = "function|dump", .arity = 2, .flags = noscript, .run = refuse_script},
    {.name = "function|flush", .arity = -2, .flags = write | noscript, .run = flush_functions},
    {.name = "function|help", .arity = 2, .flags = loading | stale, .run = function_help},
    {.name = "function|kill", .arity = 2, .flags = noscript | allow_busy, .run = kill_script},
    {.name = "function|list", .arity = -2, .flags = noscript, .run = list_functions},
    {.name = "function|load", .arity = -3, .flags = write | denyoom | noscript, .run = refuse_script},
    {.name = "function|restore", .arity = -3, .flags = write | denyoom | noscript, .run = refuse_script},
    {.name = "function|stats", .arity = 2, .flags = noscript | allow_busy, .run = function_stats},
    {.name = "script", .arity = -2, .flags = unsupported, .summary = "Return that there are no scripts"},
    {.name = "script|debug", .arity = 3, .flags = noscript, .run = refuse_script},
    {.name = "script|exists", .arity = -3, .flags = noscript, .run = script_exists},
    {.name = "script|flush", .arity = -2, .flags = noscript, .run = flush_scripts},
    {.name = "script|help", .arity = 2, .flags = loading | stale, .run = script_help},
    {.name = "script|kill", .arity = 2, .flags = noscript | allow_busy, .run = kill_script},
    {.name = "script|load", .arity = 3, .flags = noscript | stale, .run = refuse_script},
};
// clang-format on

} // namespace

const command_group script_commands{"scripting", script_rows};

} // namespace troupe::resp
