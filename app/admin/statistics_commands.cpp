// SLOWLOG, LATENCY and MEMORY: the statistics of a node.
#include "app/admin/metrics.hpp"
#include "app/admin/node_call.hpp"
#include "app/node/process_memory.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

constexpr std::string_view slowlog_help_lines[] = {
    "GET [<count>]",
    "    Return top <count> entries from the slowlog (default: 10, -1 mean all).",
    "    Entries are made of:",
    "    id, timestamp, time in microseconds, arguments array, client IP and port,",
    "    client name",
    "LEN",
    "    Return the length of the slowlog.",
    "RESET",
    "    Reset the slowlog.",
};

void get_slow(node_call& c) {
  if (c.size() > 3)
    return c.subcommand_error();
  auto count = std::size_t{10};
  const auto& all = c.node.slow_log.entries();
  if (c.size() == 3) {
    const auto asked = strict_integer(c[2]);
    if (!asked || *asked < -1)
      return c.reply.error("ERR count should be greater than or equal to -1");
    count = *asked < 0 ? all.size() : static_cast<std::size_t>(*asked);
  }
  count = std::min(count, all.size());
  c.reply.array(count);
  for (std::size_t i = 0; i < count; ++i) {
    const auto& one = all[i];
    c.reply.array(6);
    c.reply.integer(one.id);
    c.reply.integer(one.at);
    c.reply.integer(one.microseconds);
    const auto arguments = one.arguments();
    c.reply.array(arguments.size());
    for (const auto& each : arguments)
      c.reply.bulk(each);
    c.reply.bulk(one.address);
    c.reply.bulk(one.name);
  }
}

constexpr std::string_view latency_help_lines[] = {
    "DOCTOR",
    "    Return a human readable latency analysis report.",
    "GRAPH <event>",
    "    Return an ASCII latency graph for the <event> class.",
    "HISTORY <event>",
    "    Return time-latency samples for the <event> class.",
    "LATEST",
    "    Return the latest latency samples for all events.",
    "RESET [<event> ...]",
    "    Reset latency data of one or more <event> classes.",
    "    (default: reset all data for all event classes)",
    "HISTOGRAM [COMMAND ...]",
    "    Return a cumulative distribution of latencies in the format of a histogram for the specified command names.",
    "    If no commands are specified then all histograms are replied.",
};

void latest(node_call& c) {
  const auto& all = c.node.latency.all();
  c.reply.array(all.size());
  for (const auto& [event, history] : all) {
    c.reply.array(4);
    c.reply.bulk(event);
    c.reply.integer(history.samples.back().at);
    c.reply.integer(history.samples.back().milliseconds);
    c.reply.integer(history.longest);
  }
}

void history(node_call& c) {
  const auto* found = c.node.latency.find(c[2]);
  c.reply.array(found == nullptr ? 0 : found->samples.size());
  if (found == nullptr)
    return;
  for (const auto& each : found->samples) {
    c.reply.array(2);
    c.reply.integer(each.at);
    c.reply.integer(each.milliseconds);
  }
}

void graph(node_call& c) {
  if (const auto* found = c.node.latency.find(c[2]))
    c.reply.verbatim(latency_graph(c[2], *found, c.node.unix_time() / 1000));
  else
    c.error_about("ERR No samples available for event ", c[2]);
}

void reset_latency(node_call& c) {
  auto& events = c.node.latency;
  if (c.size() == 2)
    return c.reply.integer(static_cast<std::uint64_t>(events.forget_all()));
  auto count = std::uint64_t{0};
  for (const auto each : c.arguments.subspan(2))
    count += events.forget(each) ? 1 : 0;
  c.reply.integer(count);
}

