#include "actors/shards/recovery/salvager.hpp"

#include "actors/log_quotes.hpp"
#include "actors/shards/map/controller.hpp"
#include "messages/mutant_names.hpp"
#include "messages/text.hpp"

namespace troupe::sharding {

namespace {

constexpr auto between_salvage_polls = std::chrono::milliseconds{5};
constexpr auto between_salvage_retries = std::chrono::milliseconds{200};

/// Returns a number that is higher for a newer copy. A count cannot say that: a survivor's log may end in commands that
/// were never committed. A step of a move can (see newest_copies.hpp). A salvaged copy keeps its original's rank.
std::uint64_t rank_of_copy(const move_report& copy) {
  constexpr std::uint64_t ranks_per_move = 4;
  const auto lowest = copy.move * ranks_per_move;
  switch (copy.phase) {
  case move_phase::sealed: return copy.epoch == first_epoch_of(copy.move) ? copy.attempt : lowest + 1;
  case move_phase::cancelled: return lowest + 2;
  case move_phase::activated: return lowest + 3;
  default: return lowest;
  }
}

bool is_newer_copy(const move_report& one, const move_report& other) {
  return std::pair{rank_of_copy(one), one.count} > std::pair{rank_of_copy(other), other.count};
}

} // namespace

salvager::salvager(shard_id shard, const shard_map& map, bool is_survivor)
    : shard_{shard}, move_{map.moves.at(shard)}, is_survivor_{is_survivor}, is_last_source_{next_source_of(map, shard)
                                                                                            == no_group},
      is_noted_empty_{map.groups.at(move_.from).repair->emptied.contains(shard)} {
  enter(stage::probing, operation_kind::read_progress);
  out_ = {};
  due_ = {};
}

void salvager::enter(stage next, operation_kind kind, move_step step) {
  const bool is_at_source = kind == operation_kind::read_remains;
  const bool is_query = is_at_source || kind == operation_kind::read_progress;
  step.move = move_.number;
  step.part = part_;
  stage_ = next;
  request_ = {is_at_source ? move_.from : move_.to, is_query ? operation::query : operation::command, kind, {}};
  put_step(request_.content, step);
  send();
}

void salvager::send() {
  out_.next = request_;
  due_ = instant::max();
}

void salvager::handle(tick) {
  if (now_ >= due_)
    send();
}

void salvager::handle(refused) {
  due_ = now_ + between_salvage_retries;
}

void salvager::handle(answered reply) {
  if (stage_ == stage::closing)
    return;
  const auto report = read_report(reply.answer);
  if (!report)
    handle(refused{});
  else if (stage_ == stage::reading)
    receive_part(*report);
  else if (report->move <= move_.number) // Otherwise the move is closed, and this node's map will show that soon.
    receive_from_target(*report);
}

void salvager::receive_from_target(const move_report& report) {
  const bool is_this_move = report.move == move_.number;
  if (report.phase == move_phase::activated) {
    out_.log = "event=shard_salvaged shard=" + text(shard_) + " from=" + text(move_.from) + " to=" + text(move_.to)
        + " commands=" + text(report.count);
    close(salvage_end::served);
  } else if (stage_ == stage::probing) {
    receive_probe(report);
  } else if (stage_ == stage::activating) {
    fail("the target's copy is gone");
  } else if (stage_ == stage::sealing) {
    if (!is_this_move || report.phase != move_phase::sealed)
      return fail("the target's copy differs from the shard; its state machine may not be deterministic");
    sealed_ = report;
    finish();
  } else if (!is_this_move || report.parts != part_ + (stage_ == stage::adding ? 1 : 0)) {
    fail("the target refuses a part");
  } else {
    part_ = report.parts;
    if (read_.kind == part_kind::commands && read_.backlog_bytes == 0)
      enter(stage::sealing, operation_kind::seal,
            {.attempt = rank_of_copy(read_),
             .epoch = first_epoch_of(move_.number),
             .count = read_.count,
             .hash = read_.hash});
    else if (read_.kind != part_kind::view_end || (stage_ == stage::awaiting_build && report.is_built))
      enter(stage::reading, operation_kind::read_remains);
    else if (stage_ == stage::adding)
      enter(stage::awaiting_build, operation_kind::read_progress);
    else
      due_ = now_ + between_salvage_polls;
  }
}

void salvager::receive_probe(const move_report& report) {
  if (report.phase == move_phase::sealed && !TROUPE_MUTANT(recovery_ignores_sealed_copy))
    sealed_ = report;
  else if (report.move == move_.number)
    return fail("an earlier attempt has begun it");
  if (is_survivor_ && !TROUPE_MUTANT(recovery_ignores_survivor))
    enter(stage::reading, operation_kind::read_remains);
  else
    finish();
}

// A released copy counts only if the shard was moving to another given-up group. Otherwise its move is over.
void salvager::receive_part(const move_report& report) {
  const bool is_missing =
      report.kind == part_kind::missing || (report.phase == move_phase::released && is_last_source_);
  if (part_ == 0 && (is_missing || (sealed_ && !is_newer_copy(report, *sealed_))))
    return finish();
  if (is_missing)
    return fail("the survivor has lost its view of the shard");
  read_ = report;
  read_.bytes = {};
  enter(stage::adding, operation_kind::add_part, {.kind = report.kind, .bytes = report.bytes});
}

void salvager::finish() {
  if (!is_last_source_)
    return close(salvage_end::searched);
  if (!sealed_ && !is_noted_empty_)
    return close(salvage_end::not_found);
  enter(stage::activating, operation_kind::activate,
        {.epoch = first_epoch_of(TROUPE_MUTANT(recovery_resets_epoch) ? 0 : move_.number),
         .count = sealed_ ? sealed_->count : 0});
}

// The move opens again at once, and may fail for the same reason. So the close waits.
void salvager::fail(std::string_view why) {
  out_.log = "event=salvage_failed shard=" + text(shard_) + " from=" + text(move_.from) + " to=" + text(move_.to)
      + " why=" + in_log_quotes(why);
  close(salvage_end::failed);
  out_.next.reset();
  due_ = now_ + between_salvage_retries;
}

void salvager::close(salvage_end how) {
  stage_ = stage::closing;
  request_ = {no_group, operation::command, {}, close_command(shard_, move_.number, how)};
  send();
}

} // namespace troupe::sharding
