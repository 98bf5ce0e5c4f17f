#include "app/admin/reports.hpp"

#include "app/admin/metrics.hpp"
#include "app/node/client_reports.hpp"
#include "app/node/shard_status.hpp"
#include "app/node/status.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <map>

namespace troupe::resp {

namespace {

/// Anybody may read these reasons, so they name no address.
report readiness_of(const node_state& node, const peer_state& peer, bool can_read) {
  if (node.is_stopping)
    return {report::unavailable, "not ready: this node is stopping"};
  if (!peer.waits_for.empty())
    return {report::unavailable, "not ready: the cluster is not founded yet, or this node has not joined it"};
  if (peer.leader == nobody)
    return {report::unavailable, "not ready: this node knows no leader"};
  if (node.shards && (!node.shards->view || std::ranges::count(node.shards->view->map->owners, no_group) > 0))
    return {report::unavailable, "not ready: this node knows no group for some shards yet"};
  // A read waits behind a long script. The leader reports that only while it has a quorum.
  constexpr std::uint64_t most_unapplied = 1000;
  if (can_read || (node.scripts.holds_up(no_group, node.now) && peer.commit <= peer.applied + most_unapplied))
    return {report::ok, peer.is_disk_full ? "ready, but this node's disk is full" : "ready"};
  if (peer.is_leader && peer.applied < peer.commit)
    return {report::undecided,
            "not ready: this node has " + std::to_string(peer.commit - peer.applied) + " committed entries to apply"};
  return {report::undecided,
          peer.is_leader ? "not ready: no quorum confirms reads"
                         : "not ready: the leader does not confirm this node's reads"};
}

report startup_of(const node_state& node, const peer_state& peer) {
  if (peer.leader == nobody)
    return {report::unavailable, "not started: this node knows no leader"};
  const auto why = node.shards ? why_replicas_lag(node.shards->view.get(), peer.id) : std::string{};
  return why.empty() ? report{report::ok, "started"} : report{report::unavailable, "not started: " + why};
}

/// Returns nothing if the request is allowed. The rules are those for AUTH, followed by INFO or TROUPE STATUS.
std::optional<report> refusal_of(node_state& node, const report_request& request) {
  auto& access = node.access;
  const auto& password = node.requirepass();
  const bool may_differ = request.user != users::default_user || (password.empty() && access.table().version() > 0);
  if (!access.knows_users() && may_differ)
    return report{report::unavailable,
                  "no leader has confirmed the cluster's users to this node yet; until then it admits only the user "
                  "default, with the node's own password"};

  const auto login = access.log_in(request.user, request.password, request.origin, password);
  const auto client = "addr=" + request.address + " via=http";
  if (!login) {
    const auto user = access.find(users::default_user, password);
    if (request.user == users::default_user && user && access.is_protected_from(*user, request.origin))
      return report{access.table().version() > 0 ? report::needs_login : report::forbidden,
                    "Troupe runs in protected mode: without a password or a client certificate it serves only "
                    "loopback clients that name it localhost or by its IP address. Log in as a user who has a "
                    "password, or start the node with --password-file, --tls-auth-clients or --insecure"};
    if (!request.password)
      return report{report::needs_login, "log in with a user and password of this cluster (Basic authentication)"};
    log_denial(node, {"auth", "toplevel", "AUTH", request.user, client, node.now});
    return report{report::wrong_password, "the user or the password is wrong, or the user is disabled"};
  }

  static constexpr std::array<std::string_view, 1> info_words{"info"};
  static constexpr std::array<std::string_view, 2> status_words{"troupe", "status"};
  const auto words = request.subject == report_subject::metrics ? command_words{info_words} : status_words;
  const auto denied = login->may->check(*node.table.find(words), words);
  if (!denied)
    return std::nullopt;
  log_denial(node, {denied->reason, "toplevel", denied->object, request.user, client, node.now});
  return report{report::forbidden, "this user lacks the permission +" + denied->object};
}

std::string status_with_traffic(const node_state& node, const node_status& status) {
  auto json = nlohmann::ordered_json::parse(status_json(status));
  const auto& commits = status.peer.commit_times;
  json["traffic"] = {{"commands", node.statistics.total_calls()},
                     {"commit_count", commits.count()},
                     {"commit_sum_us", commits.sum / std::chrono::microseconds{1}}};
  return json.dump();
}

report report_on(report_subject subject, const node_state& node, const node_status* status, bool can_read) {
  if (status == nullptr)
    return {report::unavailable, "Raft has stopped at this node"};
  switch (subject) {
  case report_subject::liveness: return {report::ok, "alive"};
  case report_subject::readiness: return readiness_of(node, status->peer, can_read);
  case report_subject::startup: return startup_of(node, status->peer);
  case report_subject::status: return {report::ok, status_with_traffic(node, *status)};
  case report_subject::metrics: return {report::ok, metrics_text({*status, node})};
  case report_subject::page: break;
  }
  return {};
}

} // namespace

std::vector<report> make_reports(node_state& node, const node_status* status, bool can_read,
                                 std::span<const report_request> requests) {
  std::map<report_subject, report> made; // Each is made once, however many want it.
  std::vector<report> all;
  for (const auto& each : requests) {
    if (auto refused = is_probe(each.subject) ? std::nullopt : refusal_of(node, each)) {
      all.push_back(std::move(*refused));
      continue;
    }
    if (!made.contains(each.subject))
      made[each.subject] = report_on(each.subject, node, status, can_read);
    all.push_back(made[each.subject]);
  }
  return all;
}

} // namespace troupe::resp
