#include "actors/peer/snapshot_receiver.hpp"

#include "messages/disk_space.hpp"
#include "messages/mutant_names.hpp"
#include "messages/snapshot_content.hpp"

namespace troupe {

void snapshot_receiver::handle(const install_snapshot& piece) {
  if (piece.at.index <= peer_.commit
      && !TROUPE_MUTANT(installs_stale_snapshot)) // It has nothing new, and both logs agree up to there.
    return answer(piece, piece.size_bytes, std::min(piece.at.index, peer_.disk.durable_last()));
  if (lacks_room() && peer_.now < shortage_.retries_at)
    return; // Without a reply, the leader sends no more pieces. It only asks, once per heartbeat.
  const snapshot_mark mark{piece.at, piece.time, piece.size_bytes};
  if (!transfer_ || transfer_->from != piece.about.from || transfer_->what != mark) {
    if (piece.offset != 0 || piece.bytes.empty())
      return answer(piece, 0);
    give_up();
    transfer_ = transfer{piece.about.from, mark};
  }
  auto& open = *transfer_;
  // The sender asks what became of a piece that is not stored yet. This question waits in that piece's place.
  if (!open.unanswered.empty() && piece.bytes.empty()) {
    answer(std::exchange(open.unanswered.back(), piece), open.stored_bytes);
    open.unanswered.back().offset = open.handed_bytes;
    return;
  }
  if (!accepts(open, piece))
    return answer(piece, open.stored_bytes);
  open.handed_bytes += piece.bytes.size();
  open.unanswered.emplace_back(piece).bytes = {};
  open.unanswered.back().offset = open.handed_bytes;
  if (missing_head_bytes(open.head) > 0)
    open.head += piece.bytes.view();
  peer_.out.pieces.push_back({peer_.group, mark, piece.offset, piece.bytes});
}

bool snapshot_receiver::accepts(const transfer& open, const install_snapshot& piece) const {
  const auto& limits = peer_.options.limits;
  const bool has_room = open.unanswered.size() < limits.in_flight_requests
      && open.handed_bytes - open.stored_bytes + piece.bytes.size() <= limits.in_flight_bytes;
  return !piece.bytes.empty() && piece.offset == open.handed_bytes && (has_room || open.unanswered.empty());
}

void snapshot_receiver::handle(const piece_stored& report) {
  if (!transfer_ || transfer_->what != report.what || (report.is_end && !transfer_->is_finishing))
    return;
  if (report.is_end)
    return install(*std::exchange(transfer_, std::nullopt));
  auto& waiting = transfer_->unanswered;
  if (waiting.empty() || waiting.front().offset != report.received_bytes)
    return; // The report is of an earlier transfer of the same snapshot.
  transfer_->stored_bytes = report.received_bytes;
  if (report.received_bytes < report.what.size_bytes) {
    answer(waiting.front(), report.received_bytes);
    waiting.erase(waiting.begin());
  }
}

void snapshot_receiver::handle(const reception_failed& report) {
  if (!transfer_ || transfer_->what != report.what)
    return;
  peer_.warn("event=snapshot_not_received index=", report.what.at.index, " why=\"", report.why, "\"");
  if (report.fault != disk_fault::none) {
    const auto pause = next_pause_for_space(lacks_room() ? shortage_.pause : duration{});
    shortage_ = {report.what.at.index, pause, peer_.now + pause, report.fault};
  }
  give_up();
}

// The term becomes durable before the snapshot: a restart must find nothing of a later term than it remembers.
void snapshot_receiver::finish_step() {
  if (!transfer_)
    return;
  const auto& mark = transfer_->what;
  if (peer_.leader == peer_.self || (peer_.out.commit_advanced && mark.at.index <= peer_.commit)) {
    peer_.out.pieces.push_back({peer_.group, mark, 0, {}, false, true});
    give_up();
  } else if (transfer_->stored_bytes == mark.size_bytes && peer_.disk.is_durable(peer_.vote)
             && !std::exchange(transfer_->is_finishing, true)) {
    peer_.out.pieces.push_back({peer_.group, mark, mark.size_bytes, {}, true});
  }
}

void snapshot_receiver::give_up() {
  if (const auto over = std::exchange(transfer_, std::nullopt))
    for (const auto& each : over->unanswered)
      answer(each, 0);
}

// The entries after the snapshot stay if they continue it. Otherwise the whole log goes (Figure 13).
void snapshot_receiver::install(const transfer& done) {
  const auto& [at, time, size_bytes] = done.what;
  peer_.note_snapshot(done.what);
  if (at.index > peer_.commit || TROUPE_MUTANT(installs_stale_snapshot)) {
    if ((peer_.log.has(at) && !TROUPE_MUTANT(install_drops_suffix)) || TROUPE_MUTANT(install_keeps_conflict)) {
      peer_.disk.start_at({at, time, at.index});
      peer_.log.forget_up_to(at);
    } else {
      peer_.disk.start_at({at, time, at.index}, peer_.log.base().index.next());
      peer_.log.begin_behind(at, time);
      peer_.history.truncate_from(at.index.next());
    }
    peer_.history.install(at.index, membership_in(done.head));
    peer_.set_commit(at.index);
    peer_.out.install = done.what;
    peer_.info("event=snapshot_installed index=", at.index, " bytes=", size_bytes);
  }
  for (const auto& each : done.unanswered)
    answer(each, size_bytes, at.index, rests_on::all_writes());
}

void snapshot_receiver::answer(const install_snapshot& piece, std::uint64_t received_bytes,
                               std::optional<log_index> match, rests_on what) {
  auto reply = peer_.reply_to<snapshot_reply>(piece);
  reply.at = piece.at;
  reply.received_bytes = received_bytes;
  reply.is_installed = match.has_value();
  reply.match = match.value_or(log_index{});
  peer_.disk.send(reply, what);
}

} // namespace troupe
