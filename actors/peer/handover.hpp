/// \file
/// Leadership transfer (thesis 3.10). Every handover goes through this class, whatever its reason.
#pragma once

#include "actors/peer/follower_progress.hpp"
#include "actors/peer/leader_log.hpp"
#include "actors/peer/policies/commit_pace.hpp"

#include <optional>
#include <string>

namespace troupe::role {

/// The leader stops accepting commands, and finishes the accepted ones. It then sends `timeout_now` to a follower that
/// has its whole log. If that one does not take over, the leader asks the next. If none does, the leader resumes.
class handover {
public:
  handover(raft_state& peer, const follower_map& followers, const leader_log& log, const commit_pace& pace,
           read_lease& lease)
      : peer_{peer}, followers_{followers}, log_{log}, pace_{pace}, lease_{lease} {}

  /// Returns `done` if the handover is under way now. `later` means that the successor's next replies may allow it.
  [[nodiscard]] change_step begin(const hand_over& request);
  /// Asks a successor, or gives up, if that is due. Call it after `begin`, after each reply, and at each tick.
  void advance(bool has_open_reads);
  /// Asks the best successor at once, for a leader that steps down in this step. Returns `nobody` if none is ready.
  [[nodiscard]] peer_id resign(handover_reason reason);

  /// Returns why the leader hands over, if it does. It accepts no command and no read meanwhile.
  [[nodiscard]] std::optional<handover_reason> reason() const {
    return open_ ? std::optional{open_->request.reason} : std::nullopt;
  }
  /// Returns whether that follower is a connected voter with a sound disk.
  [[nodiscard]] bool could_lead(peer_id id) const;

private:
  struct open_handover {
    hand_over request;
    instant began_at;
    log_index commit;                           ///< At that time.
    std::optional<instant> first_asked_at = {}; ///< When the first `timeout_now` was sent.
    instant asked_at{};                         ///< When the last one was.
  };

  [[nodiscard]] peer_id successor(const hand_over& request) const;
  [[nodiscard]] bool has_log(const follower_progress& one) const;
  [[nodiscard]] bool is_fit(peer_id id, handover_reason reason) const;
  [[nodiscard]] bool is_ready(peer_id id, handover_reason reason) const;
  [[nodiscard]] change_step check(const hand_over& request) const;
  [[nodiscard]] instant deadline() const;
  void ask(peer_id id);

  raft_state& peer_;
  const follower_map& followers_;
  const leader_log& log_;
  const commit_pace& pace_;
  read_lease& lease_;
  std::optional<open_handover> open_;
};

} // namespace troupe::role
