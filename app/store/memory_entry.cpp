#include "app/store/memory_entry.hpp"

#include "app/kv/command.hpp"
#include "messages/features.hpp"

namespace troupe::commands {

namespace {

enum class limits_kind : std::uint8_t { renewal = 2, proposal = 3 };

} // namespace

std::string memory_entry(std::uint64_t group, const memory_limits& limits, bool is_proposal) {
  std::string argument;
  put_numbers(argument, is_proposal ? limits_kind::proposal : limits_kind::renewal, group);
  put_limits(argument, limits);
  std::string entry;
  kv::append_opcode(entry, kv::opcode::memory);
  kv::append_argument(entry, argument);
  return entry;
}

bool apply_memory_entry(kv::databases& all, memory_account& account, std::string_view argument) {
  if (argument.size() == 1) {
    if (!account.is_set)
      all.shared().is_full = argument.front() != 0;
    return true;
  }
  number_reader in{argument};
  const auto kind = in.next<limits_kind>();
  const auto group = in.next();
  const auto limits = take_limits(in);
  if (!in.complete() || !has_feature(all.context().level, feature::memory_budget)
      || (kind != limits_kind::renewal && kind != limits_kind::proposal))
    return false;
  // The entry follows its shard, which may have moved to another group meanwhile.
  if ((account.group == 0 || account.group == group) && (kind == limits_kind::renewal || !account.is_set)) {
    account.is_set = true;
    account.limits = limits;
  }
  return true;
}

} // namespace troupe::commands
