#include "app/commands/growth.hpp"

#include "app/commands/call.hpp"
#include "app/kv/command.hpp"
#include "app/kv/hash.hpp"
#include "app/protocol/integer.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace troupe::commands {

namespace {

/// No argument costs more beside its bytes: it may make a key, a stream, or a dense HyperLogLog's first part.
constexpr std::uint64_t most_bytes_beside_argument = 512;
/// No argument is stored more often, and no element grows more by changing its type or its form.
constexpr std::uint64_t most_copies_of_argument = 4;
constexpr std::uint64_t most_growth_of_copy = 32;
constexpr std::uint64_t most_growth_of_payload = 128;
/// A small value that changes its form adds no more, and neither does a HyperLogLog.
constexpr std::uint64_t most_bytes_of_new_form = std::uint64_t{32} << 10;

constexpr std::string_view before_needed_bytes = " This write needs ";
constexpr std::string_view before_needed_scratch = " this command needs at least ";
constexpr std::string_view before_allowed_scratch = " bytes of scratch memory, and may have ";

std::uint64_t bytes_of_arguments(command_words arguments) {
  std::uint64_t sum = 0;
  for (const auto each : arguments)
    sum += each.size();
  return sum;
}

/// Returns whether a command that Redis allows with full memory adds deliveries to a stream.
bool adds_deliveries(std::string_view name) {
  return name.starts_with('x') && (name == "xreadgroup" || name == "xclaim" || name == "xautoclaim");
}

/// Returns whether such a command gives fields a deadline.
bool adds_field_deadlines(std::string_view name) {
  return name.starts_with("hexpire") || name.starts_with("hpexpire") || name == "hgetex";
}

/// Returns whether such a command calls `call::require_growth`.
bool may_grow_a_key(std::string_view name) {
  return name.starts_with("expire") || name.starts_with("pexpire") || name.starts_with("rename") || name == "getex"
      || name == "smove";
}

/// Returns the most live bytes that the arguments of a write become. A sorted set holds each member twice.
std::uint64_t most_stored_of(std::string_view name, command_words arguments) {
  const bool is_sorted = name.starts_with('z') || name.starts_with("geo");
  const bool has_deadlines = name == "hsetex" || name == "msetex";
  const std::uint64_t beside_each = name.starts_with("mset") ? 48
      : is_sorted || has_deadlines                           ? 32
      : name == "sadd"                                       ? 20
                                                             : 12;
  std::uint64_t sum = (name.starts_with('x') ? 2 : 1) * most_bytes_of_new_key + arguments[1].size();
  for (const auto each : arguments)
    sum += beside_each
        + (name == "hsetex"                 ? 3
               : is_sorted || has_deadlines ? 2
                                            : 1)
            * (each.size() + std::min<std::uint64_t>(each.size() / 8, 128));
  return sum;
}

bool copies_values(std::string_view name) {
  return (name.ends_with("store") && name != "restore") || name == "copy" || name == "bitop"
      || name.starts_with("georadius") || name == "troupe|merge-from" || adds_deliveries(name);
}

/// Returns the most that a write adds, beside what it copies from other values and the gap before an offset.
std::uint64_t most_added_by(const planned_command& write) {
  const auto name = write.row->name;
  const auto bytes = bytes_of_arguments(write.arguments);
  const auto plain = most_bytes_of_new_form + most_bytes_beside_argument * write.arguments.size()
      + (name == "restore" || name == "troupe|merge" ? most_growth_of_payload : most_copies_of_argument) * bytes;
  return name == "sort" ? plain + 2 * kv::max_answer_bytes : plain;
}

/// Returns the highest offset, in bytes, at which a write may change a string; 0 if it has none.
std::uint64_t highest_offset_of(const planned_command& write) {
  const auto number = [](std::string_view text) {
    return std::min(static_cast<std::uint64_t>(strict_integer(text).value_or(0)), std::uint64_t{1} << 40);
  };
  const auto name = write.row->name;
  if (name == "setbit" || name == "setrange")
    return number(write.arguments[2]) / (name == "setbit" ? 8 : 1);
  const auto is_type = [](std::string_view text) { return text.find_first_of("iuIU") == 0; };
  std::uint64_t highest = 0;
  for (std::size_t i = 3; name == "bitfield" && i < write.arguments.size(); ++i)
    if (const auto offset = write.arguments[i]; is_type(write.arguments[i - 1]))
      highest = std::max(highest, offset.starts_with('#') ? 8 * number(offset.substr(1)) : number(offset) / 8);
  return highest;
}

std::uint64_t live_bytes_named_by(const kv::databases& all, const planned_command& write) {
  if (write.row->name == "swapdb")
    return all.live_bytes();
  std::uint64_t sum = 0;
  for (const auto& each : find_keys(write.row->key_specs(), write.arguments).value_or(std::vector<found_key>{}))
    if (const auto* found = all.at(write.database).find(each.key))
      sum += found->live_bytes();
  return sum;
}

// A copy is made of the keys that were named so far, and of all that was added so far.
bool surely_fit(const kv::databases& all, std::span<const planned_command> writes, std::uint64_t budget) {
  const auto copies = [](const planned_command& each) {
    return copies_values(each.row->name) || each.row->name == "sort";
  };
  const bool has_copies = std::ranges::any_of(writes, copies);
  std::uint64_t added = 0;
  std::uint64_t named = 0;
  std::map<std::pair<unsigned, std::string_view>, std::uint64_t> offsets; // Those that `added` has, by key.
  for (const auto& each : writes) {
    if (const auto offset = highest_offset_of(each); offset != 0) {
      auto& counted = offsets[{each.database, each.arguments[1]}];
      added += offset - std::min(offset, counted);
      counted = std::max(counted, offset);
    } else if (const auto name = each.row->name; name.starts_with("rename") || name == "move" || name == "swapdb") {
      offsets.clear();
    }
    if (has_copies)
      named += live_bytes_named_by(all, each);
    if (copies(each))
      added += most_growth_of_copy * std::min(named + added, budget / most_growth_of_copy + 1);
    added += most_added_by(each);
    if (added > budget)
      return false;
  }
  return true;
}

/// Returns whether the command copies the string at its first key if a view shares that.
bool changes_in_place(std::string_view name) {
  static constexpr std::array<std::string_view, 13> names{"append",    "setbit",  "setrange", "bitfield", "expire",
                                                          "pexpire",   "persist", "getex",    "move",     "expireat",
                                                          "pexpireat", "rename",  "renamenx"};
  return std::ranges::find(names, name) != names.end();
}

struct changed_strings {
  std::uint64_t bytes = 0;
  std::uint64_t largest_bytes = 0;
};

/// Measures the stored strings that `writes` change in place. It follows from the content, so all replicas agree.
changed_strings measure_changed_strings(const kv::databases& all, std::span<const planned_command> writes) {
  changed_strings changed;
  std::set<std::pair<unsigned, std::string_view>> counted;
  bool has_swapped = false; // A key may then come from any database.
  for (const auto& each : writes) {
    has_swapped = has_swapped || each.row->name == "swapdb";
    if (each.arguments.size() < 2 || !changes_in_place(each.row->name))
      continue;
    const std::string_view key = each.arguments[1];
    const auto hash = kv::key_hash(key);
    const unsigned end = has_swapped ? kv::databases::count : each.database + 1;
    for (unsigned database = has_swapped ? 0 : each.database; database < end; ++database) {
      const auto* found = all.at(database).keys().find_record(key, hash);
      if (found == nullptr || found->what() != kv::kind::string || !counted.emplace(database, key).second)
        continue;
      changed.bytes += found->live_bytes();
      changed.largest_bytes = std::max(changed.largest_bytes, found->live_bytes());
    }
  }
  return changed;
}

std::uint64_t budget_left_in(kv::databases& all) {
  const auto most = all.context().most_live_bytes;
  return most - std::min(most, all.live_bytes());
}

} // namespace

