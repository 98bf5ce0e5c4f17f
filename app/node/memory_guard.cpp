#include "app/node/memory_guard.hpp"

#include "messages/memory_account.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>

namespace troupe::resp {

std::int64_t system_memory::reserve() const {
  return std::max(allowed / 10, std::min(allowed / 4, std::int64_t{48} << 20));
}

std::int64_t system_memory::before(shortage stage) const {
  // By stage: how many quarters of the reserve are left when it begins.
  constexpr std::array<std::int64_t, 7> quarters{8, 8, 7, 6, 5, 4, 2};
  return allowed == 0 ? memory_limits::unbounded : left - reserve() / 4 * quarters.at(static_cast<std::size_t>(stage));
}

// Deleted keys leave holes that the system still counts. New keys fit into them, unless the process grows on.
void memory_guard::note(const system_memory& measured, std::int64_t data_bytes, bool is_freeing) {
  measured_ = measured;
  most_stacks_ = std::max(most_stacks_, measured.stacks);
  const auto reserve_left = std::min(measured.left, measured.reserve());
  reserve_then_ = std::max(reserve_then_, reserve_left);
  if (data_bytes >= peak_bytes_ || reserve_left < reserve_then_ / 4 * 3) {
    peak_bytes_ = data_bytes;
    reserve_then_ = reserve_left;
  }
  freed_bytes_ = is_freeing ? std::min(freed_bytes_, peak_bytes_ - data_bytes) : peak_bytes_ - data_bytes;
}

// The next burst could abandon the next snapshot, too, and the log would never shrink.
void memory_guard::note_snapshots(bool has_abandoned_one, bool is_saving, instant now) {
  constexpr duration until_next_begins = std::chrono::seconds{3};
  constexpr duration longest_hold = std::chrono::minutes{2};
  if (has_abandoned_one)
    abandoned_at_ = now;
  else if (abandoned_at_ && now >= *abandoned_at_ + (is_saving ? longest_hold : until_next_begins))
    abandoned_at_.reset();
}

std::int64_t memory_guard::headroom() const {
  auto bytes = measured_.before(shortage::writes);
  // The holes may be of no use. So each try risks only a part of the reserve, and none its last eighth.
  if (freed_bytes_ > 0 && measured_.left > measured_.reserve() / 8)
    bytes = std::max(bytes, std::min(freed_bytes_, measured_.left - reserve_then_ / 2));
  return abandoned_at_ ? std::min<std::int64_t>(bytes, 0) : bytes;
}

// A power of two seldom changes, so it costs few entries.
std::int64_t memory_guard::margin_beside(std::int64_t budget, std::int64_t wanted, bool is_sharded) const {
  constexpr std::int64_t least_bytes = std::int64_t{1} << 20;
  const auto spare = measured_.before(shortage::critical) / 2 - std::max<std::int64_t>(budget, 0);
  const auto fitting = std::max(is_sharded ? spare / 3 * 2 : spare, least_bytes);
  return std::min(wanted, static_cast<std::int64_t>(std::bit_floor(static_cast<std::uint64_t>(fitting))));
}

// It must not follow what the process takes at the moment, or a shortage would evict.
std::int64_t memory_guard::cache_limit() const {
  constexpr std::int64_t mib = std::int64_t{1} << 20;
  const auto usable = measured_.allowed - measured_.reserve() - most_stacks_ - 16 * mib;
  const auto limit = std::min(measured_.allowed / 3 * 2, usable / 5 * 4);
  return measured_.allowed == 0 ? 0 : std::max(limit / mib * mib, 4 * mib);
}

std::int64_t backstop_within(std::int64_t allowed) {
  return std::max(std::min(allowed / 10 * 9, allowed - (std::int64_t{128} << 20)), allowed / 2);
}

} // namespace troupe::resp
