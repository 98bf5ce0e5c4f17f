// What a follower is sent in place of entries that are gone: a snapshot, piece by piece. See progress.hpp.
#include "actors/replicator/progress.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

void progress::handle(const snapshot_reply& reply) {
  const auto sent = take_sent(reply.number);
  match_ = std::max(match_, std::min(reply.match, last_)); // As with entries: what it proves holds, however late.
  if (!sent && !reply.is_installed) {
    ++stale_replies_;
    return;
  }
  if (transfer() && reply.at == transfer()->what().at) {
    if (reply.is_installed) {
      anchor_ = transfer()->what().at;
      mode_ = probing{};
      next_ = anchor_.index.next();
      previous_ = anchor_;
      fetching_ = false;
    } else {
      transfer()->answered(reply.number, reply.received_bytes, now_);
    }
  }
  if (!transfer() && match_ >= next_)
    move_to(match_.next()); // Late proof of more than the snapshot.
  hear(sent, reply.read_round);
  out_.heard->applied = log_index{}; // No index would mean that the follower never reports one, and counts as able.
}

void progress::handle(const piece_fetched& fetched) {
  if (transfer() && fetched.index == transfer()->what().at.index) {
    transfer()->fetched();
    if (fetched.bytes.empty()) {
      transfer()->gone(); // What stands in for the entries now? Asked in a while: there may be no other yet.
    } else if (fetched.offset == transfer()->offset() && transfer()->next() == snapshot_transfer::step::fetch
               && may_speak()) {
      send_piece(fetched.offset, fetched.bytes);
    }
  }
}

void progress::give_up_transfer() {
  mode_ = probing{};
  fetching_ = false;
}

void progress::advance_transfer() {
  if (!may_speak())
    return;
  switch (transfer()->next()) {
  case snapshot_transfer::step::ask: send_piece(transfer()->offset(), {}); break;
  case snapshot_transfer::step::fetch:
    if (!claim(transfer()->piece_bytes()))
      break;
    transfer()->fetching();
    out_.fetch_piece = fetch_piece{about_.to,
                                   about_.term,
                                   incarnation_,
                                   transfer()->what().at.index,
                                   transfer()->offset(),
                                   transfer()->piece_bytes()};
    break;
  case snapshot_transfer::step::wait: break;
  }
}

void progress::send_piece(std::uint64_t offset, shared_bytes bytes) {
  sent_request sent;
  sent.number = ++number_;
  sent.sent_at = now_;
  sent.paused = paused_;
  remember(sent);
  transfer()->sent(sent.number, bytes.size(), now_);
  install_snapshot piece;
  piece.about = about_;
  piece.incarnation = incarnation_;
  piece.number = sent.number;
  piece.read_round = read_round_;
  piece.at = transfer()->what().at;
  piece.time = transfer()->what().time;
  piece.size_bytes = transfer()->what().size_bytes;
  piece.offset = offset;
  piece.bytes = std::move(bytes);
  out_.send_pieces.push_back(std::move(piece));
}

} // namespace troupe