bool has_room_for(kv::databases& all, std::uint64_t bytes) {
  if (bytes <= budget_left_in(all))
    return true;
  all.context().lacks_room = all.context().is_refused = true;
  return false;
}

std::string cannot_fit(kv::databases& all, std::uint64_t bytes) {
  return std::string{out_of_memory}.append(before_needed_bytes) + std::to_string(bytes) + " bytes, and at most "
      + std::to_string(budget_left_in(all)) + " fit; nothing was done";
}

std::uint64_t most_scratch_bytes(const memory_account& account) {
  const auto budget = std::max<std::int64_t>(std::min(account.budget(), account.limits.capacity), 0);
  const auto room = budget + std::max<std::int64_t>(account.limits.margin, 0);
  return 2 * (static_cast<std::uint64_t>(room) + spare_copied_bytes);
}

std::string lacks_scratch(std::uint64_t bytes, std::uint64_t most_bytes) {
  return std::string{"OOM"}.append(before_needed_scratch) + std::to_string(bytes).append(before_allowed_scratch)
      + std::to_string(most_bytes) + "; nothing was done; use smaller values, or raise maxmemory";
}

std::uint64_t bytes_needed_by(std::string_view reply) {
  const auto number_behind = [reply](std::string_view words) -> std::uint64_t {
    const auto at = reply.starts_with("-OOM") ? reply.find(words) : std::string_view::npos;
    if (at == std::string_view::npos)
      return 0;
    const auto rest = reply.substr(at + words.size());
    return static_cast<std::uint64_t>(strict_integer(rest.substr(0, rest.find_first_of(" ;"))).value_or(0));
  };
  // Room counts twice as scratch memory. A command may need more than it has counted, so each try doubles it.
  return std::max({number_behind(before_needed_bytes), number_behind(before_needed_scratch) / 2,
                   number_behind(before_allowed_scratch)});
}

