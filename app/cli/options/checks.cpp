#include "app/cli/options/checks.hpp"

#include "app/cli/options/shown.hpp"
#include "app/cli/options/units.hpp"

#include <algorithm>

namespace troupe {

namespace {

auto find_value(auto& values, std::string_view name) {
  return std::find_if(values.begin(), values.end(), [&](const auto& each) { return each.of->name == name; });
}

// "heartbeat = 300ms (environment variable TROUPE_HEARTBEAT)"
std::string said(const std::vector<resolved_value>& values, std::string_view name) {
  auto found = find_value(values, name);
  return found->of->name + " = " + found->text + " (" + found->source_words() + ")";
}

bool is_given(const std::vector<resolved_value>& values, std::string_view name) {
  return find_value(values, name)->from != source::none;
}

const peer_address* own_entry(const node_settings& node) {
  auto found = std::find_if(node.peers.begin(), node.peers.end(), [&](const auto& each) { return each.id == node.id; });
  return found == node.peers.end() ? nullptr : &*found;
}

void check_addresses(const node_settings& node, const std::vector<resolved_value>& values,
                     std::vector<std::string>& wrong) {
  if (node.insecure)
    return;
  auto refuse = [&](std::string_view name, const endpoint& address) {
    wrong.push_back(said(values, name) + ": " + to_string(address) + " is not loopback, and "
                    + (name.ends_with("client")
                           ? "anybody there could be a client; accepted: --password-file, --tls-auth-clients, a password in "
                             "TROUPE_REQUIREPASS"
                           : "anybody there could be a member; accepted: --tls require (see troupe cert --help)")
                    + ", a loopback address, or --insecure on a network that only friends can reach");
  };
  for (const auto& [name, address] : {std::pair{"client", &node.client},
                                      {"cluster-client", &node.cluster_client},
                                      {"sentinel-client", &node.sentinel_client}})
    if (is_given(values, name) && !is_loopback(*address) && !is_given(values, "requirepass")
        && !is_given(values, "password-file") && !node.wants_client_certificates)
      refuse(name, *address);
  if (node.tls == tls_mode::require)
    return;
  if (is_given(values, "peers"))
    for (const auto& peer : node.peers)
      if (!is_loopback(peer.address)) {
        refuse("peers", peer.address);
        break;
      }
  if (is_given(values, "listen") && !is_loopback(node.listen))
    refuse("listen", node.listen);
}

// Clients and peers speak differently, and one port has one owner.
void check_ports(const node_settings& node, const std::vector<resolved_value>& values,
                 std::vector<std::string>& wrong) {
  if (!is_given(values, "client") || node.client.port == 0)
    return;
  const auto client = to_string(node.client);
  auto refuse = [&](std::string_view other) {
    wrong.push_back(said(values, "client") + " must differ from " + said(values, other)
                    + ": Redis clients and other nodes cannot share an address");
  };
  if (is_given(values, "listen") && client == to_string(node.listen))
    refuse("listen");
  else if (is_given(values, "peers")
           && std::any_of(node.peers.begin(), node.peers.end(),
                          [&](const peer_address& each) { return client == to_string(each.address); }))
    refuse("peers");
}

void check_client_ports(const node_settings& node, const std::vector<resolved_value>& values,
                        std::vector<std::string>& wrong) {
  const std::pair<const char*, const endpoint*> ports[] = {{"sentinel-client", &node.sentinel_client},
                                                           {"cluster-client", &node.cluster_client},
                                                           {"client", &node.client},
                                                           {"listen", &node.listen},
                                                           {"http", &node.http}};
  for (std::size_t own = 0; own < 2; ++own) // A client's mode goes by its port alone.
    for (auto other = own + 1; other < std::size(ports); ++other)
      if (ports[own].second->port != 0 && ports[own].second->port == ports[other].second->port)
        wrong.push_back(said(values, ports[own].first) + " must have another port than "
                        + said(values, ports[other].first));
  if (!node.announced_cluster_client.host.empty() && node.cluster_client.host.empty() && is_given(values, "data"))
    wrong.push_back(said(values, "announce-cluster-client") + " needs --cluster-client");
}

void check_shards(const node_settings& node, const std::vector<resolved_value>& values,
                  std::vector<std::string>& wrong) {
  constexpr std::uint64_t least_proposal_bytes = std::uint64_t{2} << 20;
  if (!node.is_sharded) {
    // --print-config may show a part of the settings. Without --data, no node starts.
    for (const auto& [name, is_set] :
         {std::pair{"replicas", node.replicas != 3},
          {"zone", !node.zone.empty()},
          {"repair-after", node.repair_after && node.repair_after != std::chrono::minutes{10}}})
      if (is_set && is_given(values, "data"))
        wrong.push_back(said(values, name) + " needs --sharded, which is chosen when a cluster is founded");
    return;
  }
  if (!node.ticket && is_given(values, "peers") && node.peers.size() < node.replicas)
    wrong.push_back(said(values, "peers") + " names too few nodes for --sharded: each shard needs "
                    + std::to_string(node.replicas));
  if (node.max_feature_level < 2)
    wrong.push_back(said(values, "max-feature-level") + " must be at least 2 for --sharded");
  if (node.peer.limits.proposal_bytes < least_proposal_bytes)
    wrong.push_back(said(values, "max-proposal")
                    + " must be at least 2MiB for --sharded: shards move in pieces of 1MiB");
}

/// Whoever sets one bound need not set all that must stay below it.
void lower_defaults(node_settings& node, std::vector<resolved_value>& values) {
  const auto lower = [&](std::string_view name, std::uint64_t& bound, std::uint64_t most) {
    const auto found = find_value(values, name);
    if (found->from != source::fallback || bound <= most)
      return;
    bound = most;
    found->text = size_text(most);
  };
  auto& limits = node.peer.limits;
  auto& clients = node.client_limits;
  lower("max-proposal", limits.proposal_bytes, std::min(limits.uncommitted_bytes, limits.forwarded_bytes));
  // The encoding of a command takes some bytes more than its arguments.
  const auto encoded = limits.proposal_bytes - limits.proposal_bytes / 64;
  const auto unanswered = std::max(node.gather.unanswered_bytes, operation_cost_bytes) - operation_cost_bytes;
  lower("max-command-size", clients.command_bytes,
        std::min({encoded, node.max_input_all, node.gather.waiting_bytes, unanswered}));
  lower("max-argument-size", clients.argument_bytes, clients.command_bytes);
  lower("batch-size", node.gather.lot_bytes, limits.proposal_bytes);
}

/// Whoever has tuned the timing gets no other heartbeats than the ones they chose.
void derive_idle_heartbeat(timing& times, std::vector<resolved_value>& values) {
  const auto idle = find_value(values, "idle-heartbeat");
  if (idle->from != source::none || find_value(values, "heartbeat")->from != source::fallback
      || times.election_timeout_min < timing{}.election_timeout_min)
    return;
  times.idle_heartbeat = 2 * times.heartbeat;
  idle->from = source::fallback;
  idle->text = duration_text(times.idle_heartbeat);
}

} // namespace

problem complete_by_host_name(node_settings& node, std::vector<resolved_value>& values, const std::string& host_name) {
  if (!node.is_pod)
    return std::nullopt;
  const auto label = host_name.substr(0, host_name.find('.'));
  const auto dash = label.rfind('-');
  const auto ordinal = parse_count(dash == std::string::npos ? "" : label.substr(dash + 1));
  const auto place = "stateful-set: the host name " + shown(host_name);
  if (!ordinal)
    return place + " does not end in an ordinal, as troupe-0 does; outside a StatefulSet, give --id instead";
  if (find_value(values, "id")->from < source::fallback && node.id.value() != *ordinal + 1)
    return place + " does not fit " + said(values, "id") + "; leave the id out";
  node.id = peer_id{*ordinal + 1};
  const auto id = find_value(values, "id");
  id->from = std::min(id->from, source::fallback);
  id->text = std::to_string(node.id.value());
  if (is_given(values, "peers") && own_entry(node) == nullptr)
    return place + " makes this node " + id->text + ", which " + said(values, "peers")
        + " lacks; add it there, or lower the StatefulSet's replicas";
  return std::nullopt;
}

void derive(node_settings& node, std::vector<resolved_value>& values) {
  lower_defaults(node, values);
  derive_idle_heartbeat(node.peer.times, values);
  node.is_log_window_given = find_value(values, "log-window")->from != source::fallback;
  node.has_default_snapshots = std::ranges::all_of(
      std::array{"snapshot-log-size", "snapshot-log-entries", "snapshot-ratio", "snapshot-max-log", "trailing-entries",
                 "snapshots-kept"},
      [&](const char* name) { return find_value(values, name)->from == source::fallback; });
  auto listen = find_value(values, "listen");
  auto own = own_entry(node);
  if (listen->from != source::none || own == nullptr)
    return;
  node.listen = own->address;
  node.listens_as_configured = find_value(values, "peers")->from == source::fallback;
  listen->from = source::fallback;
  listen->text = to_string(own->address);
}

std::vector<std::string> validate(const node_settings& node, const std::vector<resolved_value>& values) {
  std::vector<std::string> wrong;
  auto complain = [&](std::string_view first, std::string_view relation, std::string_view second,
                      std::string_view because) {
    wrong.push_back(said(values, first) + " must be " + std::string{relation} + " " + said(values, second) + ": "
                    + std::string{because});
  };
  const auto& times = node.peer.times;
  const auto& limits = node.peer.limits;
  const auto& clients = node.client_limits;
  if (is_given(values, "id") && is_given(values, "peers") && own_entry(node) == nullptr)
    complain("id", "one of the ids in", "peers", "a node needs an address at which the others reach it");
  if (times.election_timeout_min <= 2 * times.heartbeat)
    complain("election-timeout", "more than 2 x", "heartbeat",
             "one late heartbeat would otherwise cost the leader its office");
  if (times.election_timeout_min <= 2 * times.idle_heartbeat)
    complain("election-timeout", "more than 2 x", "idle-heartbeat",
             "one late heartbeat would otherwise cause an election");
  if (times.read_lease > duration::zero() && node.max_feature_level < 2)
    complain("max-feature-level", "at least 2 for", "read-lease", "followers promise nothing below that level");
  if (limits.request_bytes > limits.in_flight_bytes)
    complain("max-request", "at most", "max-in-flight", "a full request could otherwise never be sent");
  if (limits.proposal_bytes > limits.uncommitted_bytes)
    complain("max-proposal", "at most", "max-uncommitted", "the largest command could otherwise never be accepted");
  if (limits.proposal_bytes > limits.forwarded_bytes)
    complain("max-proposal", "at most", "max-forwarded",
             "a follower could otherwise never pass the largest command on");
  if (clients.argument_bytes > clients.command_bytes)
    complain("max-argument-size", "at most", "max-command-size", "it could otherwise never be reached");
  if (clients.command_bytes >= limits.proposal_bytes)
    complain("max-command-size", "less than", "max-proposal",
             "the largest command would otherwise be taken from a client and always be refused");
  if (clients.command_bytes > node.max_input_all)
    complain("max-command-size", "at most", "max-input-all", "the largest command could otherwise never come whole");
  if (node.gather.lot_bytes > limits.proposal_bytes)
    complain("batch-size", "at most", "max-proposal", "a full batch would otherwise always be refused");
  if (clients.output_pause_bytes > clients.output_bytes)
    complain("output-pause", "at most", "max-output", "a slow client would otherwise be cut off before it is slowed");
  if (clients.output_bytes > node.max_output_all)
    complain("max-output", "at most", "max-output-all", "it could otherwise never be reached");
  if (clients.command_bytes + operation_cost_bytes > node.gather.unanswered_bytes)
    complain("max-command-size", "less than", "max-unanswered",
             "the largest command would otherwise always be refused");
  if (clients.command_bytes > node.gather.waiting_bytes)
    complain("max-command-size", "at most", "max-gathered", "the largest command would otherwise always be refused");
  check_addresses(node, values, wrong);
  check_ports(node, values, wrong);
  check_shards(node, values, wrong);
  check_client_ports(node, values, wrong);
  for (const auto& [name, other] : {std::pair{"client", &node.client}, std::pair{"listen", &node.listen}})
    if (node.http.port != 0 && to_string(node.http) == to_string(*other))
      complain("http", "another address than", name, "HTTP needs a port of its own");
  return wrong;
}

} // namespace troupe
