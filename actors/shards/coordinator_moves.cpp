// Runs this node's movers, and clears what closed moves have left.
#include "actors/shards/coordinator.hpp"
#include "messages/mutant.hpp"

#include <algorithm>

namespace troupe::sharding {

namespace {

constexpr auto pause_for_room = std::chrono::seconds{3};
/// The source's leader usually completes a move within this time, and its followers then send nothing.
constexpr duration pause_for_leader = std::chrono::milliseconds{100};

} // namespace

const holdings::departure* coordinator::release_of(shard_id shard, const shard_move& move) const {
  const auto source = replicas_.find(move.from);
  if (source == replicas_.end() || !source->second.held.departures.contains(shard))
    return nullptr;
  const auto& last = source->second.held.departures.at(shard);
  return last.move == move.number && (last.is_released || TROUPE_MUTANT(H21)) ? &last : nullptr;
}

// A released shard needs its source no more. So it serves again even if that has lost its leader or its majority.
bool coordinator::drives(shard_id shard, const shard_move& move) const {
  return !is_given_up(move.from)
      && (leads(move.from != no_group ? move.from : move.to) || release_of(shard, move) != nullptr);
}

void coordinator::match_movers() {
  std::erase_if(movers_, [&](const auto& each) {
    const auto open = map_->moves.find(each.first);
    return open == map_->moves.end() || open->second != each.second.core.move() || !drives(each.first, open->second);
  });
  for (const auto& [shard, move] : map_->moves) {
    if (!drives(shard, move))
      continue;
    const bool is_new = movers_.try_emplace(shard, running_move{{shard, move, ++last_request_, options_.moves}}).second;
    if (const auto* release = is_new ? release_of(shard, move) : nullptr)
      run_mover(shard, mover::released{release->epoch, leads(move.from) ? duration::zero() : pause_for_leader});
    if (map_->configuration.wanted[shard] != move.to)
      run_mover(shard, mover::called_off{"the shard is no longer wanted there"});
    else if (move.from != no_group && picture_.is_full(*map_, move.to, move.from))
      run_mover(shard, mover::called_off{"the target has a member whose memory or disk is full", pause_for_room});
    else if (const auto why = is_new ? picture_.why_no_room(*map_, shard, move) : ""; !why.empty())
      run_mover(shard, mover::called_off{why, pause_for_room});
    run_mover(shard, mover::tick{});
  }
}

void coordinator::run_mover(shard_id shard, const auto& event) {
  auto& running = movers_.at(shard);
  const auto pace = running.core.pace();
  running.core.set_room(room_.room);
  auto [next, log, why_cancelled] = running.core.step(event, now_);
  is_report_due_ = is_report_due_ || pace != running.core.pace() || !why_cancelled.empty();
  if (!why_cancelled.empty()) {
    last_cancelled_ = cancelled_move{shard, running.core.move(), std::move(why_cancelled)};
    cancelled_at_ = now_;
  }
  if (!log.empty())
    out_.log.push_back(std::move(log));
  if (!next)
    return;
  const operation_tag tag{shard, running.request = ++last_request_};
  if (next->group == no_group)
    send_to_controller(next->what, next->content, {0, tag});
  else if (next->kind == operation_kind::activate && is_given_up(next->group)) // The shard is released, so it is there.
    send_to_controller(operation::command, close_command(shard, running.core.move().number, true), {0, tag});
  else
    submit_step(next->group, next->what, {next->kind, shard}, tag, std::move(next->content));
}

void coordinator::tick_movers() {
  for (const auto& [shard, running] : movers_)
    run_mover(shard, mover::tick{});
}

void coordinator::submit_step(group_id group, operation what, operation_header header, operation_tag tag,
                              std::string content) {
  router_.submit(
      group, {origin::own, what, header, tag, shared_bytes{std::move(content)}, 0, {}, now_ + options_.moves.patience});
  wants_flush_ = true;
}

void coordinator::answer_mover(operation_tag tag, std::optional<std::string_view> answer) {
  if (tag.batch == repair_driver::tag_mark)
    return execute(repairs_.receive(tag, answer, now_));
  const auto shard = static_cast<shard_id>(tag.client);
  const auto found = movers_.find(shard);
  if (tag.sequence == 0 || found == movers_.end() || found->second.request != tag.sequence)
    return;
  if (answer)
    run_mover(shard, mover::answered{*answer});
  else
    run_mover(shard, mover::refused{});
}

void coordinator::report_moves(node_report& own) {
  for (const auto& [shard, running] : movers_)
    if (const auto pace = running.core.pace(); pace != 0)
      own.paces[shard] = pace;
  pacer_.follow(options_.self, own.paces, now_);
  if (last_cancelled_ && now_ - cancelled_at_ < std::chrono::hours{1}) {
    last_cancelled_->seconds_ago = static_cast<std::uint64_t>((now_ - cancelled_at_) / std::chrono::seconds{1});
    own.last_cancelled = last_cancelled_;
  }
}

// A new leader's map may lack the move for which an earlier one has frozen a shard.
void coordinator::cancel_orphans() {
  for (const auto& [group, each] : replicas_)
    for (const auto& [shard, last] : each.held.departures) {
      const auto own = movers_.find(shard);
      if (last.is_released || !leads(group) || is_given_up(group)
          || (own != movers_.end() && own->second.core.move().number == last.move))
        continue;
      std::string content;
      put_step(content, {.move = last.move});
      submit_step(group, operation::command, {operation_kind::cancel, shard}, {}, std::move(content));
    }
}

// A move that was issued and is closed was cancelled, or its `activate` is in the log before this `discard`.
void coordinator::discard_copies() {
  for (const auto& [group, each] : replicas_)
    for (const auto& [shard, move] : each.held.copies) {
      const auto open = map_->moves.find(shard);
      // A repair may need the copy of an earlier move.
      const bool is_needed = open != map_->moves.end()
          && (open->second.number == move || (is_given_up(open->second.from) && open->second.to == group));
      if (!leads(group) || move > map_->last_move || is_needed)
        continue;
      std::string content;
      put_step(content, {.move = move});
      submit_step(group, operation::command, {operation_kind::discard, shard}, {}, std::move(content));
    }
}

} // namespace troupe::sharding
