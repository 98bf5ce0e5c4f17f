#include "app/health/memory_status.hpp"

#include "app/health/diagnosis.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <functional>

namespace troupe::resp {

namespace {

std::string limit_in_words(std::int64_t bytes) {
  return bytes == 0 ? "none" : memory_in_words(bytes);
}

bool is_nearly_full(const memory_report& node) {
  return node.limit > 0 && node.budget() < node.limit / reserve_part;
}

memory_cause cause_at(peer_id id, const memory_report& of) {
  const auto node = node_names({id});
  const auto limit = memory_in_words(of.limit);
  if (of.is_limit_too_low())
    return {id, node + " has a maxmemory of " + limit + ", but needs at least " + memory_in_words(of.needed),
            "raise maxmemory at " + node + " with CONFIG SET or --max-memory; deleting keys does not help"};
  if (of.is_backstop || of.is_guard_first())
    return {id,
            node + " is short of memory, with " + memory_in_words(of.live_bytes) + " of data"
                + (of.allowed != 0 ? " in the " + memory_in_words(of.allowed) + " that its system allows" : ""),
            "delete keys, or give " + node + " more memory"
                + (of.cache_limit != 0 && of.limit > of.cache_limit
                       ? "; a cache needs a maxmemory of at most " + memory_in_words(of.cache_limit)
                       : "")};
  if (of.limit < of.max_memory)
    return {id, node + " is limited to " + limit + ", at most two thirds of what its system allows",
            "delete keys, or give " + node + " more memory"};
  if (of.policy.starts_with("volatile") && of.expiring_keys == 0)
    return {id, node + " has a maxmemory of " + limit + ", and no key that " + of.policy + " may evict",
            "delete keys, give them a time to live, choose an allkeys policy, or raise maxmemory"};
  return {id, node + " has a maxmemory of " + limit,
          "delete keys, or raise maxmemory at " + node + " and at every other node that is as full"};
}

/// Returns words such as "1 MiB at node 1, 2 MiB at nodes 2 and 3"; nothing if all nodes have one value.
std::string differing_values(const memory_reports& nodes,
                             const std::function<std::string(const memory_report&)>& value_of) {
  std::map<std::string, std::vector<peer_id>> by_value;
  for (const auto& [id, each] : nodes)
    by_value[value_of(each)].push_back(id);
  std::string words;
  if (by_value.size() > 1)
    for (const auto& [value, ids] : by_value)
      words.append(words.empty() ? "" : ", ").append(value).append(" at ").append(node_names(ids));
  return words;
}

/// Returns the names of the nodes for which `holds` is true; nothing if there is none.
std::string nodes_where(const memory_reports& nodes, const std::function<bool(const memory_report&)>& holds) {
  std::vector<peer_id> ids;
  for (const auto& [id, each] : nodes)
    if (holds(each))
      ids.push_back(id);
  return ids.empty() ? "" : node_names(ids);
}

void add_policy_notes(std::vector<memory_note>& notes, const memory_reports& nodes, const memory_report& own) {
  if (own.is_policy_set) {
    if (const auto ids = nodes_where(nodes, [&](const auto& each) { return each.policy_flag != own.policy; });
        !ids.empty())
      notes.push_back({"policy_overridden",
                       "CONFIG SET maxmemory-policy " + own.policy + " overrides --max-memory-policy at " + ids});
  } else if (const auto flags = differing_values(nodes, &memory_report::policy_flag); !flags.empty()) {
    notes.push_back(
        {"policies_differ", "--max-memory-policy differs: " + flags + "; the leader's is in force, now " + own.policy});
  }
}

void add_cache_notes(std::vector<memory_note>& notes, const memory_reports& nodes, const std::string& policy,
                     feature_level level) {
  if (const auto ids = nodes_where(nodes, [](const auto& each) { return each.max_memory == 0; }); !ids.empty())
    notes.push_back({"policy_without_limit",
                     "the policy " + policy + " evicts nothing for " + ids + " without a limit; set --max-memory"});
  for (const auto& [id, each] : nodes)
    if (each.allowed != 0 && each.max_memory > each.cache_limit)
      notes.push_back({"cache_limit_lowered",
                       (!has_feature(level, feature::cache_limit) ? "from feature level 4 on, " : "") + node_names({id})
                           + " limits its cache to " + memory_in_words(each.cache_limit)
                           + ", at most two thirds of what its system allows; its maxmemory is "
                           + memory_in_words(each.max_memory)});
}

} // namespace

std::string memory_in_words(std::int64_t bytes) {
  constexpr std::int64_t mib = std::int64_t{1} << 20;
  return bytes % mib == 0 || bytes > 16 * mib ? std::to_string(bytes / mib) + " MiB" : std::to_string(bytes) + " bytes";
}

std::optional<memory_cause> find_memory_cause(const memory_reports& voters) {
  const auto budget_of = [](const auto& each) {
    return each.second.limit > 0 ? each.second.budget() : memory_limits::unbounded;
  };
  const auto fullest = std::ranges::min_element(voters, {}, budget_of);
  if (fullest == voters.end() || fullest->second.limit <= 0)
    return std::nullopt;
  const auto& report = fullest->second;
  auto cause = cause_at(fullest->first, report);
  const auto is_alike = [&](const auto& each) {
    return each.second.limit == report.limit && (report.groups == 1 || each.second.used > report.used / 4 * 3);
  };
  // While the guard still grants much, only a single write can have been too large.
  cause.is_obvious = report.is_backstop || report.is_guard_first()
      ? !is_nearly_full(report)
      : report.limit >= report.max_memory && std::ranges::all_of(voters, is_alike);
  return cause;
}

std::vector<memory_note> memory_notes(const memory_reports& nodes, peer_id self, feature_level level) {
  std::vector<memory_note> notes;
  const auto own = nodes.find(self);
  if (own == nodes.end())
    return notes;
  if (const auto limits = differing_values(nodes, [](const auto& each) { return limit_in_words(each.max_memory); });
      !limits.empty())
    notes.push_back({"limits_differ", "maxmemory differs: " + limits + "; the fullest voter decides"});
  for (const auto& [id, each] : nodes)
    if (each.max_memory != each.max_memory_flag)
      notes.push_back({"limit_overridden",
                       "CONFIG SET maxmemory (" + limit_in_words(each.max_memory) + ") overrides --max-memory ("
                           + limit_in_words(each.max_memory_flag) + ") at " + node_names({id})});
  add_policy_notes(notes, nodes, own->second);
  if (const auto& policy = own->second.policy; !policy.empty() && policy != "noeviction")
    add_cache_notes(notes, nodes, policy, level);
  return notes;
}

} // namespace troupe::resp
