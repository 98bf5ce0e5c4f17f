#include "app/users/confirmations.hpp"

#include "app/kv/sequence.hpp"
#include "app/users/user_table.hpp"

#include <algorithm>

namespace troupe::users {

std::string confirming_query(std::uint64_t version, std::uint64_t node, std::span<const std::uint64_t> others) {
  std::string nodes;
  kv::append_ordered(nodes, node);
  for (const auto each : others)
    kv::append_ordered(nodes, each);
  auto query = users_query(version);
  kv::append_argument(query, nodes);
  return query;
}

bool confirmations::note(std::string_view arguments) {
  constexpr std::size_t id_bytes = 8;
  kv::command_reader parts{arguments};
  const auto version_bytes = parts.next().value_or("");
  auto nodes = parts.next().value_or("");
  if (version_bytes.size() != id_bytes || nodes.empty() || nodes.size() % id_bytes != 0)
    return false;
  const auto version = kv::ordered_at(version_bytes);
  auto& known = versions_[kv::ordered_at(nodes)];
  known = std::max(known, version);
  const bool asks = nodes.size() > id_bytes;
  for (; !nodes.empty(); nodes.remove_prefix(id_bytes))
    if (const auto found = versions_.find(kv::ordered_at(nodes)); found == versions_.end() || found->second < version)
      return false;
  return asks;
}

} // namespace troupe::users
