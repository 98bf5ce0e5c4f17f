#include "app/store/room_request.hpp"

#include "app/commands/growth.hpp"
#include "app/kv/command.hpp"
#include "messages/memory_account.hpp"

#include <algorithm>
#include <utility>

namespace troupe::commands {

namespace {

constexpr std::int64_t milliseconds_of_room_request = 2000;

/// Returns what keys of `key_bytes` take from the budget that eviction can make. The groups of a node evict in equal
/// parts.
std::uint64_t budget_taken_by(std::uint64_t key_bytes, const memory_limits& limits) {
  const auto groups = limits.limit / reserve_part / std::max<std::int64_t>(limits.reserve, 1);
  return key_bytes * static_cast<std::uint64_t>(std::clamp<std::int64_t>(groups, 1, 256));
}

} // namespace

std::string want_room_entry(std::uint64_t bytes, unsigned database, std::span<const std::string_view> keys) {
  std::string argument;
  put_numbers(argument, bytes, database);
  for (const auto each : keys)
    put_bytes(argument, each);
  std::string entry;
  kv::append_opcode(entry, kv::opcode::want_room);
  kv::append_argument(entry, argument);
  return entry;
}

// Nobody counts the bytes of the keys with a deadline, so a volatile policy might evict them all in vain.
std::uint64_t budget_by_eviction(kv::databases& all) {
  const auto* account = all.context().account;
  if (account == nullptr || account->limits.reserve <= 0 || all.shared().notes.is_importing()
      || kv::is_volatile(static_cast<kv::eviction_policy>(account->limits.policy)))
    return 0;
  const auto kept_free = 2 * account->limits.limit / reserve_part;
  return static_cast<std::uint64_t>(std::max<std::int64_t>(account->limits.capacity - kept_free, 0));
}

bool apply_want_room(kv::databases& all, std::string_view argument, room_request& noted, std::string& out) {
  number_reader in{argument};
  const auto bytes = std::min<std::uint64_t>(in.next(), memory_limits::unbounded);
  const auto database = in.next();
  const auto* account = all.context().account;
  if (database >= kv::databases::count || account == nullptr)
    return false;
  std::uint64_t key_bytes = 0;
  while (!in.rest().empty()) {
    const auto key = in.bytes();
    if (const auto* found = all.at(static_cast<unsigned>(database)).keys().find_record(key, kv::key_hash(key)))
      key_bytes += found->live_bytes();
  }
  if (!in.complete())
    return false;
  if (!all.shared().is_full && has_room_for(all, bytes)) {
    out += budget_is_free;
  } else if (account->limits.policy == 0) { // Eviction pauses while a node is short of memory.
    out += std::cmp_greater(bytes, account->limits.capacity) ? budget_is_impossible : budget_is_awaited;
  } else if (bytes + budget_taken_by(key_bytes, account->limits) > budget_by_eviction(all)) {
    out += budget_is_impossible;
  } else {
    const auto now = all.clock().now;
    if (const auto wanted = static_cast<std::int64_t>(bytes); wanted >= noted.bytes || now >= noted.until)
      noted = {account->group, wanted, now + milliseconds_of_room_request};
    out += budget_is_awaited;
  }
  return true;
}

} // namespace troupe::commands