bool may_add_more(const planned_command& write, std::uint64_t bytes) {
  return copies_values(write.row->name) || highest_offset_of(write) + most_added_by(write) > bytes;
}

std::uint64_t budget_to_begin(const command& row, command_words arguments, feature_level level) {
  constexpr std::uint64_t negligible_bytes = std::uint64_t{16} << 10;
  constexpr std::size_t negligible_arguments = 256;
  const auto bytes = bytes_of_arguments(arguments);
  const bool is_small = bytes <= negligible_bytes && arguments.size() <= negligible_arguments;
  if (is_small && row.name.front() != 'x') [[likely]]
    return 0;
  if (has_feature(level, feature::strict_memory_budget)
      && (adds_deliveries(row.name) || row.name.starts_with("xgroup|create") || (!is_small && row.takes_memory())))
    return most_stored_of(row.name, arguments);
  if (bytes > negligible_bytes && (row.takes_memory() || row.name.starts_with("rename")))
    return bytes;
  return adds_deliveries(row.name) ? bytes : 0;
}

growth_estimate estimate_growth(kv::databases& all, std::span<const planned_command> writes) {
  const auto& context = all.context();
  if (context.most_live_bytes == kv::apply_context::no_bound)
    return {};
  // Any replica may hold a view now. One value's copy is allowed, as for a single command.
  const auto budget = budget_left_in(all);
  const auto changed = measure_changed_strings(all, writes);
  const auto most_copied = budget + spare_copied_bytes + changed.largest_bytes;
  if (changed.bytes > most_copied)
    return {growth_estimate::too_large, most_copied};
  // Deletions run whatever the budget.
  const auto may_grow = [&](const planned_command& each) {
    return each.row->takes_memory() || adds_field_deadlines(each.row->name)
        || budget_to_begin(*each.row, each.arguments, context.level) != 0
        || (has_feature(context.level, feature::strict_memory_budget) && may_grow_a_key(each.row->name));
  };
  const bool is_in_doubt = !surely_fit(all, writes, budget) && std::ranges::any_of(writes, may_grow);
  return {is_in_doubt ? growth_estimate::in_doubt : growth_estimate::fits, most_copied};
}

} // namespace troupe::commands
