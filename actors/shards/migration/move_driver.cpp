#include "actors/shards/migration/move_driver.hpp"

#include "actors/shards/map/controller.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>

namespace troupe::sharding {

namespace {

constexpr auto pause_for_memory = std::chrono::seconds{3};
/// The source's leader usually completes a move within this time, and its followers then send nothing.
constexpr duration pause_for_leader = std::chrono::milliseconds{100};

} // namespace

// -- movers ----------------------------------------------------------------------------------------------------------

void move_driver::run(shard_id shard, const auto& event, const facts& known) {
  auto& running = movers_.at(shard);
  const auto pace = running.core.pace();
  const auto awaited = running.core.awaited_bytes();
  running.core.set_free_memory(known.budget);
  running.core.set_reserved(known.picture.reserved_for(known.map, running.core.move()));
  auto [next, log, why_cancelled] = running.core.step(event, now_);
  out_.needs_report = out_.needs_report || pace != running.core.pace() || awaited < running.core.awaited_bytes()
      || !why_cancelled.empty();
  if (!why_cancelled.empty()) {
    last_cancelled_ = cancelled_move{shard, running.core.move(), std::move(why_cancelled)};
    cancelled_at_ = now_;
  }
  if (!log.empty())
    out_.log.push_back(std::move(log));
  if (!next)
    return;
  // The shard is released, so it is in the given-up group.
  if (next->kind == operation_kind::activate && known.map.is_given_up(next->group))
    next = mover::request{no_group, operation::command, {}, close_command(shard, running.core.move().number, true)};
  running.request = ++last_number_;
  out_.requests.emplace_back(operation_tag{shard, running.request}, std::move(*next));
}

const holdings::departure* move_driver::release_of(shard_id shard, const shard_move& move) const {
  const auto source = replicas_.find(move.from);
  if (source == replicas_.end() || !source->second.held.departures.contains(shard))
    return nullptr;
  const auto& last = source->second.held.departures.at(shard);
  return last.move == move.number && (last.is_released || TROUPE_MUTANT(follower_activates_frozen)) ? &last : nullptr;
}

// A released shard needs its source no more. So it serves again even if that has lost its leader or its majority.
bool move_driver::drives(shard_id shard, const shard_move& move, const shard_map& map) const {
  return !map.is_given_up(move.from)
      && (leads(move.from != no_group ? move.from : move.to) || release_of(shard, move) != nullptr);
}

void move_driver::match_movers(const facts& known) {
  const auto& map = known.map;
  std::erase_if(movers_, [&](const auto& each) {
    const auto open = map.moves.find(each.first);
    return open == map.moves.end() || open->second != each.second.core.move() || !drives(each.first, open->second, map);
  });
  for (const auto& [shard, move] : map.moves) {
    if (!drives(shard, move, map))
      continue;
    const bool is_new = movers_.try_emplace(shard, running_move{{shard, move, ++last_number_, limits_}}).second;
    if (const auto* release = is_new ? release_of(shard, move) : nullptr)
      run(shard, mover::released{release->epoch, leads(move.from) ? duration::zero() : pause_for_leader}, known);
    if (map.configuration.wanted[shard] != move.to)
      run(shard, mover::called_off{"the shard is no longer wanted there"}, known);
    else if (move.from != no_group && known.picture.is_full(map, move.to, move.from))
      run(shard, mover::called_off{"the target has a member whose memory or disk is full", pause_for_memory}, known);
    else if (const auto why = is_new ? known.picture.why_no_memory(map, shard, move) : ""; !why.empty())
      run(shard, mover::called_off{why, pause_for_memory}, known);
    run(shard, mover::tick{}, known);
  }
}

void move_driver::handle(role change, const facts& known) {
  replicas_[change.group].leads = change.leads;
  std::erase_if(movers_, [&](const auto& each) { return each.second.core.move().from == change.group; });
  match_movers(known);
}

void move_driver::handle(const answered& reply, const facts& known) {
  const auto shard = static_cast<shard_id>(reply.tag.client);
  const auto found = movers_.find(shard);
  if (reply.tag.sequence == 0 || found == movers_.end() || found->second.request != reply.tag.sequence)
    return;
  if (reply.answer)
    run(shard, mover::answered{*reply.answer}, known);
  else
    run(shard, mover::refused{}, known);
}

void move_driver::handle(tick, const facts& known) {
  for (const auto& [shard, running] : movers_)
    run(shard, mover::tick{}, known);
}

bool move_driver::is_moving_from(group_id group) const {
  return std::ranges::any_of(movers_, [group](const auto& each) {
    return each.second.core.move().from == group && each.second.core.is_under_way();
  });
}

void move_driver::report(node_report& own, instant now) const {
  for (const auto& [shard, running] : movers_) {
    if (const auto pace = running.core.pace(); pace != 0)
      own.paces[shard] = pace;
    // The target reserves by the reported size. Its copy passes through sizes that the shard no longer has.
    if (const auto awaited = running.core.awaited_bytes(); awaited != 0) {
      auto& bytes = own.sizes[running.core.move().from][shard].bytes;
      bytes = std::max<std::uint64_t>(bytes, awaited);
    }
  }
  if (last_cancelled_ && now - cancelled_at_ < std::chrono::hours{1})
    own.last_cancelled.emplace(*last_cancelled_).seconds_ago =
        static_cast<std::uint64_t>((now - cancelled_at_) / std::chrono::seconds{1});
}

instant move_driver::deadline() const {
  auto due = instant::max();
  for (const auto& [shard, running] : movers_)
    due = std::min(due, running.core.deadline());
  return due;
}

// -- what moves have left --------------------------------------------------------------------------------------------

void move_driver::handle(round, const facts& known) {
  match_movers(known);
  for (const auto& [group, own] : replicas_) {
    if (own.leads)
      discard_copies(group, own.held, known.map);
    if (own.leads && !known.map.is_given_up(group))
      cancel_orphans(group, own.held);
  }
}

// A new leader's map may lack the move for which an earlier one has frozen a shard.
void move_driver::cancel_orphans(group_id group, const holdings& held) {
  for (const auto& [shard, last] : held.departures)
    if (const auto own = movers_.find(shard);
        !last.is_released && (own == movers_.end() || own->second.core.move().number != last.move))
      send_unawaited(group, operation_kind::cancel, shard, last.move);
}

// A move that was issued and is closed was cancelled, or its `activate` is in the log before this `discard`.
void move_driver::discard_copies(group_id group, const holdings& held, const shard_map& map) {
  for (const auto& [shard, move] : held.copies) {
    const auto open = map.moves.find(shard);
    // A repair may need the copy of an earlier move.
    const bool is_needed = open != map.moves.end()
        && (open->second.number == move || (map.is_given_up(open->second.from) && open->second.to == group));
    if (move <= map.last_move && !is_needed)
      send_unawaited(group, operation_kind::discard, shard, move);
  }
}

void move_driver::send_unawaited(group_id group, operation_kind kind, shard_id shard, std::uint64_t move) {
  mover::request step{group, operation::command, kind, {}};
  put_step(step.content, {.move = move});
  out_.requests.emplace_back(operation_tag{shard}, std::move(step));
}

} // namespace troupe::sharding
