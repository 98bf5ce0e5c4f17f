#include "app/cli/recover/report.hpp"

#include "app/cli/recover/findings.hpp"
#include "persistence/segment.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cstdio>
#include <sstream>

namespace troupe {

namespace {

using json = nlohmann::ordered_json;

std::string in_digits(std::uint64_t id) {
  std::array<char, 17> text{};
  std::snprintf(text.data(), text.size(), "%016llx", static_cast<unsigned long long>(id));
  return text.data();
}

/// The newest that can be used.
const inspected_snapshot* newest_snapshot(const examined_directory& one) {
  const inspected_snapshot* newest = nullptr;
  for (const auto& each : one.log.snapshots)
    if (each.group == group_id{} && !each.problem)
      newest = &each;
  return newest;
}

std::string state_of(const examined_directory& one) {
  return one.copy.is_fresh ? "unused" : one.copy.is_sound ? "sound" : one.log.is_restless ? "changing" : "damaged";
}

using row = std::array<std::string, 8>;

row row_of(const examined_directory& one) {
  const auto& copy = one.copy;
  const auto* snapshot = newest_snapshot(one);
  const auto is_known = copy.owner.node != nobody;
  return {is_known ? std::to_string(copy.owner.node.value()) : "?",
          is_known ? to_string(copy.owner.disk) : "?",
          copy.last ? std::to_string(copy.last->term.value()) : "-",
          copy.last ? std::to_string(copy.last->index.value()) : "-",
          copy.last ? utc_text(copy.last_time) : "-",
          snapshot == nullptr ? "-" : std::to_string(snapshot->at.index.value()),
          state_of(one),
          copy.directory};
}

void print_table(std::ostream& out, const std::vector<row>& rows) {
  std::array<std::size_t, std::tuple_size_v<row>> widths{};
  for (const auto& each : rows)
    for (std::size_t i = 0; i < each.size(); ++i)
      widths[i] = std::max(widths[i], each[i].size());
  for (const auto& each : rows) {
    for (std::size_t i = 0; i + 1 < each.size(); ++i)
      out << each[i] << std::string(widths[i] - each[i].size() + 2, ' ');
    out << each.back() << '\n';
  }
}

std::string cluster_line(const std::vector<examined_directory>& all, const judgement& result) {
  // That of a copy which knows most.
  const disk_copy* copy = nullptr;
  for (const auto at : result.clusters.front())
    if (copy == nullptr || (copy->cluster_id == 0 && all[at].copy.boot > 0))
      copy = &all[at].copy;
  if (copy->cluster.empty())
    return "cluster  " + to_string(copy->owner.cluster) + " (its name is not known)\n";
  std::string members;
  for (const auto id : result.members)
    members += (members.empty() ? "" : ",") + std::to_string(id.value());
  return "cluster  " + copy->cluster + (copy->cluster_id == 0 ? "" : ", id " + in_digits(copy->cluster_id))
      + ", members " + members + '\n';
}

json ids(const std::vector<peer_id>& of) {
  auto list = json::array();
  for (const auto id : of)
    list.push_back(id.value());
  return list;
}

json text_or_null(bool is_known, const std::string& text) {
  return is_known ? json(text) : json(nullptr);
}

json time_or_null(std::int64_t microseconds) {
  return microseconds == 0 ? json(nullptr) : json(microseconds / 1'000'000);
}

json directory_json(const examined_directory& one, bool is_outdated) {
  const auto& copy = one.copy;
  const auto is_known = copy.owner.node != nobody;
  json all;
  all["directory"] = copy.directory;
  all["node"] = is_known ? json(copy.owner.node.value()) : json(nullptr);
  all["disk"] = text_or_null(is_known, to_string(copy.owner.disk));
  all["cluster"] = text_or_null(!copy.cluster.empty(), copy.cluster);
  all["cluster_id"] = text_or_null(copy.cluster_id != 0, in_digits(copy.cluster_id));
  all["members"] = ids(copy.members);
  all["last"] = nullptr;
  if (copy.last)
    all["last"] = {
        {"term", copy.last->term.value()}, {"index", copy.last->index.value()}, {"time", time_or_null(copy.last_time)}};
  all["snapshot"] = nullptr;
  if (const auto* snapshot = newest_snapshot(one))
    all["snapshot"] = {{"term", snapshot->at.term.value()}, {"index", snapshot->at.index.value()}};
  all["state"] = state_of(one);
  all["outdated"] = is_outdated;
  all["used_by"] = one.used_by ? json(*one.used_by) : json(nullptr);
  all["problems"] = json::array();
  for (const auto& each : one.log.problems)
    all["problems"].push_back(
        {{"file", each.file}, {"offset", each.offset ? json(*each.offset) : json(nullptr)}, {"reason", each.reason}});
  return all;
}

} // namespace

std::string recovery_text(const std::vector<examined_directory>& all, const judgement& result) {
  std::ostringstream out;
  if (result.clusters.size() == 1)
    out << cluster_line(all, result) << '\n';
  std::vector<row> rows{{"node", "disk", "term", "index", "written", "snapshot", "state", "directory"}};
  std::ranges::transform(all, std::back_inserter(rows), row_of);
  print_table(out, rows);
  out << '\n';
  for (const auto& each : findings(all, result))
    out << each << '\n';
  return out.str();
}

std::string recovery_json(const std::vector<examined_directory>& all, const judgement& result) {
  json whole;
  whole["complete"] = result.is_complete();
  whole["complete_until"] = time_or_null(result.complete_until);
  whole["best"] = result.best ? json(all[*result.best].copy.directory) : json(nullptr);
  whole["clusters"] = result.clusters.size();
  whole["missing"] = ids(result.missing);
  whole["needed"] = result.needed;
  whole["sound"] = result.sound;
  whole["directories"] = json::array();
  for (std::size_t at = 0; at < all.size(); ++at)
    whole["directories"].push_back(directory_json(all[at], std::ranges::count(result.outdated, at) > 0));
  whole["findings"] = findings(all, result);
  return whole.dump(-1, ' ', false, json::error_handler_t::replace) + '\n';
}

} // namespace troupe
