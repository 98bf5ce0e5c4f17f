// Lab 4A: the shard controller, which keeps every configuration.
#pragma once

#include "protocol.hpp"
#include "replica.hpp"

#include <algorithm>

namespace shards {

/// Spreads the shards evenly, and moves as few as possible. Ties go to the lower group, so all replicas agree.
inline void balance(configuration& of) {
  auto& owners = of.owners;
  std::ranges::replace_if(
      owners, [&](group_number each) { return !of.groups.contains(each); }, 0);
  const auto load = [&](const auto& group) { return std::ranges::count(owners, group.first); };
  while (!of.groups.empty()) {
    const auto& least = *std::ranges::min_element(of.groups, {}, load);
    const auto& most = *std::ranges::max_element(of.groups, {}, load);
    const bool has_orphan = std::ranges::contains(owners, group_number{0});
    if (!has_orphan && load(most) - load(least) <= 1)
      return;
    *std::ranges::find(owners, has_orphan ? 0 : most.first) = least.first;
  }
}

struct controller_state {
  std::vector<configuration> history{1};
  duplicate_table duplicates;

  configuration apply(char /*tag*/, std::string_view bytes) {
    const auto command = decode<change>(bytes);
    if (!record(duplicates, command.id))
      return history.back();
    auto next = history.back();
    ++next.number;
    for (const auto& [group, servers] : command.joining)
      if (group != 0 && !servers.empty())
        next.groups[group] = servers;
    for (const auto group : command.leaving)
      next.groups.erase(group);
    if (next.groups != history.back().groups)
      balance(next);
    for (const auto& [shard, group] : command.moves)
      if (shard < shard_count && next.groups.contains(group))
        next.owners[shard] = group;
    return history.emplace_back(std::move(next));
  }
};
auto inspect(auto& f, controller_state& x) {
  return troupe::compat::fields(f, x, x.history, x.duplicates);
}

class controller : public replica<controller_state, configuration> {
public:
  controller(caf::actor_config& config, troupe::peer_handle peer) : replica{config, std::move(peer), {}, 1 << 16} {}

  caf::behavior make_behavior() override {
    return with_raft([this](const change& m) { return write('c', m, make_response_promise()); },
                     [this](query m) {
                       return read([this, m] {
                         return m.number < state_.history.size() ? state_.history[m.number] : state_.history.back();
                       });
                     });
  }
};

} // namespace shards