void histograms(node_call& c) {
  const auto& counts = c.node.statistics.counts();
  // The name of a command also selects all its subcommands.
  const auto is_asked_for = [&](std::string_view name) {
    return c.size() == 2 || std::any_of(c.arguments.begin() + 2, c.arguments.end(), [&](std::string_view each) {
             return is_word(each, name) || is_word(each, name.substr(0, name.find('|')));
           });
  };
  auto chosen = std::vector<std::size_t>{};
  for (std::size_t i = 0; i < counts.size(); ++i)
    if (counts[i].latency && is_asked_for(c.node.table.listed()[i].name))
      chosen.push_back(i);
  c.reply.map(chosen.size());
  for (const auto i : chosen) {
    c.reply.bulk(c.node.table.listed()[i].name);
    c.reply.map(2);
    c.reply.bulk("calls");
    c.reply.integer(counts[i].latency->count());
    c.reply.bulk("histogram_usec");
    const auto steps = counts[i].latency->doublings();
    c.reply.map(steps.size());
    for (const auto& [microseconds, calls] : steps) {
      c.reply.integer(microseconds);
      c.reply.integer(calls);
    }
  }
}

constexpr std::string_view memory_help_lines[] = {
    "DOCTOR",
    "    Return memory problems reports.",
    "MALLOC-STATS",
    "    Return internal statistics report from the memory allocator.",
    "PURGE",
    "    Attempt to purge dirty pages for reclamation by the allocator.",
    "STATS",
    "    Return information about the memory usage of the server.",
    "USAGE <key> [SAMPLES <count>]",
    "    Return memory in bytes used by <key> and its value, in the node that is asked. All nested values count.",
};

void memory_doctor(node_call& c) {
  if (const auto& guard = c.node.guard; guard.has_reached(shortage::caches))
    return c.reply.verbatim("The system allows the process " + std::to_string(guard.measured().allowed >> 20)
                            + " MiB, and only " + std::to_string(guard.measured().left >> 20)
                            + " MiB are left. Delete keys, or give it more.\n");
  const auto memory = metric_source{*c.status, c.node}.memory();
  constexpr std::uint64_t little = std::uint64_t{64} << 20;
  if (memory.resident > 2 * memory.used && memory.resident - memory.used > little)
    return c.reply.verbatim("The process holds " + std::to_string(memory.resident >> 20) + " MiB and uses "
                            + std::to_string(memory.used >> 20)
                            + " MiB of them. MEMORY PURGE gives back what it can; snapshots and large values take more "
                              "for a while.\n");
  c.reply.verbatim("The process holds " + std::to_string(memory.resident >> 20) + " MiB and uses "
                   + std::to_string(memory.used >> 20) + " MiB of them: nothing is wrong with that.\n");
}

void memory_stats(node_call& c) {
  const auto memory = metric_source{*c.status, c.node}.memory();
  auto keys = std::uint64_t{0};
  for (const auto each : c.node.stores.keys)
    keys += each;
  const auto share = [](std::uint64_t part, std::uint64_t whole) {
    return whole == 0 ? 0.0 : static_cast<double>(part) / static_cast<double>(whole);
  };
  const std::pair<std::string_view, std::uint64_t> sizes[] = {
      {"peak.allocated", std::max(memory.peak, memory.used)},
      {"total.allocated", memory.used},
      {"startup.allocated", 0},
      {"replication.backlog", 0},
      {"clients.slaves", 0},
      {"clients.normal", 0},
      {"aof.buffer", 0},
      {"keys.count", keys},
      {"keys.bytes-per-key", keys == 0 ? 0 : memory.used / keys},
      {"dataset.bytes", c.node.stores.live_bytes},
      {"allocator.allocated", memory.used},
      {"allocator.active", memory.held},
      {"allocator.resident", memory.resident},
  };
  const std::pair<std::string_view, double> shares[] = {
      {"peak.percentage", 100 * share(memory.used, std::max(memory.peak, memory.used))},
      {"allocator-fragmentation.ratio", share(memory.held, memory.used)},
      {"allocator-rss.ratio", share(memory.resident, memory.held)},
      {"fragmentation", share(memory.resident, memory.used)},
  };
  c.reply.map(std::size(sizes) + std::size(shares));
  for (const auto& [name, value] : sizes) {
    c.reply.bulk(name);
    c.reply.integer(value);
  }
  for (const auto& [name, value] : shares) {
    c.reply.bulk(name);
    c.reply.real(value);
  }
}

