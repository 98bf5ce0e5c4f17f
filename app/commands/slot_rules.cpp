#include "app/commands/slot_rules.hpp"

#include "app/protocol/integer.hpp"

#include <algorithm>

namespace troupe::commands {

namespace {

command_place refused_when_sharded(std::string_view error) {
  return {command_place::refused, 0, error};
}

bool sorts_by_other_keys(command_words arguments) {
  for (std::size_t i = 2; i + 1 < arguments.size(); i += 1 + values_of_option(arguments[i]))
    if ((is_word(arguments[i], "by") || is_word(arguments[i], "get"))
        && arguments[i + 1].find('*') != std::string_view::npos)
      return true;
  return false;
}

command_place place_of_keys(const auto& keys, const auto& name_of) {
  if (keys.empty())
    return {};
  const auto slot = slot_of(name_of(keys.front()));
  const auto is_there = [&](const auto& each) { return slot_of(name_of(each)) == slot; };
  if (!std::all_of(keys.begin() + 1, keys.end(), is_there))
    return refused_when_sharded(cross_slot);
  return {command_place::one_slot, slot};
}

command_place place_without_keys(const command& row, command_words arguments) {
  const auto name = row.name;
  if (name == "debug|object" || name == "debug|digest-value")
    return place_of_keys(arguments.subspan(2), std::identity{});
  if (name == "dbsize" || name == "keys" || name == "scan" || name == "randomkey" || name == "flushdb"
      || name == "flushall")
    return {command_place::all_shards};
  if (name == "swapdb" || name == "troupe|flush-slots" || name == "debug|digest" || name == "debug|reload"
      || name == "debug|loadaof")
    return refused_when_sharded(
        "ERR a sharded cluster cannot run this command on all shards at once; nothing was done");
  if (name == "troupe|import" && is_word(arguments[2], "shard") && arguments.size() > 4) {
    const auto shard = strict_integer(arguments[3]).value_or(-1);
    if (shard < 0 || shard >= shard_count)
      return refused_when_sharded("ERR there is no such shard; nothing was done");
    return {command_place::one_slot, static_cast<slot_number>(shard * slots_per_shard)};
  }
  if (name == "troupe|import" && !is_word(arguments[2], "root"))
    return refused_when_sharded(
        "ERR a sharded cluster is imported shard by shard; use troupe import of the nodes' release");
  const bool publishes = row.has(pubsub) && row.is_write();
  return {row.runs_in_store() && !publishes ? command_place::root : command_place::anywhere};
}

} // namespace

// A command whose keys cannot be found is malformed, and gets its usual error wherever it runs.
command_place place_of(const command& row, command_words arguments) {
  const auto specs = row.key_specs();
  if (specs.empty())
    return place_without_keys(row, arguments);
  if (const auto& only = specs.front(); specs.size() == 1 && only.last == 0 && !only.is_counted && only.keyword.empty()
      && !row.has(movablekeys)) [[likely]]
    return {command_place::one_slot, slot_of(arguments[static_cast<std::size_t>(only.first)])};
  if (row.name.starts_with("sort") && sorts_by_other_keys(arguments))
    return refused_when_sharded("ERR BY and GET patterns of SORT name keys of other slots, so a sharded cluster "
                                "refuses them");
  return place_of_keys(find_keys(specs, arguments).value_or(std::vector<found_key>{}),
                       [](const found_key& each) { return each.key; });
}

} // namespace troupe::commands
