#include "app/health/status.hpp"

#include "actors/link/hello.hpp"
#include "app/health/diagnosis.hpp"
#include "app/health/memory_status.hpp"
#include "app/health/placement_status.hpp"
#include "app/health/shard_status.hpp"
#include "app/health/version.hpp"
#include "messages/disk_space.hpp"
#include "messages/membership.hpp"
#include "messages/terms.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <functional>

namespace troupe::resp {

namespace {

std::uint64_t microseconds(duration span) {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(span).count());
}

template <class T>
nlohmann::ordered_json or_null(const std::optional<T>& value) {
  return value ? nlohmann::ordered_json(*value) : nlohmann::ordered_json{};
}

nlohmann::ordered_json memory_json(const memory_report& of) {
  return {{"data_bytes", of.live_bytes},
          {"limit_bytes", of.is_backstop ? 0 : of.limit},
          {"resident_bytes", of.resident},
          {"keys", of.keys},
          {"evicted_keys", of.evicted_keys}};
}

nlohmann::ordered_json member_json(const member_health& one, const node_status& status) {
  const auto report = one.report.value_or(health_report{});
  const auto reported = [&](const nlohmann::ordered_json& value) {
    return one.report ? value : nlohmann::ordered_json{};
  };
  auto json = nlohmann::ordered_json{};
  json["id"] = one.member.id.value();
  json["address"] = one.member.address;
  json["role"] = one.role;
  json["term"] = reported(report.term.value());
  json["release"] = or_null(one.release.empty() ? std::nullopt : std::optional{one.release});
  json["reachable"] = one.is_reachable;
  json["last_contact_ms"] =
      or_null(one.silent_for ? std::optional{microseconds(*one.silent_for) / 1000} : std::nullopt);
  json["log_start"] = reported(report.log_start.value());
  json["last"] = reported(report.last.value());
  json["durable"] = reported(report.durable.value());
  json["commit"] = reported(report.commit.value());
  json["applied"] = reported(report.applied.value());
  json["groups"] = reported(nlohmann::ordered_json::array());
  for (const auto& each : report.replicas)
    json["groups"].push_back(
        {{"id", each.group.value()}, {"last", each.last.value()}, {"applied", each.applied.value()}});
  json["report_age_ms"] = nullptr;
  if (const auto after = one.member.id == status.peer.id ? status.now : one.reported_after)
    json["report_age_ms"] = std::chrono::ceil<std::chrono::milliseconds>(status.now - *after).count();
  json["supported_level"] = reported(report.supported_level);
  if (report.supported_version > 1)
    json["supported_version"] = report.supported_version;
  json["lag"] = or_null(one.lag);
  json["disk_free_bytes"] = or_null(report.disk_free_bytes);
  json["disk_full"] = or_null(one.is_disk_full);
  if (one.fault() != disk_fault::none)
    json["disk_full_cause"] = name_of(one.fault());
  const auto newest = status.memory.find(one.member.id);
  const auto memory = newest != status.memory.end() ? std::optional{newest->second} : report.memory;
  json["memory"] = memory ? memory_json(*memory) : nlohmann::ordered_json{};
  json["sync_us"] = or_null(report.recent_sync ? std::optional{microseconds(*report.recent_sync)} : std::nullopt);
  json["sync_pending_ms"] = reported(microseconds(report.sync_pending_for) / 1000);
  json["clock_offset_ms"] = or_null(one.clock_offset ? std::optional{*one.clock_offset / 1000} : std::nullopt);
  json["commit_count"] = reported(report.commit_count);
  json["commit_sum_us"] = reported(microseconds(report.commit_sum));
  json["receives_from"] = reported(nlohmann::ordered_json::array());
  json["sent"] = reported(nlohmann::ordered_json::object());
  for (const auto& link : report.links) {
    if (link.is_inbound_up)
      json["receives_from"].push_back(link.peer.value());
    json["sent"][std::to_string(link.peer.value())] = {{"messages", link.messages}, {"bytes", link.bytes}};
  }
  return json;
}

/// Returns words such as "; at node 1, keys hold 50 MiB, unread replies 9 MiB", with the largest holder first.
/// Returns nothing if each holds less than 1 MiB.
std::string name_holders(const node_status& status) {
  auto all = status.holders.listed();
  std::ranges::stable_sort(all, std::greater{}, &memory_holders::holder::bytes);
  constexpr std::uint64_t least_bytes = std::uint64_t{1} << 20;
  if (all.front().bytes < least_bytes)
    return {};
  auto words = "; at node " + std::to_string(status.peer.id.value());
  for (const auto& each : all) {
    const bool is_first = &each == &all.front();
    if (each.bytes >= least_bytes)
      words.append(", ")
          .append(each.words)
          .append(is_first ? " hold " : " ")
          .append(std::to_string(each.bytes >> 20))
          .append(" MiB");
  }
  return words;
}

/// Adds its cause to a problem `memory_full`.
void explain_full_memory(cluster_problem& full, const diagnosis& found, const node_status& status) {
  const auto is_learner = [&](peer_id id) {
    return std::ranges::any_of(found.members(),
                               [id](const member_health& one) { return one.member.id == id && one.role == "learner"; });
  };
  auto voters = status.memory;
  std::erase_if(
      voters, [&](const auto& each) { return full.node == nobody ? is_learner(each.first) : full.node != each.first; });
  if (const auto cause = find_memory_cause(voters)) {
    full.text += "; " + cause->text;
    if (!status.shards || !cause->is_obvious || voters.at(cause->node).is_limit_too_low())
      full = {full.code, full.node, full.text, cause->advice};
    if (const auto& policy = voters.at(cause->node).policy;
        std::max(status.peer.level, status.peer.promised_level) < 3 && !policy.empty() && policy != "noeviction")
      full = {full.code, full.node, full.text,
              "eviction needs feature level 3; upgrade every member, and " + terms().finish_upgrade};
    if (!cause->is_obvious && cause->node != status.peer.id)
      return;
  }
  if (!status.shards || full.node == status.peer.id)
    full.text += name_holders(status);
}

void add_group_problems(std::vector<cluster_problem>& problems, const group_counts& groups, peer_id host) {
  const auto add = [&](const troubled_groups& some, cluster_problem problem) {
    if (some.count == 0)
      return;
    problem.text.insert(0, std::to_string(some.count));
    for (const auto& name : some.names)
      problem.text += (&name == &some.names.front() ? ": \"" : ", \"") + without_controls(name) + '"';
    problem.text += some.count > some.names.size() ? " and others" : "";
    problems.push_back(std::move(problem));
  };
  const auto at = " at node " + std::to_string(host.value());
  add(groups.leaderless,
      {"group_down", host, " of " + std::to_string(groups.running) + " groups know no leader" + at,
       "an election takes a few seconds; then check that a majority of each group's hosts run, and have made it"});
  add(groups.stopped,
      {"group_stopped", host, " of " + std::to_string(groups.replicas) + " replicas do not run" + at,
       "wait until its program has made them; if one has failed, the log event group_failed has the reason"});
  add(groups.degraded,
      {"group_degraded", nobody, " of the cluster's groups wait for a host, for its new disk, or for a new member",
       "stop no other host meanwhile; if that lasts, check that each member's host runs, and makes those groups"});
  add(groups.lagging,
      {"group_lagging", host, " of " + std::to_string(groups.running) + " groups have not caught up yet" + at,
       "stop no other host meanwhile; if that lasts, check this host's disk and its links"});
  add(groups.hanging,
      {"group_hanging", host,
       (groups.hanging.count == 1 ? " replica hangs in its" : " replicas hang in their")
           + (" state machine or service" + at),
       "only a restart ends that code; if a command hangs again then, mend the program, or remove that group"});
}

nlohmann::ordered_json groups_json(const group_counts& groups) {
  const auto json_of = [](const troubled_groups& some) {
    return nlohmann::ordered_json{{"count", some.count}, {"oldest_id", some.oldest.value()}, {"first", some.names}};
  };
  auto kinds = nlohmann::ordered_json::object();
  for (const auto& each : groups.kinds)
    kinds[each.kind] = {{"program_version", each.version}, {"supported_version", each.supported_version}};
  const auto holder = groups.version_held_by;
  return {{"replicas", groups.replicas},
          {"running", groups.running},
          {"led", groups.led},
          {"newest_id", groups.newest.value()},
          {"without_leader", json_of(groups.leaderless)},
          {"stopped", json_of(groups.stopped)},
          {"degraded", json_of(groups.degraded)},
          {"lagging", json_of(groups.lagging)},
          {"hanging", json_of(groups.hanging)},
          {"kinds", std::move(kinds)},
          {"version_held_by", or_null(holder == nobody ? std::nullopt : std::optional{holder.value()})}};
}

void add_diagnosis(nlohmann::ordered_json& json, const diagnosis& found, const node_status& status) {
  for (const auto& each : found.members())
    json["cluster"].push_back(member_json(each, status));
  json["problems"] = nlohmann::ordered_json::array();
  auto problems = found.problems();
  if (status.shards && status.peer.why_refused.empty())
    std::ranges::move(shard_problems(*status.shards, status.peer), std::back_inserter(problems));
  if (status.peer.groups)
    add_group_problems(problems, *status.peer.groups, status.peer.id);
  for (const auto& cause : found.problems())
    if (cause.code == "rolled_back")
      std::erase_if(problems, [&](const auto& each) { return each.code == "lagging" && each.node == cause.node; });
  for (auto& each : problems)
    if (each.code == "memory_full")
      explain_full_memory(each, found, status);
    else if (each.code == "unreachable" && status.shards)
      add_repair_state(each, *status.shards, status.reader);
  for (const auto& each : problems)
    json["problems"].push_back(
        {{"code", each.code},
         {"node", or_null(each.node == nobody ? std::nullopt : std::optional{each.node.value()})},
         {"text", each.text},
         {"remedy", remedy_text(each, status.reader)}});
}

} // namespace