void count_slow(node_call& c) {
  c.reply.integer(static_cast<std::uint64_t>(c.node.slow_log.entries().size()));
}

void reset_slow(node_call& c) {
  c.node.slow_log.clear();
  c.reply.ok();
}

void latency_doctor(node_call& c) {
  c.reply.verbatim(latency_report(c.node.latency, c.node.settings.now().latency_threshold));
}

void malloc_stats(node_call& c) {
  c.reply.verbatim(allocator_report());
}

void memory_purge(node_call& c) {
  give_back_memory();
  c.reply.ok();
}

void slowlog_help(node_call& c) {
  commands::reply_help(c.reply, "SLOWLOG", slowlog_help_lines);
}

void latency_help(node_call& c) {
  commands::reply_help(c.reply, "LATENCY", latency_help_lines);
}

void memory_help(node_call& c) {
  commands::reply_help(c.reply, "MEMORY", memory_help_lines);
}

// clang-format off
constexpr commands::command statistics_rows[] = {
    {.name = "latency", .arity = -2, .summary = "Show how long commands take"},
    {.name = "latency|doctor", .arity = 2, .flags = admin | noscript | loading | stale, .run = latency_doctor,
     .tips = varying | to_all_nodes | special_response},
    {.name = "latency|graph", .arity = 3, .flags = admin | noscript | loading | stale, .run = graph,
     .tips = varying | to_all_nodes | special_response},
    {.name = "latency|help", .arity = 2, .flags = loading | stale, .run = latency_help},
    {.name = "latency|histogram", .arity = -2, .flags = admin | noscript | loading | stale, .run = histograms,
     .tips = varying | to_all_nodes | special_response},
    {.name = "latency|history", .arity = 3, .flags = admin | noscript | loading | stale, .run = history,
     .tips = varying | to_all_nodes | special_response},
    {.name = "latency|latest", .arity = 2, .flags = admin | noscript | loading | stale, .run = latest,
     .tips = varying | to_all_nodes | special_response},
    {.name = "latency|reset", .arity = -2, .flags = admin | noscript | loading | stale, .run = reset_latency,
     .tips = to_all_nodes | agg_sum},
    {.name = "memory", .arity = -2, .summary = "Show what keys and the process take up"},
    {.name = "memory|doctor", .arity = 2, .flags = needs_status, .run = memory_doctor,
     .tips = varying | to_all_shards | special_response},
    {.name = "memory|help", .arity = 2, .flags = loading | stale, .run = memory_help},
    {.name = "memory|malloc-stats", .arity = 2, .run = malloc_stats,
     .tips = varying | to_all_shards | special_response},
    {.name = "memory|purge", .arity = 2, .run = memory_purge, .tips = to_all_shards | all_succeeded},
    {.name = "memory|stats", .arity = 2, .flags = needs_status, .run = memory_stats,
     .tips = varying | to_all_shards | special_response},
    {.name = "slowlog", .arity = -2, .summary = "Show which commands took long"},
    {.name = "slowlog|get", .arity = -2, .flags = admin | loading | stale, .run = get_slow,
     .tips = varying | to_all_nodes},
    {.name = "slowlog|help", .arity = 2, .flags = loading | stale, .run = slowlog_help},
    {.name = "slowlog|len", .arity = 2, .flags = admin | loading | stale, .run = count_slow,
     .tips = varying | to_all_nodes | agg_sum},
    {.name = "slowlog|reset", .arity = 2, .flags = admin | loading | stale, .run = reset_slow,
     .tips = to_all_nodes | all_succeeded},
};
// clang-format on

} // namespace

const command_group statistics_commands{"server", statistics_rows};

} // namespace troupe::resp
