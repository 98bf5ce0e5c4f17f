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

} // namespace troupe::resp
