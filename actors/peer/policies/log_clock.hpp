/// \file
/// Log time: what a leader stamps its entries with. See docs/decisions/0020-log-time.md.
#pragma once

#include "actors/peer/policies/member_clocks.hpp"

namespace troupe {

/// Log time runs by the monotonic clock. A leader corrects it by the wall clocks of a majority, and a follower copies
/// its leader's. All times are microseconds. The state machine's time is log time minus a replicated offset.
///
/// Without wall clocks, log time is *elapsed time*: it begins at 0, and stands still while nobody leads.
class log_clock {
public:
  /// What a leader knows besides the clocks.
  struct context {
    const configuration& members;
    std::int64_t last_time;             ///< Of the last entry.
    bool knows_offset;                  ///< All entries of earlier terms are applied.
    bool may_wait;                      ///< The leader has just begun, so more clocks may be on their way.
    bool may_have_clock_offset = false; ///< The peer has promised the level, so the log may hold a clock offset.
    bool may_add_clock_offset = false;  ///< That level is in force, and the leader can append an entry.
  };

  struct output {
    bool is_set = true;                            ///< Commands may be stamped.
    std::optional<std::int64_t> offset = {};       ///< The state machine's time is ahead. This offset sets it right.
    std::optional<std::int64_t> clock_offset = {}; ///< To be appended. Elapsed time follows the wall clock from there.
  };

  log_clock(peer_id self, duration max_age, bool has_wall) : clocks{self, max_age}, self_{self}, has_wall_{has_wall} {}

  /// The log that this peer has recovered may raise the offset. It cannot set log time before that log is applied.
  void expect_offset() { may_have_offset_ = true; }
  /// A log that has elapsed time keeps it until it has a clock offset. Otherwise its time jumps to the wall clock's.
  void keep_elapsed_time() { keeps_elapsed_ = true; }
  /// Records the log's clock offset. See `log_offsets::clock`.
  void note_clock_offset(std::int64_t offset);
  /// Records the time offset of a state machine that can raise it.
  void note_offset(std::int64_t offset) { offset_ = offset; }
  /// A leader has sent its log time, and the error of this peer's clock. `time` is 0 if it has none.
  void follow(term_number term, std::int64_t time, std::int64_t own_error, instant now);
  void begin_term(std::int64_t last_time, instant now, bool is_log_empty = false);
  /// Sets or corrects a leader's log time.
  [[nodiscard]] output step(const context& leader, instant now);

  /// Returns log time minus the monotonic clock. Nothing: it is not set, or it is elapsed time.
  [[nodiscard]] std::optional<std::int64_t> base() const { return has_wall_ && !is_elapsed_ ? base_ : std::nullopt; }
  /// Returns whether the time of a log follows the wall clock, given the time of its last entry.
  [[nodiscard]] bool follows_wall(std::int64_t last_time) const;
  /// Returns the time for the entry after one of `last_time`.
  [[nodiscard]] std::int64_t stamp(std::int64_t last_time, instant now) const;
  /// Returns the time that the state machine would have at an entry made now.
  [[nodiscard]] std::optional<std::int64_t> machine_time(instant now) const;
  /// Returns how far that time is ahead of a majority's clocks at the leader; 0 within the tolerance.
  [[nodiscard]] std::int64_t ahead() const { return ahead_; }
  /// Returns how far a member's clock is ahead of the group's time; 0 within the tolerance, or if that is unknown.
  [[nodiscard]] std::int64_t error_of(peer_id id, instant now) const;
  [[nodiscard]] bool has_wall() const { return has_wall_; }
  [[nodiscard]] bool can_set_back() const { return offset_.has_value(); }
  [[nodiscard]] std::int64_t offset() const { return offset_.value_or(0); }

  member_clocks clocks;

private:
  [[nodiscard]] bool set(const context& leader, instant now);
  [[nodiscard]] std::optional<std::int64_t> find_clock_offset(const context& leader);
  [[nodiscard]] std::int64_t agreed_time() const;
  void correct(instant now);
  [[nodiscard]] std::int64_t take_slowdown(instant now);

  peer_id self_;
  bool has_wall_;
  bool keeps_elapsed_ = false;
  bool has_clock_offset_ = false;
  bool is_elapsed_ = false;            ///< This peer leads, and `base_` is that of elapsed time.
  bool has_sent_clock_offset_ = false; ///< In this term.
  std::int64_t least_time_ = 0;        ///< Of this leader's entries.
  bool may_have_offset_ = false;
  std::optional<std::int64_t> offset_;
  std::optional<std::int64_t> base_;
  std::optional<clock_range> agreed_;     ///< At the leader's last step.
  std::optional<std::int64_t> own_error_; ///< As a leader has sent it. Nothing while this peer leads.
  std::int64_t ahead_ = 0;
  instant corrected_at_{};
  term_number followed_; ///< The term of the leader that `base_` is from.
};

} // namespace troupe
