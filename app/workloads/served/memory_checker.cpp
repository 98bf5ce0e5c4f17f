#include "app/workloads/served/memory_checker.hpp"

#include "app/kv/hash.hpp"
#include "messages/features.hpp"

#include <algorithm>

namespace troupe::served {

namespace {

bool has_opcode(const command& entry, kv::opcode code) {
  return entry.content.starts_with(static_cast<char>(code));
}

std::string share_of_limit(std::int64_t bytes) {
  return std::to_string(100 * bytes / simulated_memory::limit) + " % of the limit";
}

} // namespace

void memory_checker::visit(state_machine& machine) {
  if (auto* store = dynamic_cast<kv::store*>(&machine))
    state_ = &store->state();
  else
    dynamic_cast<composite_machine&>(machine).visit_parts(*this);
}

std::int64_t memory_checker::live_bytes() const {
  return static_cast<std::int64_t>(state_->all.live_bytes());
}

void memory_checker::begin_entry(state_machine& machine, const command& entry, const memory_account* of_group) {
  visit(machine);
  is_shard_ = of_group != nullptr;
  account_ = is_shard_ ? of_group : &state_->account;
  entry_ = entry;
  level_ = std::max(level_, entry.level);
  has_waiting_writes_ = has_waiting_writes_ || has_opcode(entry, kv::opcode::want_room);
  live_bytes_before_ = live_bytes();
  most_live_bytes_ = std::max(most_live_bytes_, live_bytes_before_);
  evicted_before_ = state_->all.shared().evicted_keys;
  keys_before_.clear();
  if (memory_.is_cache())
    state_->all.at(0).keys().walk_from(0, [this](std::uint64_t, const kv::record& each, bool) {
      keys_before_.emplace_back(each.key());
      return true;
    });
}

std::string memory_checker::end_entry(std::string_view answer) {
  has_limits_ = has_limits_ || account_->is_set;
  victims_.clear();
  if (const auto evicted = state_->all.shared().evicted_keys - evicted_before_; evicted > 0) {
    evicted_keys_ += evicted;
    find_victims();
    if (auto wrong = judge_eviction(); !wrong.empty())
      return wrong;
  }
  if (account_->limits.limit != simulated_memory::limit)
    return {};
  // A write that is merely too large gets a longer error.
  return answer.starts_with("-OOM") && answer.ends_with("'maxmemory'.\r\n") ? judge_refusal() : judge_growth();
}

// An entry may evict a key that it has made. Each key begins with a hash tag, and follows its length.
void memory_checker::find_victims() {
  victims_ = keys_before_;
  const auto content = has_opcode(entry_, kv::opcode::evict) ? "" : entry_.content;
  for (auto at = content.find('{', 1); at != content.npos; at = content.find('{', at + 1))
    victims_.emplace_back(content.substr(at, static_cast<unsigned char>(content[at - 1])));
  std::erase_if(victims_, [this](const std::string& key) {
    return state_->all.at(0).keys().find_record(key, kv::key_hash(key)) != nullptr;
  });
}

std::string memory_checker::judge_growth() const {
  // Any entry may give held elements back to their lists. Below level 4, a short write is not measured before it runs.
  const std::int64_t unmeasured_bytes = !has_feature(entry_.level, feature::strict_memory_budget) ? 1024 : 256;
  const auto margin = (memory_.is_cache() ? 4 : 1) * simulated_memory::margin;
  const auto excess = is_shard_ ? -account_->budget() : live_bytes() - simulated_memory::limit;
  const auto growth = live_bytes() - live_bytes_before_;
  if (std::min(growth, excess - margin) > unmeasured_bytes)
    return "I38: an entry adds " + std::to_string(growth) + " bytes, and takes the data past limit and margin";
  return {};
}

std::string memory_checker::judge_eviction() const {
  if (!memory_.is_cache())
    return "I39: a key is evicted under noeviction";
  const bool is_leaders = has_opcode(entry_, kv::opcode::evict);
  if (is_shard_ || has_waiting_writes_)
    return {};
  // Deletions may overtake the leader's entry. It then still evicts down to 90 %.
  if (is_leaders
      && (100 * most_live_bytes_ < 94 * simulated_memory::limit
          || 100 * live_bytes_before_ < 88 * simulated_memory::limit))
    return "I45: a leader evicts at " + share_of_limit(live_bytes_before_);
  return {};
}

// Faults may keep the limits of a shortage in force for any time.
std::string memory_checker::judge_refusal() const {
  if (memory_.was_short())
    return {};
  const auto& keys = state_->all.at(0);
  if (memory_.is_cache() && (kv::is_volatile(memory_.policy()) ? keys.expiring() : keys.size()) > 0)
    return "I40: a write gets OOM, though keys could be evicted";
  if (!is_shard_ && !has_waiting_writes_ && 100 * live_bytes_before_ < 98 * simulated_memory::limit)
    return "I45: a write gets OOM at " + share_of_limit(live_bytes_before_);
  return {};
}

} // namespace troupe::served
