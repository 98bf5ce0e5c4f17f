#include "app/cli/node_status.hpp"

#include "actors/link/hello.hpp"
#include "messages/disk_space.hpp"
#include "messages/terms.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <iomanip>
#include <sstream>

namespace troupe {

namespace {

/// Names the kinds of a `group_host` that have more than one version.
std::string kinds_in_words(const nlohmann::json& hosted) {
  std::string words;
  const auto kinds = hosted.value("kinds", nlohmann::json::object());
  for (const auto& [kind, its] : kinds.items()) {
    const auto& version = its.at("program_version");
    const auto& supported = its.at("supported_version");
    if (supported != 1)
      words += (words.empty() ? "" : ", ") + kind + " at version " + version.dump()
          + (version != supported ? " of " + supported.dump() : "");
  }
  if (const auto holder = hosted.value("version_held_by", nlohmann::json{}); !holder.is_null())
    words += (words.empty() ? "node " : "; node ") + holder.dump() + " has set max_program_version";
  return words;
}

std::string program_in_words(const nlohmann::json& status) {
  if (status.contains("hosted_groups"))
    return kinds_in_words(status.at("hosted_groups"));
  if (!status.contains("program_version"))
    return {};
  auto words = "version " + status.at("program_version").dump();
  const auto supported = status.at("supported_version").get<unsigned>();
  if (status.at("program_version") == supported)
    return words;
  words += "; this node supports " + std::to_string(supported);
  for (const auto& each : status.at("cluster"))
    if (each.value("supported_version", 1U) < supported)
      return words + ": node " + each.at("id").dump() + " is not upgraded, holds it back, or sends no reports";
  return words;
}

} // namespace

std::optional<node_status> read_status(const std::string& json) try {
  auto read = nlohmann::json::parse(json);
  node_status status;
  status.id = peer_id{read.at("id").get<std::uint64_t>()};
  status.version = read.at("version").get<std::string>();
  status.role = read.at("role").get<std::string>();
  status.term = term_number{read.at("term").get<std::uint64_t>()};
  status.leader = read.at("leader").is_null() ? nobody : peer_id{read.at("leader").get<std::uint64_t>()};
  status.commit = log_index{read.at("commit").get<std::uint64_t>()};
  status.applied = log_index{read.at("applied").get<std::uint64_t>()};
  status.last = log_index{read.at("last").get<std::uint64_t>()};
  status.log_start = log_index{read.at("log_start").get<std::uint64_t>()};
  status.snapshot = log_index{read.at("snapshot").at("index").get<std::uint64_t>()};
  status.snapshot_bytes = read.at("snapshot").at("bytes").get<std::uint64_t>();
  status.is_disk_full = read.at("disk_full").get<bool>();
  status.disk_full_cause = read.at("disk_full_cause").get<std::string>();
  status.can_vote = read.at("can_vote").get<bool>();
  for (const auto& each : read.at("followers"))
    status.followers.push_back({peer_id{each.at("id").get<std::uint64_t>()},
                                log_index{each.at("match").get<std::uint64_t>()}, each.at("lag").get<std::uint64_t>(),
                                each.at("connected").get<bool>(), each.at("can_vote").get<bool>()});
  if (const auto& waits_for = read.at("waits_for"); !waits_for.is_null())
    status.waits_for = waits_for.get<std::string>();
  if (const auto found = read.find("tls"); found != read.end()) {
    status.tls = "nodes " + found->at("nodes").get<std::string>() + ", clients "
        + found->at("clients").get<std::string>() + ", valid until "
        + tls::date_of(found->at("expires_at").get<std::int64_t>());
    status.tls_warning = found->at("warning").is_null() ? "" : found->at("warning").get<std::string>();
  }
  if (const auto found = read.find("remote_clients"); found != read.end()) {
    const auto last = found->at("last_refusal").get<std::string>();
    status.clients = found->at("connected").dump() + " connected, " + found->at("refused").dump() + " refused"
        + (last.empty() ? "" : "; the last at " + without_controls(last));
  }
  for (const auto& each : read.value("members", nlohmann::json::array()))
    status.members += (status.members.empty() ? "" : ", ") + each.at("id").dump()
        + (each.at("role") == "voter" ? "" : " (" + each.at("role").get<std::string>() + ")");
  if (read.contains("age_ms"))
    status.age_ms = read.at("age_ms").get<std::uint64_t>();
  status.level = read.at("feature_level").get<feature_level>();
  status.promised_level = read.at("promised_level").get<feature_level>();
  status.supported_level = read.at("supported_level").get<feature_level>();
  for (const auto& each : read.value("cluster", nlohmann::json::array()))
    if (const auto& level = each.at("supported_level"); level.is_null() || level < status.supported_level)
      status.not_upgraded = peer_id{each.at("id").get<std::uint64_t>()};
  status.is_embedded = read.value("embedded", false);
  status.program = program_in_words(read);
  status.time_ahead_ms = read.at("time_ahead_ms").get<std::int64_t>();
  for (const auto& each : read.at("clocks_off"))
    status.clocks_off.emplace_back(peer_id{each.at("id").get<std::uint64_t>()},
                                   each.at("ahead_ms").get<std::int64_t>());
  status.json = json;
  return status;
} catch (const nlohmann::json::exception&) {
  return std::nullopt;
}

std::string status_table_text(const node_status& status) {
  const auto how_to_raise = status.not_upgraded == nobody
      ? (status.is_embedded ? ": it rises once all hosts run with that config.max_feature_level"
                            : ": see troupe upgrade finish --help")
      : ": node " + std::to_string(status.not_upgraded.value()) + " is not upgraded, or sends no reports";
  std::ostringstream out;
  out << "node      " << status.id.value() << '\n'
      << "version   " << status.version << '\n'
      << "role      " << status.role << '\n'
      << "term      " << status.term.value() << '\n'
      << "leader    " << (status.leader == nobody ? "none" : std::to_string(status.leader.value())) << '\n'
      << "commit    " << status.commit.value() << '\n'
      << "applied   " << status.applied.value() << '\n'
      << "last      " << status.last.value() << '\n'
      << "log_start " << status.log_start.value() << '\n'
      << "snapshot  "
      << (status.snapshot == log_index{}
              ? "none"
              : std::to_string(status.snapshot.value()) + " (" + std::to_string(status.snapshot_bytes) + " bytes)")
      << '\n';
  if (!status.members.empty())
    out << "members   " << status.members << '\n';
  if (status.waits_for.empty()) {
    out << "level     " << status.level;
    if (status.promised_level > std::max<feature_level>(status.level, 1))
      out << ", rising to " << status.promised_level
          << (status.leader == nobody ? ", or already there: only a leader can confirm that" : "");
    else if (status.promised_level < status.supported_level)
      out << "; this node supports " << status.supported_level << how_to_raise;
    out << '\n';
  }
  if (!status.program.empty())
    out << "program   " << status.program << '\n';
  if (status.age_ms)
    out << "age       " << *status.age_ms << " ms\n";
  if (!status.clients.empty())
    out << "clients   " << status.clients << '\n';
  if (!status.tls.empty())
    out << "tls       " << status.tls << '\n';
  if (!status.tls_warning.empty())
    out << "warning   " << status.tls_warning << '\n';
  if (!status.waits_for.empty())
    out << "founded   not yet: " << status.waits_for << '\n';
  for (const auto& [id, ahead] : status.clocks_off)
    out << "clock     node " << id.value() << " is " << std::abs(ahead) << (ahead > 0 ? " ms ahead" : " ms behind")
        << " by the cluster's time: check the clocks of all nodes, and run NTP\n";
  if (status.time_ahead_ms > 0) {
    const auto words = status.is_embedded ? advice_terms{} : terms();
    out << "time      " << status.time_ahead_ms << " ms ahead of the clocks, so " << words.early_deadlines << "; "
        << words.sets_time_back
        << (status.level < 2u ? " from feature level 2 on" + how_to_raise : "") << '\n';
  }
  if (status.is_disk_full)
    out << "disk      " << full_disk_word(status.disk_full_cause) << ": commands are refused, reads go on\n";
  if (!status.can_vote)
    out << "can_vote  no: its log was damaged, it neither votes nor leads until a leader has repaired it\n";
  if (status.followers.empty())
    return out.str();
  out << "\nfollower  match         lag           connected  can_vote\n" << std::left;
  for (const auto& each : status.followers) {
    // Of one that has not answered this leader yet nothing is known.
    const bool is_known = each.connected || each.match > log_index{};
    out << std::setw(10) << each.id.value() << std::setw(14) << (is_known ? std::to_string(each.match.value()) : "?")
        << std::setw(14) << (is_known ? std::to_string(each.lag) : "?") << std::setw(11)
        << (each.connected ? "yes" : "no") << (each.can_vote ? "yes" : "no") << '\n';
  }
  return out.str();
}

std::string ignored_password_hint(const server_access& access, std::string_view error) {
  if (!error.starts_with("WRONGPASS") || (!access.user.empty() && access.user != "default"))
    return {};
  return "troupe status: a node reads its password only when it starts. That one has no effect once the user default "
         "has one for all nodes; then log in with the present one, and run CONFIG SET requirepass PASSWORD\n";
}

std::variant<node_status, no_status> status_in(const resp_reply& reply) {
  if (reply.is_lost())
    return no_status{false, reply.text};
  if (reply.what == resp_reply::kind::error)
    return no_status{true, reply.text};
  if (auto status = read_status(reply.text))
    return std::move(*status);
  return no_status{true, "what answers there is not a troupe node of release 0.8 or later"};
}

std::variant<node_status, no_status> ask_status(resp_client& client, duration timeout) {
  return status_in(client.call({"TROUPE", "STATUS"}, timeout));
}

std::string full_disk_word(const std::string& cause) {
  return cause.empty() || cause == name_of(disk_fault::no_space) ? "full" : without_controls(cause);
}

} // namespace troupe
