// SLOWLOG, LATENCY and MEMORY: how a node fares.
#include "app/admin/node_call.hpp"
#include "app/node/process_memory.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

// -- SLOWLOG
// -----------------------------------------------------------------------------------------------------------

constexpr std::string_view slowlog_help[] = {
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
    return c.reply.error(std::string{"ERR unknown subcommand or wrong number of arguments for '"}.append(c[1]).append(
        "'. Try SLOWLOG HELP."));
  auto count = std::size_t{10};
  const auto& all = c.records().slow.entries();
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
    c.reply.array(one.arguments.size());
    for (const auto& each : one.arguments)
      c.reply.bulk(each);
    c.reply.bulk(one.address);
    c.reply.bulk(one.name);
  }
}

// -- LATENCY
// -----------------------------------------------------------------------------------------------------------

constexpr std::string_view latency_help[] = {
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
  const auto& all = c.records().latency.all();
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
  const auto* found = c.records().latency.find(c[2]);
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
  if (const auto* found = c.records().latency.find(c[2]))
    c.reply.verbatim(latency_graph(c[2], *found, c.around.unix_time() / 1000));
  else
    c.error_about("ERR No samples available for event ", c[2]);
}

void reset_latency(node_call& c) {
  auto& events = c.records().latency;
  if (c.size() == 2)
    return c.reply.integer(static_cast<std::uint64_t>(events.forget_all()));
  auto count = std::uint64_t{0};
  for (const auto each : c.arguments.subspan(2))
    count += events.forget(each) ? 1 : 0;
  c.reply.integer(count);
}

void histograms(node_call& c) {
  const auto& counts = c.records().statistics.counts();
  // Whoever asks for a command with subcommands gets all of these.
  const auto is_asked_for = [&](const std::string& name) {
    return c.size() == 2 || std::any_of(c.arguments.begin() + 2, c.arguments.end(), [&](std::string_view each) {
             return is_word(each, name) || is_word(each, name.substr(0, name.find('|')));
           });
  };
  auto chosen = std::vector<std::size_t>{};
  for (std::size_t i = 0; i < counts.size(); ++i)
    if (counts[i].latency && is_asked_for(name_of_number(i)))
      chosen.push_back(i);
  c.reply.map(chosen.size());
  for (const auto i : chosen) {
    c.reply.bulk(name_of_number(i));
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

// -- MEMORY
// ------------------------------------------------------------------------------------------------------------

constexpr std::string_view memory_help[] = {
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
  const auto memory = read_process_memory();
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
  const auto memory = read_process_memory();
  auto keys = std::uint64_t{0};
  const auto* figures = c.records().figures.get();
  for (unsigned i = 0; figures != nullptr && i < kv::databases::count; ++i)
    keys += figures->keys(i);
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
      {"dataset.bytes", memory.used},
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

} // namespace

void carry_out_slowlog(node_call& c) {
  if (c.is(1, "get"))
    return get_slow(c);
  if (c.is(1, "len"))
    return c.reply.integer(static_cast<std::uint64_t>(c.records().slow.entries().size()));
  if (c.is(1, "reset")) {
    c.records().slow.clear();
    return c.reply.ok();
  }
  say_help(c, "SLOWLOG", slowlog_help);
}

void carry_out_latency(node_call& c) {
  if (c.is(1, "latest"))
    return latest(c);
  if (c.is(1, "history"))
    return history(c);
  if (c.is(1, "graph"))
    return graph(c);
  if (c.is(1, "reset"))
    return reset_latency(c);
  if (c.is(1, "histogram"))
    return histograms(c);
  if (c.is(1, "doctor"))
    return c.reply.verbatim(latency_report(c.records().latency, c.records().settings.now().latency_threshold));
  say_help(c, "LATENCY", latency_help);
}

void carry_out_memory(node_call& c) {
  if (c.is(1, "doctor"))
    return memory_doctor(c);
  if (c.is(1, "stats"))
    return memory_stats(c);
  if (c.is(1, "malloc-stats"))
    return c.reply.verbatim(allocator_report());
  if (c.is(1, "purge")) {
    give_back_memory();
    return c.reply.ok();
  }
  say_help(c, "MEMORY", memory_help);
}

} // namespace troupe::resp
