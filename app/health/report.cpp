#include "app/health/report.hpp"

#include "app/health/live_picture.hpp"
#include "app/health/shard_status.hpp"
#include "messages/disk_space.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <map>

namespace troupe::resp {

namespace {

/// Anybody may read these reasons, so they name no address.
report readiness_of(const report_source& node, const peer_state& peer) {
  if (node.is_stopping)
    return {report::unavailable, "not ready: this node is stopping"};
  if (!peer.why_refused.empty())
    return {report::unavailable, "not ready: the cluster refuses this node"};
  if (!peer.waits_for.empty())
    return {report::unavailable, "not ready: the cluster is not founded yet, or this node has not joined it"};
  if (peer.leader == nobody)
    return {report::unavailable, "not ready: this node knows no leader"};
  if (node.is_sharded && (!node.status->shards || std::ranges::count(node.status->shards->map->owners, no_group) > 0))
    return {report::unavailable, "not ready: this node knows no group for some shards yet"};
  if (node.can_read)
    return {report::ok,
            lacks_disk_space(peer) ? "ready, but this node's disk " + std::string{in_words(peer.full_disk_cause)}
                                   : "ready"};
  if (!node.why_behind.empty())
    return {report::undecided, "not ready: " + node.why_behind};
  if (peer.applied < peer.commit && (peer.is_leader || peer.apply_wait >= longest_apply_wait))
    return {report::undecided,
            "not ready: this node has " + std::to_string(peer.commit - peer.applied) + " committed entries to apply"};
  return {report::undecided,
          peer.is_leader ? "not ready: no quorum confirms reads"
                         : "not ready: the leader does not confirm this node's reads"};
}

report startup_of(const report_source& node, const peer_state& peer) {
  if (peer.leader == nobody)
    return {report::unavailable, "not started: this node knows no leader"};
  const auto why = node.is_sharded ? why_replicas_lag(node.status->shards.get(), peer.id) : std::string{};
  return why.empty() ? report{report::ok, "started"} : report{report::unavailable, "not started: " + why};
}

std::string status_with_traffic(const report_source& node, const node_status& status) {
  auto json = nlohmann::ordered_json::parse(status_json(status));
  make_live_picture(json, status);
  const auto& commits = status.peer.commit_times;
  json["traffic"] = {{"commands", node.commands},
                     {"commit_count", commits.count()},
                     {"commit_sum_us", commits.sum / std::chrono::microseconds{1}}};
  return json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace); // Events are other nodes' text.
}

report report_on(report_subject subject, const report_source& node) {
  const auto* status = node.status;
  if (status == nullptr)
    return {report::unavailable, "Raft has stopped at this node"};
  switch (subject) {
  case report_subject::liveness: return {report::ok, "alive"};
  case report_subject::readiness: return readiness_of(node, status->peer);
  case report_subject::startup: return startup_of(node, status->peer);
  case report_subject::status: return {report::ok, status_with_traffic(node, *status)};
  case report_subject::metrics: return {report::ok, node.metrics()};
  case report_subject::page: break;
  }
  return {};
}

} // namespace

std::string why_not_up_to_date(const peer_state& peer, duration most_silence) {
  if (peer.is_loading_snapshot)
    return "this node is loading a snapshot";
  if (peer.apply_wait >= longest_apply_wait)
    return "this node has " + std::to_string(peer.commit - peer.applied)
        + " committed entries to apply, and one has waited " + std::to_string(peer.apply_wait / std::chrono::seconds{1})
        + " s";
  if (peer.leader_heard_ago.value_or(duration::max()) < most_silence)
    return {};
  return peer.is_leader ? "no quorum has confirmed this leader lately"
                        : "no recent heartbeat shows that this node has all committed entries";
}

std::vector<report> make_reports(const report_source& node, std::span<const report_request> requests) {
  std::map<report_subject, report> made; // Each is made once, however many want it.
  std::vector<report> all;
  for (const auto& each : requests) {
    if (auto refused = is_probe(each.subject) ? std::nullopt : node.refusal_of(each)) {
      all.push_back(std::move(*refused));
      continue;
    }
    if (!made.contains(each.subject))
      made[each.subject] = report_on(each.subject, node);
    all.push_back(made[each.subject]);
  }
  return all;
}

} // namespace troupe::resp
