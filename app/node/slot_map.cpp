#include "app/node/slot_map.hpp"

namespace troupe::resp {

peer_id slot_map::first_that_is_up() const {
  for (const auto& [id, each] : nodes_)
    if (each.is_up)
      return id;
  return self_;
}

void slot_map::assign(shard_id shard, peer_id leader, peer_id stand_in) {
  masters_[shard] = is_up(leader) ? leader : stand_in;
  is_redirected_[shard] = is_up(leader) && leader != self_;
}

void slot_map::update(peer_id self, const sharding::shard_view& view, node_list nodes) {
  self_ = self;
  nodes_ = std::move(nodes);
  for (auto& [id, each] : nodes_)
    each.is_up = id == self || view.connected.contains(id);
  const auto stand_in = first_that_is_up();
  for (shard_id shard = 0; shard < shard_count; ++shard)
    assign(shard, view.leader_of(view.groups[shard]), stand_in);
  epoch_ = view.map ? view.map->last_move : 0;
  for (const auto& [group, known] : view.leaders)
    epoch_ += known.term.value();
}

// As in Redis, a master that has failed becomes a replica only when it returns.
void slot_map::update(peer_id self, peer_id leader, term_number term, node_list nodes) {
  self_ = self;
  const auto before = std::exchange(nodes_, std::move(nodes));
  const auto stand_in = leader == nobody && is_up(masters_[0]) ? masters_[0] : first_that_is_up();
  for (shard_id shard = 0; shard < shard_count; ++shard)
    assign(shard, leader, stand_in);
  for (auto& [id, each] : nodes_)
    if (id != masters_[0] && (each.is_up || !before.contains(id) || before.at(id).master != nobody))
      each.master = masters_[0];
  epoch_ = std::max(epoch_, term.value());
}

std::vector<slot_map::range> slot_map::ranges() const {
  std::vector<range> all;
  for (shard_id shard = 0; shard < shard_count; ++shard) {
    const auto first = static_cast<slot_number>(shard * slots_per_shard);
    if (all.empty() || all.back().master != masters_[shard])
      all.push_back({first, 0, masters_[shard]});
    all.back().last = first + slots_per_shard - 1;
  }
  return all;
}

slot_map::node_list slot_map::replicas_of(peer_id master, bool includes_down) const {
  auto all = nodes_;
  std::erase_if(
      all, [&](const auto& each) { return each.second.master != master || !(each.second.is_up || includes_down); });
  return all;
}

const endpoint* slot_map::own_master() const {
  const auto own = nodes_.find(self_);
  return own == nodes_.end() || own->second.master == nobody ? nullptr : &nodes_.at(own->second.master).address;
}

} // namespace troupe::resp
