#include "stage/shards/shard_ledger.hpp"

#include "messages/features.hpp"
#include "messages/text.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

void shard_ledger::submitted(const direct_operation& one, std::uint64_t life) {
  if (one.store != 0 && one.what == operation::command)
    senders_[one.id] = {one.at, life};
}

void shard_ledger::answered(const direct_operation& one, std::uint64_t life, std::uint64_t place) {
  if (operation_ledger::store_of(place) != one.store)
    judge_.fail("I31: operation " + text(one.id) + " is answered by another store than it was sent to");
  if (one.store == 0 || one.what != operation::query)
    return;
  if (std::exchange(shards_[one.store - 1].last_read_places[{one.at, life}], place) > place)
    judge_.fail("I31: query " + text(one.id) + " has read an older state of shard " + text(one.store - 1)
                + " than its node's query before it");
}

void shard_ledger::note_command(shard_id shard, std::size_t generation, operation_id id, const command& applied) {
  auto& record = shards_[shard];
  auto& history = record.generations.at(generation);
  const auto count = applied.index.value();
  const auto fail = [&](const std::string& rule, const std::string& why) {
    judge_.fail(rule + ": command " + text(count) + " of shard " + text(shard) + ' ' + why);
  };
  const std::tuple next{crc32c(applied.content), applied.leader_time, applied.level};
  if (count <= history.size()) {
    if (history[count - 1] != next)
      fail("I30", "differs in two copies");
    return;
  }
  if (count != history.size() + 1)
    fail("I30", "follows a gap");
  if (!history.empty() && applied.leader_time < std::get<1>(history.back()))
    fail("I30", "has an earlier time than the one before it");
  if (applied.level < (history.empty() ? feature::shards : std::get<2>(history.back())))
    fail("I30", "has a lower feature level than the shard");
  if (const auto by = senders_.extract(id);
      by && generation == record.served && std::exchange(record.last_commands[by.mapped()], id) > id)
    fail("I31", "was overtaken by a later command of its node");
  history.push_back(next);
  last_shard_ = shard;
}

std::optional<sharding::operation_kind> shard_ledger::note_entry(group_id group, const command& applied,
                                                                 const sharding::host& host) {
  if (applied.index <= furthest_[group])
    return std::nullopt;
  furthest_[group] = applied.index;
  number_reader in{applied.content};
  const auto header = sharding::take_header(in);
  check_times(group, applied, host, header);
  if (header.kind == sharding::operation_kind::receipt)
    return std::nullopt;
  const auto& own = host.shards()[header.shard];
  auto& record = shards_[header.shard];
  if (given_up_.contains(group) && record.served != 0) // Lost nodes may go on.
    return std::nullopt;
  if (own.machine())
    record.built_move = std::max(record.built_move, own.copied_move());
  if (header.kind == sharding::operation_kind::freeze && own.is_owned() && own.served_epoch() == 0
      && record.built_move < own.report().move)
    judge_.fail("L14: shard " + text(header.shard) + " is frozen before its copy is built");
  const auto now = own.report();
  record.copies[group] = {own.served_epoch() != 0 && !given_up_.contains(group), own.copied_move() != 0,
                          own.machine() ? now.count : 0, now.phase == sharding::move_phase::sealed ? now.move : 0};
  record.counts[group][applied.index] = record.copies[group].count;
  const auto commands = record.generations.at(record.served).size();
  if (std::ranges::count_if(record.copies, [](const auto& each) { return each.second.is_served; }) > 1)
    judge_.fail("I29: two groups serve shard " + text(header.shard));
  if (std::ranges::none_of(record.copies, [&](const auto& each) { return each.second.count >= commands; }))
    judge_.fail("I29: no group holds all of shard " + text(header.shard));
  ++steps_[header.kind];
  return header.kind != sharding::operation_kind::client ? std::optional{header.kind} : std::nullopt;
}

// All shards follow when their group's time is set back, and each does when it is activated.
void shard_ledger::check_times(group_id group, const command& applied, const sharding::host& host,
                               const sharding::operation_header& header) {
  constexpr std::int64_t tolerance = 500'000;
  const auto offset = host.time_offset();
  if (!offset)
    return;
  const bool is_set_back = std::exchange(offsets_[group], *offset) != *offset;
  if (!is_set_back && header.kind != sharding::operation_kind::activate)
    return;
  for (shard_id shard = 0; shard < host.shards().size(); ++shard) {
    const auto& own = host.shards()[shard];
    const auto& history = shards_[shard].generations.at(shards_[shard].served);
    if (own.served_epoch() == 0 || (!is_set_back && shard != header.shard) || history.empty())
      continue;
    const auto time = std::get<1>(history.back()) - own.machine()->time_offset().value_or(0);
    if (time > applied.leader_time - *offset + tolerance)
      judge_.fail("I30: the time of shard " + text(shard) + " stays ahead of its group's");
  }
}

void shard_ledger::give_up(const std::map<group_id, log_index>& survives, const shard_map& before) {
  for (const auto& [group, last] : survives)
    given_up_.insert(group);
  for (const auto& [group, last] : survives)
    note_remains(group, last, before);
}

void shard_ledger::note_remains(group_id group, log_index survives, const shard_map& before) {
  for (auto& [shard, record] : shards_) {
    record.copies[group].is_served = false;
    const auto move = before.moves.find(shard);
    const bool is_moving = move != before.moves.end();
    if (before.owners.at(shard) != group && !(is_moving && move->second.to == group))
      continue;
    const auto& counts = record.counts[group];
    if (const auto lost = counts.upper_bound(survives); lost != counts.begin())
      record.must_keep = std::max(record.must_keep, std::prev(lost)->second);
    if (is_moving && !given_up_.contains(move->second.to)
        && record.copies[move->second.to].sealed_move == move->second.number)
      record.must_keep = std::max(record.must_keep, record.copies[move->second.to].count);
  }
}

void shard_ledger::note_generation(shard_id shard, std::size_t earlier, std::uint64_t kept, bool is_served) {
  auto& record = shards_[shard];
  auto prefix = record.generations.at(earlier);
  prefix.resize(kept);
  record.generations.push_back(std::move(prefix));
  if (!is_served) {
    record.tails[record.generations.size() - 1] = kept;
    return;
  }
  record.served = record.generations.size() - 1;
  const auto committed = record.tails.contains(earlier) ? std::min(kept, record.tails.at(earlier)) : kept;
  if (const auto least = std::exchange(record.must_keep, 0); committed < least)
    judge_.fail("I44: the repair of shard " + text(shard) + " keeps " + text(committed) + " commands, and "
                + text(least) + " have survived");
  std::erase_if(record.copies, [this](const auto& each) { return given_up_.contains(each.first); });
}

std::size_t shard_ledger::inactive_copies(group_id group) const {
  return static_cast<std::size_t>(std::ranges::count_if(shards_, [&](const auto& each) {
    const auto found = each.second.copies.find(group);
    return found != each.second.copies.end() && found->second.is_inactive;
  }));
}

std::uint64_t shard_ledger::steps(sharding::operation_kind kind) const {
  return steps_.contains(kind) ? steps_.at(kind) : 0;
}

} // namespace troupe
