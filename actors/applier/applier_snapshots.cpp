// The work of `applier_core` that takes and loads snapshots.
#include "actors/applier/applier_core.hpp"
#include "actors/applier/timers.hpp"
#include "messages/feature_level.hpp"
#include "messages/mutant_names.hpp"

namespace troupe {

void applier_core::handle(load_snapshot request) {
  tags_.set_goal({});
  work_.emplace_back(request);
}

// The work at the front may be half done, so it keeps its place.
void applier_core::handle(take_state_view request) {
  if (!request.is_urgent || work_.empty())
    return static_cast<void>(work_.emplace_back(request));
  auto begun = std::move(work_.front());
  work_.pop_front();
  work_.push_front(request);
  work_.push_front(std::move(begun));
}

// A snapshot lets the log be compacted. So a state on disk must be durable before a snapshot omits it.
void applier_core::advance(take_state_view request) {
  state_view_taken taken{group_, {}, nullptr};
  // The peer asks again later if the state is ahead of the log, or between the pieces of a command.
  if (applied_ >= resumed() && (pieces_.empty() || TROUPE_MUTANT(snapshot_between_pieces))) {
    if (on_disk_)
      store_checkpoint(true);
    taken = {group_,
             TROUPE_MUTANT(snapshot_index_off_by_one) ? applied_.before() : applied_,
             views_.guard_snapshot(request.omits_state ? view_of({}) : machine_->save()),
             level_,
             sessions_,
             agenda_ != nullptr ? agenda_->encode() : "",
             request.omits_state,
             machine_->saved_layout(version_in(level_)),
             offsets_};
  }
  out_.to_peer.emplace_back(std::move(taken));
  work_.pop_front();
}

// The disk worker builds the state. All work after it waits, so nothing sees a state that was cleared for it.
void applier_core::advance(const load_snapshot& request) {
  speculative_.reset();
  if (on_disk_ && request.what.at.index <= resumed())
    return finish_front();
  if (on_disk_) // A load may replace the files, and their checkpoint.
    on_disk_->announce_move(request.what.at.index);
  if (!built_.state) {
    if (skip_to_newest_snapshot())
      return;
    if (views_.clear_for_snapshot(*machine_))
      return;
    waits_for_ = wait::snapshot;
    out_.build = {group_, request.what, machine_};
    return;
  }
  auto loaded = load_agenda(std::exchange(built_.agenda, {}), built_.offsets.id_floor, agenda_ != nullptr);
  if (!TROUPE_MUTANT(ignores_failed_restore))
    built_.state->take_place();
  if (agenda_ != nullptr)
    *agenda_ = std::move(loaded);
  if (watched_ && !TROUPE_MUTANT(watch_ignores_snapshot))
    watched_->skip_to(agenda_->last_effect());
  out_.old_state = std::exchange(built_.state, nullptr);
  level_ = built_.level;
  sessions_ = std::move(built_.sessions);
  offsets_ = built_.offsets;
  if (machine_->measure_state().bytes > 0) // The log after the snapshot may delete it all before the next visit.
    state_bytes_ = request.what.size_bytes;
  pieces_ = {};
  hashes_.forget();
  tags_.note_new_state();
  if (service_)
    return deliver(service_->take_snapshot(request.what.at));
  finish_front();
}

// The snapshot may have been deleted meanwhile. A later snapshot then replaces it.
void applier_core::handle(state_built built) {
  if (built.is_part)
    return receive_part(std::move(built.state));
  waits_for_ = wait::nothing;
  if (!covers(supported_, built.level))
    fail("the snapshot " + unsupported_level(built.level, supported_));
  else if (built.trouble.empty())
    built_ = std::move(built);
  else if (!skip_to_newest_snapshot())
    fail("state machine: " + built.trouble);
}

void applier_core::receive_part(std::shared_ptr<built_state> part) {
  part->take_place();
  out_.old_state = std::move(part);
  if (waits_for_ == wait::part)
    waits_for_ = wait::nothing;
}

// Visits move behind that snapshot, because the state may be cleared already.
bool applier_core::skip_to_newest_snapshot() {
  const auto is_snapshot = [](const work& each) { return std::holds_alternative<load_snapshot>(each); };
  const auto before = work_.rend() - std::find_if(work_.rbegin(), work_.rend(), is_snapshot) - 1;
  std::vector<visit_machines> visits;
  for (auto left = before; left > 0; --left)
    if (auto* visit = std::get_if<visit_machines>(&work_.front())) {
      visits.push_back(std::move(*visit));
      work_.pop_front();
    } else {
      abandon_front(refusal::not_ready);
    }
  for (; !visits.empty(); visits.pop_back())
    work_.insert(work_.begin() + 1, work{std::move(visits.back())});
  return before > 0;
}

} // namespace troupe
