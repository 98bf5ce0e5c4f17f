// The commands on scripts and functions that run in the store. Their containers are in app/admin/script_commands.cpp.
#include "app/commands/call.hpp"
#include "app/commands/glob.hpp"
#include "app/commands/rdb/dump_values.hpp"
#include "app/commands/rdb/function_dump.hpp"
#include "app/commands/rdb/rdb_marks.hpp"
#include "app/commands/scripts/function_statistics.hpp"
#include "app/commands/scripts/script_runner.hpp"
#include "app/commands/subcommands.hpp"
#include "app/commands/table.hpp"
#include "messages/features.hpp"
#include "messages/phrases.hpp"

#include <bit>

namespace troupe::commands {

namespace {

void run_with_lua(call& c) {
  auto* runner = c.all.context().scripts;
  if (runner == nullptr)
    call::refuse("ERR the leader has not run this script; nothing was done");
  runner->run(c);
}

void script_exists(call& c) {
  c.reply.array(c.size() - 2);
  for (const auto each : c.arguments.subspan(2))
    c.reply.integer(each.size() == kv::digest_bytes && c.all.scripts().source(lower_case(each)) ? 1 : 0);
}

/// Returns whether FLUSH has no option, or one of its two.
bool is_plain_flush(const call& c) {
  return c.size() == 2 || (c.size() == 3 && (c.is(2, "async") || c.is(2, "sync")));
}

void flush_scripts(call& c) {
  if (!is_plain_flush(c))
    call::refuse("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  c.all.scripts().clear_sources();
  c.reply.ok();
}

void flush_functions(call& c) {
  if (c.size() > 3)
    refuse_options(c, "FUNCTION");
  if (!is_plain_flush(c))
    call::refuse("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  c.all.scripts().clear_libraries();
  c.reply.ok();
}

void delete_library(call& c) {
  if (!c.all.scripts().erase_library(c[2]))
    call::refuse(phrases::unknown_library);
  c.reply.ok();
}

void reply_function(call& c, const kv::script_library::function& one) {
  c.reply.map(3);
  c.reply.bulk("name");
  c.reply.bulk(one.name);
  c.reply.bulk("description");
  reply_string(c, one.description);
  c.reply.bulk("flags");
  constexpr auto known = kv::script_flag_names.size();
  c.reply.set(static_cast<std::uint64_t>(std::popcount(one.flags & ((1U << known) - 1))));
  for (std::size_t bit = 0; bit < known; ++bit)
    if ((one.flags >> bit & 1) != 0)
      c.reply.status(kv::script_flag_names[bit]);
}

void reply_library(call& c, const kv::script_library& one, bool with_code) {
  c.reply.map(with_code ? 4 : 3);
  c.reply.bulk("library_name");
  c.reply.bulk(one.name);
  c.reply.bulk("engine");
  c.reply.bulk("LUA");
  c.reply.bulk("functions");
  c.reply.array(one.functions.size());
  for (const auto& each : one.functions)
    reply_function(c, each);
  if (with_code) {
    c.reply.bulk("library_code");
    c.reply.bulk(one.code);
  }
}

void list_libraries(call& c) {
  bool with_code = false;
  std::optional<glob> pattern;
  for (std::size_t i = 2; i < c.size(); ++i) {
    if (!with_code && c.is(i, "withcode")) {
      with_code = true;
    } else if (pattern || !c.is(i, "libraryname")) {
      refuse_naming({"ERR Unknown argument ", c[i]});
    } else if (++i == c.size()) {
      call::refuse("ERR library name argument was not given");
    } else {
      pattern = glob::within_limits(lower_case(c[i]));
      if (!pattern)
        call::refuse_at_limit(glob::too_long_error);
    }
  }
  auto all = c.all.scripts().libraries();
  std::erase_if(all, [&](const auto& each) { return pattern && !pattern->matches(lower_case(each.name)); });
  c.reply.array(all.size());
  for (const auto& each : all)
    reply_library(c, each, with_code);
}

void dump_libraries(call& c) {
  const auto& libraries = c.all.scripts().libraries();
  std::vector<std::string_view> codes;
  codes.reserve(libraries.size());
  for (const auto& each : libraries)
    codes.emplace_back(each.code);
  c.reply.bulk(function_dump(codes));
}

void function_statistics(call& c) {
  write_function_statistics(c.reply, c.all.scripts().library_count(), c.all.scripts().function_count());
}

constexpr command_flags runs_script = noscript | stale | skip_monitor | no_mandatory_keys | logged | evaluated;

// clang-format off
constexpr command scripting_table[] = {
    {.name = "eval", .arity = -3, .flags = runs_script, .keys = {counted_keys(2, modifies)}, .run = run_with_lua,
     .since = feature::scripts, .summary = "Run a Lua script"},
    {.name = "eval_ro", .arity = -3, .flags = readonly | runs_script, .keys = {counted_keys(2, reads)},
     .run = run_with_lua, .since = feature::scripts, .acl_remove = category("read"), .summary = "Run a Lua script that only reads"},
    {.name = "evalsha", .arity = -3, .flags = runs_script, .keys = {counted_keys(2, modifies)}, .run = run_with_lua,
     .since = feature::scripts, .summary = "Run a cached Lua script"},
    {.name = "evalsha_ro", .arity = -3, .flags = readonly | runs_script, .keys = {counted_keys(2, reads)},
     .run = run_with_lua, .since = feature::scripts, .acl_remove = category("read"),
     .summary = "Run a cached Lua script that only reads"},
    {.name = "fcall", .arity = -3, .flags = runs_script, .keys = {counted_keys(2, modifies)}, .run = run_with_lua,
     .since = feature::scripts, .summary = "Call a function"},
    {.name = "fcall_ro", .arity = -3, .flags = readonly | runs_script, .keys = {counted_keys(2, reads)},
     .run = run_with_lua, .since = feature::scripts, .acl_remove = category("read"), .summary = "Call a function that only reads"},
    {.name = "function|delete", .arity = 3, .flags = write | noscript, .run = delete_library, .since = feature::scripts,
     .tips = to_all_shards | all_succeeded},
    {.name = "function|dump", .arity = 2, .flags = noscript, .run = dump_libraries, .since = feature::scripts},
    {.name = "function|flush", .arity = -2, .flags = write | noscript, .run = flush_functions, .since = feature::scripts,
     .tips = to_all_shards | all_succeeded},
    {.name = "function|list", .arity = -2, .flags = noscript, .run = list_libraries, .since = feature::scripts, .tips = unordered},
    {.name = "function|load", .arity = -3, .flags = write | denyoom | noscript | evaluated, .run = run_with_lua,
     .since = feature::scripts, .tips = to_all_shards | all_succeeded},
    {.name = "function|restore", .arity = -3, .flags = write | denyoom | noscript | evaluated, .run = run_with_lua,
     .since = feature::scripts, .tips = to_all_shards | all_succeeded},
    {.name = "function|stats", .arity = 2, .flags = noscript | allow_busy, .run = function_statistics, .since = feature::scripts,
     .tips = varying | to_all_shards | special_response},
    {.name = "script|exists", .arity = -3, .flags = noscript, .run = script_exists, .since = feature::scripts,
     .tips = to_all_shards | agg_and},
    {.name = "script|flush", .arity = -2, .flags = noscript | logged, .run = flush_scripts, .since = feature::scripts,
     .tips = to_all_nodes | all_succeeded},
    {.name = "script|load", .arity = 3, .flags = noscript | stale | logged | evaluated, .run = run_with_lua,
     .since = feature::scripts, .tips = to_all_nodes | all_succeeded},
};
// clang-format on

} // namespace

const command_group scripting_commands{"scripting", scripting_table};

} // namespace troupe::commands
