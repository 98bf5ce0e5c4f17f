/// \file
/// Decides when a node promises a feature level, and when a leader appends it (docs/decisions/0019-feature-level.md).
#pragma once

#include "messages/feature_level.hpp"
#include "messages/membership.hpp"

#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace troupe {

namespace level_event {

/// Time has passed, or Raft's state has changed.
struct tick {};
/// The applier has reached this level.
struct applied {
  versioned_level level = 1;
};
/// The leader has taken the entry that `level_agreement::output::append` asked for.
struct appended {
  versioned_level level = 1;
};
/// A `want_level`. It gets exactly one reply, at `deadline` at the latest.
struct request {
  std::uint64_t asker = 0;
  versioned_level level = 1;
  instant deadline;
  bool only_waits = false;
};

} // namespace level_event

/// The reply to a `level_event::request`.
struct level_reply {
  std::uint64_t asker = 0;
  level_outcome outcome;
};

/// One peer's part in raising the level. Every member runs it, and only the leader appends.
class level_agreement {
public:
  /// Raft's state at the time of a step.
  struct context {
    const membership& members; ///< The newest configuration.
    enum class phase { waiting, running, stopped } raft = phase::running;
    peer_id leader = {};
    /// The term in which this peer leads and has applied all earlier entries, or 0.
    term_number leading_term = {};
    bool is_up_to_date = false; ///< This peer has applied all entries before its leader's term.
  };

  struct output {
    std::optional<versioned_level> promise; ///< To be made durable. `level_promised` follows.
    std::optional<versioned_level> append;  ///< To be proposed. `level_event::appended` follows if the leader takes it.
    std::optional<level_state> changed;
    std::vector<level_reply> replies;
  };

  level_agreement(peer_id self, const level_options& options);

  /// `event` is a `level_report`, a `level_promised`, a `version_hold` or a `level_event`.
  template <class Event>
  [[nodiscard]] output step(const Event& event, const context& peer, instant now) {
    const auto before = state_;
    handle(event, peer);
    return decide(before, peer, now);
  }

  [[nodiscard]] const level_state& state() const { return state_; }
  /// Returns whether a disk that has promised `promised` may join the cluster.
  [[nodiscard]] bool admits(versioned_level promised) const;
  /// Returns whether ticks have no effect.
  [[nodiscard]] bool is_settled() const;
  /// Returns when a tick is due for the next request.
  [[nodiscard]] instant deadline() const;

private:
  void handle(level_event::tick, const context&) {}
  void handle(const level_report& report, const context&);
  void handle(level_promised durable, const context&);
  void handle(version_hold hold, const context&) { hold_ = hold; }
  void handle(level_event::applied event, const context&);
  void handle(level_event::appended event, const context& peer) { appended_ = {peer.leading_term, event.level}; }
  void handle(const level_event::request& request, const context&) { requests_.push_back(request); }

  [[nodiscard]] output decide(const level_state& before, const context& peer, instant now);
  [[nodiscard]] std::optional<level_report> report_of(peer_id id, const member_record& member) const;
  [[nodiscard]] versioned_level lowest(const membership& members, versioned_level (*of)(const level_report&)) const;
  [[nodiscard]] versioned_level next_promise(const membership& members) const;
  [[nodiscard]] std::optional<level_outcome> outcome_of(const level_event::request& request, const context& peer,
                                                        instant now) const;
  [[nodiscard]] bool is_held(versioned_level level) const;
  [[nodiscard]] level_outcome why_late(versioned_level level, const context& peer) const;

  peer_id self_;
  level_state state_;
  versioned_level wanted_;
  versioned_level founding_; ///< Wanted as a founder.
  feature_level unasked_;
  versioned_level promised_at_start_;
  versioned_level promising_;   ///< The highest promise that is durable or on its way to the disk.
  versioned_level to_copy_ = 1; ///< The highest supported level that is applied, or that another node has promised.
  version_hold hold_;
  std::pair<term_number, versioned_level> appended_;
  std::map<peer_id, level_report> reports_;
  std::vector<level_event::request> requests_;
};

} // namespace troupe
