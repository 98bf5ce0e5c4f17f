#include "app/cli/node/pod.hpp"

#include "actors/link/socket.hpp"
#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "actors/members/remedies.hpp"
#include "actors/support/log_throttle.hpp"
#include "app/cli/options/plain_text.hpp"
#include "messages/shard_map.hpp"
#include "persistence/data_directory.hpp"

#include <unistd.h>

#include <algorithm>
#include <functional>

namespace troupe {

namespace {

/// Returns the `key=value` pairs of a log line that explain what is missing. Empty if nothing is.
using pod_condition = std::function<std::string()>;

/// Checks `missing` twice a second, and logs each reason about once a minute. Returns false if the node is to stop.
bool await_condition(stop_signals& signals, const pod_condition& missing) {
  log_throttle throttle;
  for (auto why = missing(); !why.empty(); why = missing()) {
    if (const auto times = throttle.times(why, std::chrono::steady_clock::now()); times > 0)
      logs().warn("{} times={}", why, times);
    const auto signal = signals.wait(std::chrono::milliseconds{500});
    if (signal && signal->number != SIGHUP) {
      logs().info("event=stopping signal={} sender={}", signal->number, signal->sender);
      return false;
    }
  }
  return true;
}

/// The name of a new pod is unknown for a while, or still leads to its predecessor's address.
std::string missing_name(const endpoint& own) {
  const auto opened = listen_on({own.host, 0});
  if (!opened)
    return fmt::format("event=waiting_for_name name={} why={} remedy=\"if this lasts, check that the headless Service "
                       "exists and has publishNotReadyAddresses\"",
                       own.host, in_log_quotes(opened.error()));
  std::ranges::for_each(opened->sockets, ::close);
  return {};
}

std::string ticket_path(const node_settings& settings) {
  return settings.data_directory + "/ticket";
}

/// Returns the ticket in the data directory, or why there is none for this node.
std::expected<join_ticket, std::string> read_pod_ticket(const node_settings& settings) {
  const auto contents = read_plain_file(ticket_path(settings));
  if (contents.wrong)
    return std::unexpected{*contents.wrong};
  auto ticket = parse_ticket(contents.text);
  if (!ticket)
    return std::unexpected{"it holds no ticket"};
  if (ticket->id != settings.id || name_without_shards(ticket->cluster) != settings.cluster)
    return std::unexpected{fmt::format("it is for node {} of the cluster {}", ticket->id.value(), ticket->cluster)};
  return std::move(*ticket);
}

std::string missing_ticket(node_settings& settings) {
  const auto read = read_pod_ticket(settings);
  if (read)
    settings.ticket = *read;
  const auto noted = data_directory::read_identity(*real_file_system(), settings.data_directory);
  if (settings.ticket || !noted || !noted->is_refused || noted->founding == founding_step::founded)
    return {};
  const auto path = ticket_path(settings);
  const auto remedy = is_replaceable(settings.id, noted->members)
      ? fmt::format(
          "if that volume is lost, run troupe member replace {} in another pod, and write its output to {} in this one",
          settings.id.value(), path)
      : "give this pod that volume. " + lost_disk_remedy(settings.id, false);
  return fmt::format("event=waiting_for_ticket why={} remedy={}",
                     in_log_quotes("the members know this node with another volume, and " + path + ": " + read.error()),
                     in_log_quotes(remedy));
}

} // namespace

bool prepare_pod(node_settings& settings, stop_signals& signals) {
  return await_condition(signals, [&] { return missing_name(settings.listen); })
      && await_condition(signals, [&] { return missing_ticket(settings); });
}

bool has_new_ticket(const node_settings& settings) {
  const auto ticket = read_pod_ticket(settings);
  return ticket && (!settings.ticket || settings.ticket->secret != ticket->secret);
}

} // namespace troupe
