#include "actors/shards/routing/wait_budget.hpp"

#include <algorithm>
#include <utility>

namespace troupe::sharding {

wait_budget::wait_budget(std::size_t limit, std::vector<account_id> accounts)
    : limit_{limit}, ids_{std::move(accounts)}, shard_bytes_(ids_.size()) {
  for (const auto id : ids_)
    accounts_.try_emplace(id);
}

// An account that stays keeps its own time: one silent shard that joins it does not make it silent.
void wait_budget::assign(std::vector<account_id> accounts) {
  if (accounts == ids_)
    return;
  std::map<account_id, account> next;
  for (shard_id shard = 0; shard < ids_.size(); ++shard) {
    const auto id = accounts.at(shard);
    auto& to = next[id];
    to.bytes += shard_bytes_[shard];
    if (const auto kept = accounts_.find(id); kept != accounts_.end())
      to.waits_since = kept->second.waits_since;
    else if (shard_bytes_[shard] > 0)
      to.waits_since = std::min(to.waits_since, account_of(shard).waits_since);
  }
  ids_ = std::move(accounts);
  accounts_ = std::move(next);
}

bool wait_budget::fits_beyond_limit(shard_id shard, std::size_t bytes, instant now) const {
  const auto& own = account_of(shard);
  const bool is_own_silent = own.is_silent(now);
  const auto limit = is_own_silent ? silent_limit_ : limit_;
  if (own.bytes + bytes <= limit / accounts_.size())
    return true;
  const auto silent = silent_bytes(now);
  return (is_own_silent ? silent : bytes_ - silent) + bytes <= limit;
}

std::size_t wait_budget::silent_bytes(instant now) const {
  std::size_t sum = 0;
  for (const auto& [id, each] : accounts_)
    sum += each.is_silent(now) ? each.bytes : 0;
  return sum;
}

void wait_budget::add(shard_id shard, std::size_t bytes, instant now) {
  auto& own = accounts_.at(ids_[shard]);
  own.waits_since = std::min(own.waits_since, now);
  own.bytes += bytes;
  shard_bytes_[shard] += bytes;
  bytes_ += bytes;
}

wait_budget::account& wait_budget::subtract(shard_id shard, std::size_t bytes) {
  auto& own = accounts_.at(ids_[shard]);
  own.bytes -= bytes;
  shard_bytes_[shard] -= bytes;
  bytes_ -= bytes;
  return own;
}

void wait_budget::remove_answered(shard_id shard, std::size_t bytes, instant now) {
  auto& own = subtract(shard, bytes);
  own.waits_since = own.bytes > 0 ? now : instant::max();
}

void wait_budget::remove_refused(shard_id shard, std::size_t bytes) {
  subtract(shard, bytes);
}

} // namespace troupe::sharding
