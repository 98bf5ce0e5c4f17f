#include "app/node/status.hpp"

#include "app/node/version.hpp"
#include "messages/membership.hpp"

#include <nlohmann/json.hpp>

namespace troupe::resp {

namespace {

void line(std::string& out, std::string_view key, std::string_view value) {
  out.append(key).append(":").append(value).append("\r\n");
}

void line(std::string& out, std::string_view key, std::uint64_t value) {
  line(out, key, std::to_string(value));
}

std::uint64_t microseconds(duration span) {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(span).count());
}

} // namespace

void append_raft_lines(std::string& out, const peer_state& peer) {
  line(out, "raft_node_id", peer.id.value());
  line(out, "raft_role", peer.role);
  line(out, "raft_current_term", peer.term.value());
  line(out, "raft_leader_id", peer.leader == nobody ? std::string{"none"} : std::to_string(peer.leader.value()));
  line(out, "raft_commit_index", peer.commit.value());
  line(out, "raft_log_start", peer.log_start.value());
  line(out, "raft_snapshot_index", peer.snapshot.value());
  line(out, "raft_snapshot_bytes", peer.snapshot_bytes);
  line(out, "raft_disk_full", peer.is_disk_full ? 1 : 0);
  line(out, "raft_can_vote", peer.has_say ? 1 : 0);
  line(out, "raft_has_say", peer.has_say ? 1 : 0);
  line(out, "raft_founded", peer.waits_for.empty() ? 1 : 0);
  if (!peer.waits_for.empty())
    line(out, "raft_waits_for", peer.waits_for);
  line(out, "raft_applied_index", peer.applied.value());
  line(out, "raft_last_index", peer.last.value());
  line(out, "raft_elections_started", peer.elections_started);
  line(out, "raft_leader_changes", peer.leader_changes);
  line(out, "raft_longest_leader_silence_us", microseconds(peer.longest_leader_silence));
  line(out, "raft_longest_pause_us", microseconds(peer.longest_pause));
  line(out, "raft_stale_replies_dropped", peer.stale_replies_dropped);
  line(out, "raft_members", peer.members.size());
  line(out, "raft_members_version", peer.members_version);
  line(out, "raft_feature_level", peer.level);
  line(out, "raft_promised_level", peer.promised_level);
  line(out, "raft_supported_level", peer.supported_level);
  line(out, "raft_time_ahead_ms", std::to_string(peer.time_ahead / 1000));
  std::string clocks;
  for (const auto& [id, error] : peer.clock_errors)
    clocks += (clocks.empty() ? "" : ",") + std::to_string(id.value()) + '=' + std::to_string(error / 1000);
  line(out, "raft_clocks_off", clocks);
  std::size_t n = 0;
  for (const auto& follower : peer.followers)
    line(out, "raft_follower" + std::to_string(n++),
         "id=" + std::to_string(follower.id.value()) + ",match=" + std::to_string(follower.match.value())
             + ",connected=" + (follower.connected ? "1" : "0") + ",has_say=" + (follower.has_say ? "1" : "0")
             + ",can_vote=" + (follower.has_say ? "1" : "0"));
}

std::string status_json(const peer_state& peer, const tls_status& tls) {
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
  json["disk_full"] = peer.is_disk_full;
  json["can_vote"] = peer.has_say;
  json["has_say"] = peer.has_say;
  json["longest_leader_silence_us"] = microseconds(peer.longest_leader_silence);
  json["followers"] = nlohmann::ordered_json::array();
  for (const auto& follower : peer.followers)
    json["followers"].push_back({{"id", follower.id.value()},
                                 {"match", follower.match.value()},
                                 {"lag", follower.match < peer.last ? peer.last - follower.match : 0},
                                 {"connected", follower.connected},
                                 {"can_vote", follower.has_say},
                                 {"has_say", follower.has_say}});
  json["waits_for"] = nullptr;
  if (!peer.waits_for.empty())
    json["waits_for"] = peer.waits_for;
  json["feature_level"] = peer.level;
  json["promised_level"] = peer.promised_level;
  json["supported_level"] = peer.supported_level;
  json["time_ahead_ms"] = peer.time_ahead / 1000;
  json["clocks_off"] = nlohmann::ordered_json::array();
  for (const auto& [id, error] : peer.clock_errors)
    json["clocks_off"].push_back({{"id", id.value()}, {"ahead_ms", error / 1000}});
  for (const auto& each : peer.members)
    json["members"].push_back({{"id", each.id.value()}, {"role", name_of(each.role)}, {"address", each.address}});
  if (peer.leader_heard_ago) {
    const auto age_ms = microseconds(*peer.leader_heard_ago) / 1000;
    json["age_ms"] = age_ms;
    json["leader_heard_ago_ms"] = age_ms;
  }
  if (tls.expires_at)
    json["tls"] = {{"nodes", tls.nodes}, {"clients", tls.clients}, {"expires_at", *tls.expires_at}, {"warning", nullptr}};
  if (!tls.warning.empty())
    json["tls"]["warning"] = tls.warning;
  return json.dump();
}

} // namespace troupe::resp
