#include "app/connection/split_commands.hpp"

#include "app/connection/connection_call.hpp"
#include "app/connection/level_commands.hpp"
#include "app/connection/number_line.hpp"
#include "app/protocol/reply.hpp"
#include "app/protocol/reply_parts.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace troupe::resp {

// -- on the way out --------------------------------------------------------------------------------------------------

split_commands::command split_commands::split(const connection_call& c) {
  const bool brings_values = c.row.name == "mget";
  command whole;
  whole.plan = {.is_read = !c.row.is_write(), .needs_leader = !c.connection.multi.watched().empty()};
  std::map<store_id, std::vector<std::string_view>> calls;
  for (const auto key : c.arguments.subspan(1)) {
    const store_id shard = shard_of(slot_of(key));
    calls.try_emplace(shard, 1, c[0]).first->second.push_back(key);
    if (brings_values)
      whole.value_at.push_back(shard);
  }
  whole.parts.reserve(calls.size());
  for (const auto& [shard, words] : calls) {
    auto& one = whole.parts.emplace_back();
    one.shard = shard;
    one.values = brings_values ? words.size() - 1 : 0;
    c.connection.encoder.append_call(one.content, c.row, words);
    whole.plan.bytes += one.content.size();
  }
  return whole;
}

std::size_t split_commands::command::own_bytes() const {
  return sizeof(command) + parts.size() * sizeof(part) + value_at.size() * sizeof(store_id);
}

dispatch_result split_commands::begin(const connection_call& c) {
  auto& connection = c.connection;
  if (parts_ >= connection.limits.pipeline || !requests_.may_split(!c.row.is_write()))
    return dispatch_result::postponed();
  if (!has_feature(connection.node.level, feature::call_entries)) // The node has only just started.
    return requests_.is_idle() ? require_level(c, feature::shards) : dispatch_result::postponed();
  auto whole = split(c);
  connection.node.slice.spend(whole.parts.size() * time_slice::least_work);
  for (const auto& each : whole.parts) {
    requests_.aim_at(each.shard);
    if (!requests_.admit(whole.plan.bytes))
      return dispatch_result::done();
  }
  const auto sequence = requests_.replies().next_sequence();
  if (const auto& caching = connection.client.caching)
    caching->submit(sequence, c.row, c.arguments, true, connection.node.level);
  requests_.reserve(c);
  parts_ += whole.parts.size();
  bytes_ += whole.own_bytes() + whole.plan.bytes;
  open_.emplace(sequence, std::move(whole));
  submit_parts();
  return dispatch_result::done();
}

void split_commands::submit_parts() {
  // The connection's oldest command may always have so many parts under way. Otherwise large values would come singly.
  constexpr std::size_t least_at_once = 16;
  auto& [sequence, whole] = *open_.rbegin();
  const bool is_oldest = sequence == requests_.replies().first_sequence();
  for (; whole.has_unsent_parts(); ++whole.sent, ++whole.under_way) {
    auto& next = whole.parts[whole.sent];
    if (!requests_.flow().may_request(next.values) && !(is_oldest && whole.under_way < least_at_once))
      return;
    auto plan = whole.plan;
    plan.values = next.values;
    const auto way = requests_.submit_split(sequence, next.shard, plan, next.content);
    if (!way)
      return;
    next.way = *way;
    bytes_ -= std::exchange(next.content, {}).size();
  }
}

// -- on the way back -------------------------------------------------------------------------------------------------

void split_commands::receive(const operation_outcome& ended, std::string answer) {
  const auto sequence = ended.tag.sequence;
  auto& whole = open_.at(sequence);
  auto& one = *std::ranges::lower_bound(whole.parts, ended.store, {}, &part::shard);
  if (const auto entry = commands::query_for_log(answer);
      one.way == operation::query && !ended.refused && (entry || requests_.repeats_queries())) {
    one.way = operation::command;
    return requests_.resubmit_split(sequence, one.shard, one.values, entry.value_or(ended.query()));
  }
  requests_.end_split(one.way, one.values, answer.size());
  if (!whole.plan.is_read && (!answer.starts_with('-') || ended.refused == refusal::uncertain))
    whole.may_have_written = true;
  if (whole.error.empty())
    keep_answer(whole, one, std::move(answer));
  if (--whole.under_way == 0 && !whole.has_unsent_parts())
    complete(sequence);
}

void split_commands::keep_answer(command& whole, part& one, std::string answer) {
  if (answer.starts_with('-')) {
    whole.error = std::move(answer);
  } else if (whole.answer_bytes + answer.size() > kv::max_answer_bytes) {
    whole.error = error_reply(commands::read_too_large);
  } else {
    whole.answer_bytes += answer.size();
    requests_.replies().add_held_bytes(answer.size());
    one.answer = std::move(answer);
  }
}

// MGET's values return to the places of their keys. Other answers are added up.
std::string split_commands::command::reply() const {
  if (!error.empty() && may_have_written)
    return error_reply("UNCERTAIN some of the keys may be deleted, and others not; send the command again");
  if (!error.empty())
    return error;
  std::array<std::string_view, shard_count> rest;
  std::uint64_t count = 0;
  for (const auto& each : parts)
    count += take_number_line(rest[each.shard] = each.answer);
  auto text = (value_at.empty() ? ':' : '*') + std::to_string(count) + "\r\n";
  text.reserve(answer_bytes);
  for (const auto shard : value_at) {
    const auto value = rest[shard].substr(0, first_reply_bytes(rest[shard]));
    text += value;
    rest[shard].remove_prefix(value.size());
  }
  return text;
}

void split_commands::complete(std::uint64_t sequence) {
  const auto& whole = open_.at(sequence);
  const auto reply = whole.reply();
  requests_.replies().remove_held_bytes(whole.answer_bytes);
  parts_ -= whole.parts.size();
  bytes_ -= whole.own_bytes();
  for (const auto& each : whole.parts)
    bytes_ -= each.content.size();
  open_.erase(sequence);
  requests_.complete(sequence, reply);
}

} // namespace troupe::resp
