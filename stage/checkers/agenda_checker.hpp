/// \file
/// Judges effects and timers, for any state machine that has an agenda.
///
/// Checked:
/// - all nodes have equal agendas after each command and each timer, also after snapshots;
/// - no command runs while a timer is due, and no read is answered while one was due when it was asked;
/// - the receiver gets what was emitted, and an effect only after it has acknowledged the one before;
/// - no effect leaves an agenda before the receiver has acknowledged it;
/// - a watcher gets what was emitted, in order, and a notice for each gap.
#pragma once

#include "stage/engine/verdict.hpp"
#include "troupe/agenda.hpp"
#include "troupe/state_machine.hpp"

#include <map>
#include <vector>

namespace troupe {

class agenda_checker {
public:
  explicit agenda_checker(verdict& judge) : judge_{judge} {}

  /// A node has applied `what`, after `earlier` timers with the same index. Returns whether it is the first to do so.
  bool applies(peer_id node, const command& what, unsigned earlier, const agenda& after, instant now);
  /// A node answers a query that was asked at `asked_at`. No term after `latest_term` has had a leader.
  void answers(peer_id node, const agenda& its_agenda, instant asked_at, term_number latest_term);
  /// The receiver gets an effect.
  void delivers(const effect& one);
  void acknowledges(const effect& one) { acknowledged_ = std::max(acknowledged_, one.id); }

  /// A node's watcher begins, gets an effect, or gets a notice.
  void begins_watch(peer_id node) { watched_.erase(node); }
  void watches(peer_id node, const effect& one);
  void misses(peer_id node, std::uint64_t up_to);
  /// Returns the last id that a node's watcher has got.
  [[nodiscard]] std::uint64_t watched(peer_id node) const { return watched_.contains(node) ? watched_.at(node) : 0; }

  [[nodiscard]] std::uint64_t emitted() const { return emitted_.size(); }
  [[nodiscard]] std::uint64_t acknowledged() const { return acknowledged_; }
  /// Returns when the next timer is due, in log time, as of the last command or timer of the history.
  [[nodiscard]] std::optional<std::int64_t> next_due() const { return next_due_; }
  /// Returns the log time of that command or timer.
  [[nodiscard]] std::int64_t last_time() const { return last_.time; }

private:
  verdict& judge_;
  std::map<std::pair<log_index, unsigned>, std::size_t> hashes_;
  std::vector<std::string> emitted_;
  std::uint64_t acknowledged_ = 0;
  std::map<peer_id, std::uint64_t> watched_;
  std::optional<std::int64_t> next_due_;
  struct {
    term_number term;
    std::int64_t time;
    instant applied_at;
  } last_{};
};

} // namespace troupe
