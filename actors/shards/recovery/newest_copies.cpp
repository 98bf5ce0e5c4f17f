#include "actors/shards/recovery/newest_copies.hpp"

#include <algorithm>

namespace troupe::sharding {

newest_copies::standing newest_copies::standing_of(move_phase phase) {
  switch (phase) {
  case move_phase::exported:
  case move_phase::frozen:
  case move_phase::released: return standing::source;
  case move_phase::sealed: return standing::sealed;
  case move_phase::cancelled: return standing::cancelled;
  case move_phase::activated: return standing::activated;
  default: return standing::partial;
  }
}

void newest_copies::add(group_id group, const host& replayed) {
  for (shard_id shard = 0; shard < shards_.size(); ++shard) {
    const auto& copy = replayed.shards().at(shard);
    const auto record = copy.report();
    auto& chosen = shards_[shard];
    if (record.phase == move_phase::released)
      chosen.released = std::max(chosen.released, record.move);
    if (const rank its{record.move, standing_of(record.phase)}; copy.machine() && its > chosen.best) {
      chosen.holder = group;
      chosen.best = its;
    }
  }
}

bool newest_copies::is_outdated(shard_id shard, const shard_map& map) const {
  const auto& chosen = shards_.at(shard);
  if (chosen.best.within == standing::partial || chosen.best < rank{chosen.released, standing::sealed})
    return true;
  const auto open = map.moves.find(shard);
  const bool is_in_open_move = open != map.moves.end() && open->second.number == chosen.best.move;
  return chosen.holder != map.owners.at(shard) && !is_in_open_move && chosen.best.move <= map.last_move;
}

} // namespace troupe::sharding
