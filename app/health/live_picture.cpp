#include "app/health/live_picture.hpp"

#include "app/health/diagnosis.hpp"
#include "messages/node_events.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace troupe::resp {

namespace {

/// Returns the first index and the term of the run that holds an entry. Both are 0 if that is unknown.
std::pair<log_index, term_number> run_at(const health_report& log, log_index index) {
  const auto found =
      std::find_if(log.terms.rbegin(), log.terms.rend(), [&](const auto& each) { return each.first <= index; });
  return found != log.terms.rend() ? *found : std::pair<log_index, term_number>{};
}

/// Returns how much of `log` is durable at `holder`. Entries of another term are other entries.
log_index durable_at(const health_report& holder, const health_report& log) {
  for (auto index = std::min(holder.durable, log.last);;) {
    const auto [first, term] = run_at(log, index);
    const auto [held_first, held_term] = run_at(holder, index);
    if (term == held_term || std::min(first, held_first) == log_index{})
      return index;
    index = std::max(first, held_first).before();
  }
}

/// If no majority reports, all voters that do must have the entry.
log_index durable_at_majority(const std::vector<member_health>& members, const health_report& log) {
  std::size_t voters = 0;
  std::vector<log_index> held;
  for (const auto& each : members)
    if (each.member.role >= member_role::voter) {
      ++voters;
      if (each.report)
        held.push_back(durable_at(*each.report, log));
    }
  std::ranges::sort(held, std::greater{});
  return held.empty() ? log.commit : held[std::min(voters / 2, held.size() - 1)];
}

/// A leader has all entries of its term that any node has, and has committed what its followers have.
void catch_up(health_report& leader, const std::vector<member_health>& members) {
  for (const auto& each : members) {
    if (!each.report || each.report->term != leader.term)
      continue;
    const auto run = run_at(*each.report, each.report->last);
    if (run.second != leader.term)
      continue;
    if (run_at(leader, leader.last).second != leader.term)
      leader.terms.push_back(run);
    leader.last = std::max(leader.last, each.report->last);
    leader.commit = std::max(leader.commit, each.report->commit);
  }
}

nlohmann::ordered_json events_json(const node_status& status, const health_records& records) {
  std::multimap<instant, std::pair<peer_id, std::string_view>> all;
  for (const auto& [at, line] : status.peer.events)
    all.emplace(at, std::pair{status.peer.id, line.view()});
  for (const auto& [id, other] : records.others)
    for (const auto& [at, line] : other.events)
      all.emplace(at, std::pair{id, std::string_view{line}});
  auto json = nlohmann::ordered_json::array();
  for (const auto& [at, event] : all)
    if (const auto words = event_in_words(event.first, event.second); !words.empty())
      json.push_back({{"age_ms", (status.now - at) / std::chrono::milliseconds{1}},
                      {"node", event.first.value()},
                      {"kind", log_field(event.second, "event")},
                      {"text", words}});
  return json;
}

} // namespace

void make_live_picture(nlohmann::ordered_json& json, const node_status& status) {
  const health_records none;
  const auto& records = status.health ? *status.health : none;
  const auto members = diagnosis{status.peer, records}.members();
  const auto term_of = [&](const member_health& one) { return one.report ? one.report->term : status.peer.term; };
  const auto newest = term_of(*std::ranges::max_element(members, {}, term_of));
  for (std::size_t i = 0; i < members.size(); ++i) {
    auto& row = json["cluster"][i];
    const auto& one = members[i];
    if (one.role == "leader" && term_of(one) < newest)
      row["role"] = "deposed";
    row["terms"] = nlohmann::ordered_json::array();
    row["http_address"] = nullptr;
    if (!one.report)
      continue;
    if (!one.report->http_address.empty())
      row["http_address"] = one.report->http_address;
    auto log = *one.report;
    if (one.role == "leader")
      catch_up(log, members);
    const auto cap = durable_at_majority(members, log);
    row["log_start"] = std::min(log.log_start, cap).value();
    row["last"] = log.last.value();
    row["commit"] = std::min(log.commit, cap).value();
    row["applied"] = std::min(log.applied, cap).value();
    row["reported_applied"] = log.applied.value();
    for (const auto& [first, term] : log.terms)
      row["terms"].push_back({first.value(), term.value()});
  }
  json["events"] = events_json(status, records);
}

} // namespace troupe::resp
