#include "app/cli/cluster_table.hpp"

#include "actors/link/hello.hpp"
#include "app/cli/members/shard_command.hpp"
#include "app/cli/progress_line.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <iomanip>
#include <sstream>

namespace troupe {

namespace {

using cluster_row = std::vector<std::string>;

/// Returns the value at `key` as `format` writes it, or a dash if the node does not know it.
template <class T, class Format>
std::string cluster_cell(const nlohmann::json& member, const char* key, Format format) {
  const auto found = member.find(key);
  return found == member.end() || found->is_null() ? "-" : format(found->get<T>());
}

std::string contact_cell(std::uint64_t ms) {
  return ms < 10'000 ? std::to_string(ms) + " ms ago" : std::to_string(ms / 1000) + " s ago";
}

std::string sync_cell(std::uint64_t microseconds) {
  std::ostringstream out;
  out << std::fixed << std::setprecision(microseconds < 10'000 ? 1 : 0) << static_cast<double>(microseconds) / 1000;
  return out.str() + " ms";
}

std::string clock_cell(std::int64_t ms) {
  return (ms > 0 ? "+" : "") + (std::abs(ms) < 10'000 ? std::to_string(ms) + " ms" : std::to_string(ms / 1000) + " s");
}

cluster_row row_of_member(const nlohmann::json& member, const node_status& asked) {
  const auto text = [&](const char* key) { return cluster_cell<std::string>(member, key, without_controls); };
  const auto id = member.at("id").get<std::uint64_t>();
  const bool is_full = member.at("disk_full") == true;
  const bool is_founding = !asked.waits_for.empty(); // Then even running nodes have no links.
  return {std::to_string(id),
          member.at("reachable").get<bool>() || is_founding ? text("role") : "unreachable",
          text("release"),
          cluster_cell<std::uint64_t>(member, "lag", [](std::uint64_t lag) { return std::to_string(lag); }),
          id == asked.id.value() ? "this node" : cluster_cell<std::uint64_t>(member, "last_contact_ms", contact_cell),
          is_full ? full_disk_word(member.value("disk_full_cause", ""))
                  : cluster_cell<std::uint64_t>(member, "disk_free_bytes", size_in_words),
          cluster_cell<std::uint64_t>(member, "sync_us", sync_cell),
          cluster_cell<std::int64_t>(member, "clock_offset_ms", clock_cell),
          text("address")};
}

std::string aligned_rows(const std::vector<cluster_row>& rows) {
  std::vector<std::size_t> widths(rows.front().size());
  for (const auto& row : rows)
    for (std::size_t i = 0; i < row.size(); ++i)
      widths[i] = std::max(widths[i], row[i].size());
  std::string text;
  for (const auto& row : rows)
    for (std::size_t i = 0; i < row.size(); ++i)
      text += row[i] + (i + 1 == row.size() ? "\n" : std::string(widths[i] + 2 - row[i].size(), ' '));
  return text;
}

/// Returns nothing if no member reports its memory.
std::string memory_table_text(const nlohmann::json& members) {
  const auto count = [](std::uint64_t number) { return std::to_string(number); };
  const auto limit = [](std::uint64_t bytes) { return bytes == 0 ? "none" : size_in_words(bytes); };
  std::vector<cluster_row> rows{{"memory", "data", "limit", "resident", "keys", "evicted"}};
  for (const auto& each : members)
    if (const auto memory = each.value("memory", nlohmann::json{}); memory.is_object())
      rows.push_back({"node " + count(each.at("id").get<std::uint64_t>()),
                      cluster_cell<std::uint64_t>(memory, "data_bytes", size_in_words),
                      cluster_cell<std::uint64_t>(memory, "limit_bytes", limit),
                      cluster_cell<std::uint64_t>(memory, "resident_bytes", size_in_words),
                      cluster_cell<std::uint64_t>(memory, "keys", count),
                      cluster_cell<std::uint64_t>(memory, "evicted_keys", count)});
  return rows.size() > 1 ? '\n' + aligned_rows(rows) : "";
}

} // namespace

std::string notes_text(const node_status& status) try {
  std::string text;
  for (const auto& each : nlohmann::json::parse(status.json).value("notes", nlohmann::json::array()))
    text += "note      " + without_controls(each.at("text").get<std::string>()) + '\n';
  return text;
} catch (const nlohmann::json::exception&) {
  return {};
}

std::vector<reported_problem> problems_in(const node_status& status) try {
  std::vector<reported_problem> problems;
  for (const auto& each : nlohmann::json::parse(status.json).value("problems", nlohmann::json::array()))
    problems.push_back({each.at("code").dump() + each.at("node").dump(),
                        without_controls(each.at("text").get<std::string>()),
                        without_controls(each.at("remedy").get<std::string>())});
  return problems;
} catch (const nlohmann::json::exception&) {
  return {{"unreadable", "this program cannot read the node's list of problems", "see --output json"}};
}

std::string problems_text(const node_status& status) {
  std::string text;
  for (const auto& each : problems_in(status))
    text += "\nproblem   " + each.text + "\nremedy    " + each.remedy + '\n';
  return text.empty() ? "\nno problems found\n" : text;
}

std::string cluster_table_text(const node_status& status) try {
  const auto json = nlohmann::json::parse(status.json);
  if (!json.contains("cluster"))
    return {};
  std::vector<cluster_row> rows{{"node", "role", "release", "lag", "contact", "disk_free", "sync", "clock", "address"}};
  for (const auto& each : json.at("cluster"))
    rows.push_back(row_of_member(each, status));
  const auto notes = notes_text(status);
  return '\n' + aligned_rows(rows) + memory_table_text(json.at("cluster")) + shard_table_text(status)
      + (notes.empty() ? "" : '\n' + notes) + problems_text(status);
} catch (const nlohmann::json::exception&) {
  return "\nthis program cannot read the node's list of members: see --output json\n";
}

} // namespace troupe
