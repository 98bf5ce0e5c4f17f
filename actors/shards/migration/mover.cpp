#include "actors/shards/migration/mover.hpp"

#include "actors/log_quotes.hpp"
#include "actors/shards/map/controller.hpp"
#include "actors/shards/map/shard_view.hpp"
#include "messages/mutant_names.hpp"
#include "messages/terms.hpp"
#include "messages/text.hpp"

#include <algorithm>

namespace troupe::sharding {

namespace {

constexpr auto between_build_polls = std::chrono::milliseconds{5};
constexpr auto between_step_retries = std::chrono::milliseconds{50};
constexpr duration reservation_timeout = std::chrono::seconds{10};

} // namespace

mover::mover(shard_id shard, const shard_move& move, std::uint64_t attempt, const move_limits& limits)
    : shard_{shard}, move_{move}, attempt_{attempt}, limits_{limits}, stage_{move.from == no_group ? stage::activating
                                                                                                   : stage::exporting} {
  frozen_.epoch = 1;
}

bool mover::is_copying_to_target() const {
  return stage_ == stage::adding || stage_ == stage::awaiting_build || stage_ == stage::sealing;
}

// A shard that still serves loses nothing by waiting, and a new copy would take as long again.
instant mover::gives_up_at() {
  constexpr duration longest_wait = std::chrono::minutes{1};
  const auto since = silent_since_.value_or(now_);
  silent_since_ = since;
  return since + limits_.timeout + (frozen_at_ ? duration::zero() : std::min(since - began_, longest_wait));
}

void mover::enter(stage next, const move_step& step) {
  stage_ = next;
  is_waiting_ = true;
  due_ = is_copying_to_target() ? gives_up_at() : instant::max();
  const auto send = [&](group_id group, operation what, operation_kind kind, move_step asked) {
    asked.move = move_.number;
    asked.attempt = attempt_;
    asked.part = part_;
    out_.next = {group, what, kind, {}};
    put_step(out_.next->content, asked);
  };
  switch (next) {
  case stage::exporting: return send(move_.from, operation::command, operation_kind::begin_export, {});
  case stage::reading: return send(move_.from, operation::query, operation_kind::read_part, {});
  case stage::adding: return send(move_.to, operation::command, operation_kind::add_part, step);
  case stage::awaiting_build: return send(move_.to, operation::query, operation_kind::read_progress, {});
  case stage::freezing: return send(move_.from, operation::command, operation_kind::freeze, {});
  case stage::sealing: return send(move_.to, operation::command, operation_kind::seal, frozen_);
  case stage::releasing: return send(move_.from, operation::command, operation_kind::release, {});
  case stage::cancelling: return send(move_.from, operation::command, operation_kind::cancel, {});
  case stage::activating: return send(move_.to, operation::command, operation_kind::activate, frozen_);
  case stage::closing:
    out_.next = {no_group, operation::command, {}, close_command(shard_, move_.number, has_moved_)};
    return;
  case stage::done: is_waiting_ = false;
  }
}

void mover::enter_after(stage next, duration pause) {
  stage_ = next;
  is_waiting_ = false;
  due_ = now_ + pause;
}

void mover::handle(tick) {
  if (now_ < due_)
    return;
  if (is_waiting_)
    cancel("the target is silent");
  else
    enter(stage_);
}

void mover::handle(called_off order) {
  if (stage_ >= stage::releasing)
    return;
  pause_after_cancel_ = std::max(pause_after_cancel_, order.pause);
  cancel(order.why);
}

void mover::handle(released news) {
  frozen_.epoch = news.epoch;
  enter_after(stage::activating, news.pause);
}

// The source keeps its last part, and the target ignores a part that it has.
void mover::handle(refused) {
  if (is_copying_to_target() && (frozen_at_ || now_ + between_step_retries >= gives_up_at()))
    cancel("the target does not answer, or refuses commands");
  else
    enter_after(stage_ == stage::adding ? stage::reading : stage_, between_step_retries);
}

void mover::handle(answered reply) {
  if (stage_ == stage::closing)
    return enter(stage::done);
  const auto report = read_report(reply.answer);
  if (!report)
    return handle(refused{});
  if (report->move > move_.number) // The move is closed, and this node's map will show that soon.
    return enter(stage::done);
  if (is_copying_to_target() || stage_ == stage::activating)
    receive_from_target(*report);
  else
    receive_from_source(*report);
}

// The source's phase decides what comes next, whatever this mover has asked for.
void mover::receive_from_source(const move_report& report) {
  if (report.move != move_.number)
    return handle(refused{});
  if (report.phase == move_phase::released) {
    frozen_.epoch = report.epoch;
    enter(stage::activating);
  } else if (report.phase == move_phase::cancelled) {
    close(false);
  } else if (report.attempt != attempt_) {
    cancel("an earlier leader has begun it");
  } else if (stage_ == stage::reading) {
    receive_part(report);
  } else {
    if (stage_ == stage::freezing)
      frozen_ = {.epoch = report.epoch, .count = report.count, .hash = report.hash};
    else
      progress_.emplace(limits_.long_backlog_bytes, began_ = now_);
    enter(stage::reading);
  }
}

void mover::receive_part(const move_report& report) {
  if (report.kind == part_kind::missing)
    return cancel("the source's leader has no view of the shard, or has abandoned it for lack of memory");
  awaited_bytes_ = reserved_ && report.shard_bytes > *reserved_ + most_unreserved_bytes ? report.shard_bytes : 0;
  if (awaited_bytes_ != 0)
    return await_reservation();
  unreserved_since_.reset();
  backlog_bytes_ = report.backlog_bytes;
  is_drained_ = frozen_at_ && report.kind == part_kind::commands && backlog_bytes_ == 0;
  if (is_drained_ && report.bytes.empty() && last_part_ == part_kind::commands)
    return enter(stage::sealing);
  last_part_ = report.kind;
  last_part_bytes_ = report.bytes.size();
  enter(stage::adding, {.kind = report.kind, .bytes = report.bytes});
}

void mover::await_reservation() {
  const auto since = unreserved_since_.value_or(now_);
  unreserved_since_ = since;
  if (now_ - since < (frozen_at_ ? limits_.timeout : reservation_timeout))
    enter_after(stage::reading, between_step_retries);
  else
    cancel("a member of the target cannot reserve memory for the shard; " + terms().raise_memory);
}

void mover::receive_from_target(const move_report& report) {
  const bool is_this_move = report.move == move_.number;
  silent_since_.reset();
  if (stage_ == stage::activating) {
    if (!is_this_move || report.phase != move_phase::activated)
      return handle(refused{});
    if (TROUPE_MUTANT(activates_before_release) && frozen_at_ && !has_moved_) {
      has_moved_ = true;
      return enter(stage::releasing);
    }
    if (frozen_at_)
      out_.log = "event=shard_moved shard=" + text(shard_) + " from=" + text(move_.from) + " to=" + text(move_.to)
          + " bytes=" + text(progress_.value().moved_bytes())
          + " paused_us=" + std::to_string((now_ - *frozen_at_) / std::chrono::microseconds{1});
    close(true);
  } else if (stage_ == stage::sealing) {
    if (is_this_move && report.phase == move_phase::sealed)
      enter(TROUPE_MUTANT(activates_before_release) ? stage::activating : stage::releasing);
    else
      cancel("the target's copy differs from the shard; its state machine may not be deterministic");
  } else if (!is_this_move || report.parts != part_ + (stage_ == stage::adding ? 1 : 0)) {
    cancel("the target refuses a part");
  } else if (stage_ == stage::adding) {
    ++part_;
    go_on_copying();
  } else if (report.is_built) {
    enter(stage::reading);
  } else {
    enter_after(stage::awaiting_build, between_build_polls);
  }
}

// Only a built copy accepts the first part with commands. So writes pause only for the replay of the backlog.
void mover::go_on_copying() {
  auto& progress = progress_.value();
  progress.note_part(last_part_, last_part_bytes_, backlog_bytes_, budget_, now_);
  const bool has_caught_up = (last_part_ == part_kind::commands || TROUPE_MUTANT(freezes_before_copy))
      && backlog_bytes_ < limits_.short_backlog_bytes;
  if (is_drained_) {
    enter(stage::sealing);
  } else if (!frozen_at_ && (has_caught_up || progress.is_stuck(now_))) {
    frozen_at_ = now_;
    enter(stage::freezing);
  } else if (!frozen_at_ && backlog_bytes_ > limits_.most_backlog_bytes + progress.moved_bytes()) {
    cancel("the shard is written much faster than it can be copied");
  } else {
    enter(last_part_ == part_kind::view_end ? stage::awaiting_build : stage::reading);
  }
}

void mover::cancel(std::string_view why) {
  out_.log = "event=move_cancelled shard=" + text(shard_) + " from=" + text(move_.from) + " to=" + text(move_.to)
      + " why=" + in_log_quotes(why);
  out_.why_cancelled = why;
  enter(stage::cancelling);
}

void mover::close(bool has_moved) {
  has_moved_ = has_moved;
  if (has_moved)
    enter(stage::closing);
  else
    enter_after(stage::closing, pause_after_cancel_);
}

} // namespace troupe::sharding
