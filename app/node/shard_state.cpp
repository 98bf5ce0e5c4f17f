#include "app/node/shard_state.hpp"

#include "app/kv/script_catalog.hpp"

namespace troupe::resp {

std::shared_ptr<const std::string> script_cache::find(const std::string& name, instant now) const {
  const auto found = codes_.find(name);
  return found != codes_.end() && now < found->second.expires_at ? found->second.code : nullptr;
}

void script_cache::add(const std::string& name, std::shared_ptr<const std::string> code, std::uint64_t generation,
                       instant asked_at) {
  if (generation != generation_)
    return;
  if (bytes_ > kv::script_catalog::most_bytes) {
    codes_.clear();
    bytes_ = 0;
  }
  auto& own = codes_[name];
  bytes_ += code->size() + (own.code ? -own.code->size() : name.size());
  own = {std::move(code), name.starts_with('f') ? asked_at + function_lease : instant::max()};
}

void script_cache::clear() {
  codes_.clear();
  bytes_ = 0;
  ++generation_;
}

void slot_map::update(peer_id self, const sharding::shard_view& view, std::map<peer_id, endpoint> addresses) {
  std::erase_if(addresses,
                [&](const auto& each) { return each.first != self && !view.connected.contains(each.first); });
  addresses_ = std::move(addresses);
  for (shard_id shard = 0; shard < shard_count; ++shard) {
    const auto leader = view.leader_of(view.groups[shard]);
    const bool has_leader = addresses_.contains(leader);
    masters_[shard] = has_leader ? leader : addresses_.empty() ? self : addresses_.begin()->first;
    is_redirected_[shard] = has_leader && leader != self;
  }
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

} // namespace troupe::resp