void node_status::set_health(std::shared_ptr<const health_records> records) {
  health = std::move(records);
  disk_free_bytes = health ? health->own.disk_free_bytes : std::nullopt;
  links = health ? health->links : std::vector<link_traffic>{};
}

std::string status_json(const node_status& status) {
  const auto& peer = status.peer;
  const auto& tls = status.tls;
  auto json = nlohmann::ordered_json{};
  json["id"] = peer.id.value();
  json["version"] = release_version;
  json["role"] = peer.role;
  json["term"] = peer.term.value();
  json["leader"] = nullptr;
  if (peer.leader != nobody)
    json["leader"] = peer.leader.value();
  json["commit"] = peer.commit.value();
  json["applied"] = peer.applied.value();
  json["last"] = peer.last.value();
  json["log_start"] = peer.log_start.value();
  json["snapshot"] = {{"index", peer.snapshot.value()}, {"bytes", peer.snapshot_bytes}};
  json["disk_full"] = lacks_disk_space(peer);
  json["disk_full_cause"] = name_of(peer.full_disk_cause);
  json["can_vote"] = peer.has_say;
  json["longest_leader_silence_us"] = microseconds(peer.longest_leader_silence);
  for (const auto& each : status.holders.listed())
    json["memory_held_by"][std::string{each.field}] = each.bytes;
  json["followers"] = nlohmann::ordered_json::array();
  for (const auto& follower : peer.followers)
    json["followers"].push_back({{"id", follower.id.value()},
                                 {"match", follower.match.value()},
                                 {"lag", follower.match < peer.last ? peer.last - follower.match : 0},
                                 {"connected", follower.connected},
                                 {"can_vote", follower.has_say}});
  json["waits_for"] = nullptr;
  if (!peer.waits_for.empty())
    json["waits_for"] = peer.waits_for;
  json["feature_level"] = peer.level;
  json["promised_level"] = peer.promised_level;
  json["supported_level"] = peer.supported_level;
  if (peer.supported_version > 1) {
    json["program_version"] = peer.version;
    json["supported_version"] = peer.supported_version;
  }
  json["time_ahead_ms"] = peer.time_ahead / 1000;
  json["clocks_off"] = nlohmann::ordered_json::array();
  for (const auto& [id, error] : peer.clock_errors)
    json["clocks_off"].push_back({{"id", id.value()}, {"ahead_ms", error / 1000}});
  for (const auto& each : peer.members)
    json["members"].push_back({{"id", each.id.value()}, {"role", name_of(each.role)}, {"address", each.address}});
  if (peer.leader_heard_ago)
    json["age_ms"] = microseconds(*peer.leader_heard_ago) / 1000;
  if (tls.expires_at)
    json["tls"] = {
        {"nodes", tls.nodes}, {"clients", tls.clients}, {"expires_at", *tls.expires_at}, {"warning", nullptr}};
  if (!tls.warning.empty())
    json["tls"]["warning"] = tls.warning;
  diagnosis found{peer, status.health ? *status.health : health_records{},
                  status.shards ? status.shards->map.get() : nullptr};
  found.check_store(status.is_importing, status.is_memory_full);
  add_diagnosis(json, found, status);
  json["notes"] = nlohmann::ordered_json::array();
  for (const auto& each : memory_notes(status.memory, peer.id, peer.level))
    json["notes"].push_back({{"code", each.code}, {"text", each.text}});
  if (status.shards)
    json["shards"] = shards_json(*status.shards);
  if (peer.groups)
    json["hosted_groups"] = groups_json(*peer.groups);
  if (const auto& clients = peer.clients)
    json["remote_clients"] = {
        {"connected", clients->connected}, {"refused", clients->refused}, {"last_refusal", clients->last_refusal}};
  if (status.reader == audience::embedder)
    json["embedded"] = true;
  return json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace); // A path may be any bytes.
}

} // namespace troupe::resp
