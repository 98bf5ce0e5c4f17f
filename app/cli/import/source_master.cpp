#include "app/cli/import/source_master.hpp"

#include "app/kv/hash.hpp"
#include "app/protocol/integer.hpp"

#include <iterator>
#include <map>
#include <sstream>

namespace troupe::importing {

namespace {

/// Reads the address in `ip:port@bus[,hostname[,...]]`.
endpoint address_in(const std::string& word, const endpoint& asked) {
  const auto address = word.substr(0, word.find_first_of("@,"));
  const auto colon = address.rfind(':');
  const auto host = address.substr(0, colon);
  return {host.empty() ? asked.host : host,
          static_cast<std::uint16_t>(strict_integer(address.substr(colon + 1)).value_or(0))};
}

std::string announced_name_in(const std::string& word) {
  const auto comma = word.find(',');
  return comma == std::string::npos ? "" : word.substr(comma + 1, word.find(',', comma + 1) - comma - 1);
}

/// Adds a slot, or a range such as `0-5460`. Ignores a migration, which stands in brackets.
void add_slots(std::string_view word, std::bitset<slot_count>& to) {
  const auto first = strict_integer(word.substr(0, word.find('-')));
  const auto last = strict_integer(word.substr(word.find('-') + 1));
  if (first && last && *last < slot_count)
    for (auto slot = *first; slot <= *last; ++slot)
      to.set(static_cast<std::size_t>(slot));
}

} // namespace

std::string source_master::name() const {
  return slots.all() ? "" : std::to_string(kv::key_hash(slots.to_string()));
}

std::vector<std::string> source_master::range_words() const {
  std::vector<std::string> words;
  for (std::size_t slot = 0; slot < slot_count; ++slot) {
    if (slots[slot] && (slot == 0 || !slots[slot - 1]))
      words.push_back(std::to_string(slot));
    if (slots[slot] && (slot + 1 == slot_count || !slots[slot + 1]))
      words.push_back(std::to_string(slot));
  }
  return words;
}

bool source_master::has_slots_in(unsigned shard) const {
  for (std::size_t i = 0; i < slots_per_shard; ++i)
    if (slots[std::size_t{shard} * slots_per_shard + i])
      return true;
  return false;
}

void sentinel_choice::note(const std::string& hello) {
  enum column : std::size_t { master_host = 5, master_port, master_epoch, count };
  std::vector<std::string> words;
  std::istringstream in{hello};
  for (std::string word; words.size() <= count && std::getline(in, word, ',');)
    words.push_back(word);
  if (const auto its = words.size() == count ? strict_integer(words[master_epoch]).value_or(-1) : -1;
      its >= epoch && its > 0) {
    master = {words[master_host], static_cast<std::uint16_t>(strict_integer(words[master_port]).value_or(0))};
    epoch = its;
  }
}

source_cluster::source_cluster(const std::string& nodes, const endpoint& asked) {
  enum column : std::size_t { id, address, flags, master, first_slot = 8 };
  std::map<std::string, source_master> all;
  std::map<std::string, std::string> master_of;
  std::string owner;
  std::istringstream in{nodes};
  for (std::string line; std::getline(in, line);) {
    std::istringstream text{line};
    const std::vector<std::string> words{std::istream_iterator<std::string>{text}, {}};
    if (words.size() < first_slot)
      continue;
    auto& node = all[words[id]] = {asked, {}, words[id]};
    if (words[flags].find("myself") != std::string::npos) {
      own_id = words[id];
      owner = words[master] == "-" ? own_id : words[master];
    } else {
      node.address = address_in(words[address], asked);
      master_of[node.id] = words[master];
      node.announced_name = announced_name_in(words[address]);
    }
    for (std::size_t i = first_slot; i < words.size(); ++i) {
      is_migrating = is_migrating || words[i].find("->-") != std::string::npos;
      add_slots(words[i], node.slots);
    }
  }
  for (const auto& [name, node] : all) {
    if (name == owner)
      own_slots = node.slots;
    if (master_of[name] == own_id && node.address.port != 0)
      own_replicas.push_back(node.address);
    if (node.slots.any())
      masters.push_back(node);
  }
}

std::string source_cluster::topology() const {
  std::string text;
  for (const auto& each : masters)
    text += each.id + ' ' + std::to_string(std::hash<std::bitset<slot_count>>{}(each.slots)) + '\n';
  return text;
}

} // namespace troupe::importing
