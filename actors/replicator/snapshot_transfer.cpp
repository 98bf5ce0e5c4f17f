#include "actors/replicator/snapshot_transfer.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

constexpr std::size_t first_window_bytes = std::size_t{64} << 10;
constexpr std::size_t least_window_bytes = std::size_t{16} << 10;
constexpr std::size_t pieces_per_window = 8;
constexpr std::uint64_t most_single_pieces = 512;

/// Returns the log's window in whole pieces, and at least one piece.
std::size_t largest_window(const bounds& limits) {
  const auto pieces = std::min(limits.in_flight_requests, limits.in_flight_bytes / limits.snapshot_piece_bytes);
  return std::max<std::size_t>(pieces, 1) * limits.snapshot_piece_bytes;
}

} // namespace

snapshot_transfer::snapshot_transfer(const snapshot_mark& what, const bounds& limits, duration heartbeat)
    : what_{what}, heartbeat_{heartbeat}, most_pieces_{limits.in_flight_requests},
      least_piece_bytes_{std::min(least_window_bytes, limits.snapshot_piece_bytes)},
      most_piece_bytes_{limits.snapshot_piece_bytes}, most_window_bytes_{largest_window(limits)},
      window_bytes_{std::min(first_window_bytes, most_piece_bytes_)} {}

std::size_t snapshot_transfer::piece_bytes() const {
  const bool is_single = single_pieces_ > 0 || most_window_bytes_ == most_piece_bytes_;
  const auto pieces = is_single ? 1 : std::min(pieces_per_window, most_pieces_);
  return std::clamp(window_bytes_ / pieces, least_piece_bytes_, most_piece_bytes_);
}

snapshot_transfer::step snapshot_transfer::next() const {
  if (is_fetching_ || is_resting_)
    return step::wait;
  if (must_ask_ || question_)
    return must_ask_ ? step::ask : step::wait;
  if (pieces_.empty())
    return received_ < what_.size_bytes ? step::fetch : step::ask;
  const bool has_room = pieces_.size() < most_pieces_ && offset() - received_ + piece_bytes() <= window_bytes_;
  return has_room && offset() < what_.size_bytes ? step::fetch : step::wait;
}

void snapshot_transfer::sent(std::uint64_t number, std::size_t bytes, instant now) {
  active_at_ = now;
  if (bytes > 0) {
    pieces_.push_back({number, offset() + bytes, bytes, now, window_bytes_});
  } else {
    question_ = number;
    must_ask_ = false;
  }
}

void snapshot_transfer::note_round_trip(duration took) {
  last_round_trip_ = took;
  shortest_round_trip_ = std::min(shortest_round_trip_, took);
}

// A follower replies to the newest question once it has stored all that it accepted. It replies to the request before
// that question at once. So while a question is open, no other reply proves a loss.
void snapshot_transfer::answered(std::uint64_t number, std::uint64_t received_bytes, instant now) {
  if (received_bytes > what_.size_bytes)
    return;
  const bool is_first = !std::exchange(has_reply_, true);
  if (received_bytes > received_)
    advance(received_bytes, now);
  if (is_first || question_ == number) {
    is_resting_ = is_resting_ || received_bytes < received_ || received_bytes == what_.size_bytes;
    return resume_at(received_bytes);
  }
  if (question_ || must_ask_ || !is_in_flight(number))
    return;
  if (pieces_.size() == 1) {
    is_resting_ = true; // The follower's disk may be busy or full, so the piece waits for the next heartbeat.
    return resume_at(received_bytes);
  }
  must_ask_ = true;
  single_pieces_ = single_pieces_per_refusal_;
  single_pieces_per_refusal_ = std::min(4 * single_pieces_, most_single_pieces);
}

void snapshot_transfer::lost(std::uint64_t number, bool must_wait) {
  if (question_ ? *question_ != number : !is_in_flight(number))
    return;
  must_ask_ = true;
  is_resting_ = is_resting_ || must_wait;
}

void snapshot_transfer::beat(instant now) {
  is_resting_ = false;
  if ((question_ || !pieces_.empty()) && now - active_at_ >= heartbeat_ + last_round_trip_)
    must_ask_ = true;
}

bool snapshot_transfer::is_in_flight(std::uint64_t number) const {
  return std::ranges::any_of(pieces_, [number](const piece& each) { return each.number == number; });
}

void snapshot_transfer::advance(std::uint64_t received_bytes, instant now) {
  received_ = received_bytes;
  active_at_ = now;
  is_resting_ = is_gone_;
  for (; !pieces_.empty() && pieces_.front().end <= received_; pieces_.erase(pieces_.begin())) {
    adapt(pieces_.front(), now - pieces_.front().sent_at);
    single_pieces_ -= single_pieces_ > 0 ? 1 : 0;
  }
  if (pieces_.empty() && received_ < what_.size_bytes)
    resume_at(received_);
}

/// Gives up the pieces in flight.
void snapshot_transfer::resume_at(std::uint64_t received_bytes) {
  if (!pieces_.empty())
    resize(window_bytes_ / 2);
  pieces_.clear();
  question_.reset();
  must_ask_ = false;
  received_ = received_bytes;
}

/// Over all pieces of one round trip, the window at most doubles or halves.
void snapshot_transfer::adapt(const piece& stored, duration took) {
  // The extra quarter allows for jitter, and for TCP's pacing, which both grow with the distance.
  const auto queued = took - std::min(took, shortest_round_trip_) * 5 / 4;
  // Replies report the queue a round trip late, so the window would oscillate. After the first doublings, it only moves
  // towards the size at which this piece would have queued for half a heartbeat.
  const auto percent = 100 * (took - queued + heartbeat_ / 2) / std::max(took, heartbeat_ / 4 + duration{1});
  const auto fitting = stored.window_bytes * static_cast<std::size_t>(percent) / 100;
  if (queued < heartbeat_ / 4) {
    const auto grown = window_bytes_ + stored.bytes;
    resize(has_shrunk_ ? std::clamp(fitting, window_bytes_, grown) : grown);
  } else if (queued > heartbeat_ && window_bytes_ > least_piece_bytes_) {
    has_shrunk_ = true;
    resize(std::clamp(fitting, window_bytes_ - std::min(stored.bytes, window_bytes_) / 2, window_bytes_));
  } else if (queued > heartbeat_ && pieces_.size() == 1) {
    shortest_round_trip_ = took; // The route may have become longer. If not, the next heartbeats correct this.
  }
}

void snapshot_transfer::resize(std::size_t window_bytes) {
  const auto most = single_pieces_ > 0 ? most_piece_bytes_ : most_window_bytes_;
  window_bytes_ = std::clamp(window_bytes, least_piece_bytes_, most);
}

} // namespace troupe
