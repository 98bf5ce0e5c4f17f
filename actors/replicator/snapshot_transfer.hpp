/// \file
/// A snapshot on its way to a follower: pieces within a window that suits the link and the follower's disk. Pure.
///
/// The window grows while replies take little more than the link's round trip, and shrinks when pieces queue for a
/// heartbeat. Silence never counts as loss. It leads to a question, an empty piece, whose reply names the offset to
/// resume at. So a transfer also resumes after the link or the replicator was lost.
#pragma once

#include "troupe/peer_options.hpp"
#include "troupe/storage.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace troupe {

class snapshot_transfer {
public:
  snapshot_transfer(const snapshot_mark& what, const bounds& limits, duration heartbeat);

  [[nodiscard]] const snapshot_mark& what() const { return what_; }
  /// Returns where the next piece begins.
  [[nodiscard]] std::uint64_t offset() const { return pieces_.empty() ? received_ : pieces_.back().end; }
  [[nodiscard]] std::size_t piece_bytes() const;
  /// Returns the bytes that are being read, or on their way.
  [[nodiscard]] std::size_t held_bytes() const { return offset() - received_ + (is_fetching_ ? piece_bytes() : 0); }

  /// What is to be sent next: a question, first, for what the follower has of it already; then piece after piece.
  enum class step { ask, fetch, wait };
  [[nodiscard]] step next() const;

  /// It cannot be read any more.
  void gone() { is_gone_ = is_resting_ = true; }
  [[nodiscard]] bool is_gone() const { return is_gone_; }

  void fetching() { is_fetching_ = true; }
  void fetched() { is_fetching_ = false; }

  /// Request `number` is on its way, with `bytes` from `offset()` on.
  void sent(std::uint64_t number, std::size_t bytes, instant now);
  /// Notes how long any reply of this follower has taken, such as a heartbeat's.
  void note_round_trip(duration took);
  /// The follower has stored that much. Progress counts, however late its reply is.
  void answered(std::uint64_t number, std::uint64_t received_bytes, instant now);
  /// Request `number` will not be answered: what the follower has is asked for, now or with the next heartbeat.
  void lost(std::uint64_t number, bool must_wait);
  /// Time for another try. A question follows if a reply is a heartbeat later than the round trip explains.
  void beat(instant now);

private:
  struct piece {
    std::uint64_t number = 0;
    std::uint64_t end = 0;
    std::size_t bytes = 0;
    instant sent_at{};
    std::size_t window_bytes = 0; ///< At that time.
  };

  [[nodiscard]] bool is_in_flight(std::uint64_t number) const;
  void advance(std::uint64_t received_bytes, instant now);
  void resume_at(std::uint64_t received_bytes);
  void adapt(const piece& stored, duration took);
  void resize(std::size_t window_bytes);

  snapshot_mark what_;
  duration heartbeat_;
  std::size_t most_pieces_;
  std::size_t least_piece_bytes_;
  std::size_t most_piece_bytes_;
  std::size_t most_window_bytes_;
  std::size_t window_bytes_;

  std::uint64_t received_ = 0;
  std::vector<piece> pieces_;             ///< In flight, consecutive from `received_` on.
  std::optional<std::uint64_t> question_; ///< The newest one, while it is open. No piece follows it meanwhile.
  instant active_at_{};                   ///< When the last request left, or the follower last made progress.
  duration shortest_round_trip_ = duration::max();
  duration last_round_trip_{};
  /// So many more pieces go one at a time, after a refusal. Releases up to 0.5 refuse a piece while they store another.
  std::uint64_t single_pieces_ = 0;
  std::uint64_t single_pieces_per_refusal_ = 8;
  bool has_shrunk_ = false;
  bool has_reply_ = false;
  bool must_ask_ = true;
  bool is_fetching_ = false;
  bool is_resting_ = false;
  bool is_gone_ = false;
};

} // namespace troupe
