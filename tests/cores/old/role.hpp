/// \file
/// What a peer is at a time. A role is a value: what only a leader knows exists only while it leads.
#pragma once

#include "actors/peer/ballot.hpp"
#include "actors/peer/read_index.hpp"
#include "messages/replication.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <variant>

namespace troupe::old {

struct follower_role {
  /// When the leader of the present term was last heard; nothing if never.
  std::optional<instant> heard_leader_at;
};

/// Why a peer runs for leader.
enum class election_cause : std::uint8_t {
  silence, ///< It has heard no leader for an election timeout.
  death,   ///< Its leader's process has ended (leader_watch.hpp).
  handover ///< The leader itself asked for it (thesis 3.10).
};

/// Runs for leader: first asks whether it would be elected, then for votes.
struct candidate_role {
  bool pre_vote = true;
  election_cause cause = election_cause::silence;
  std::uint64_t round = 0;
  ballot votes;
  /// Requests are re-sent then to those who have not answered (N15); for a dead leader's place to those, too, who would
  /// not vote yet: they may have heard it a moment ago.
  instant resend_at;
};

/// What a leader knows of another member.
struct member_progress {
  std::uint32_t incarnation = 0;
  /// Durably equal to the leader's log up to here (Figure 2, matchIndex).
  log_index match{};
  /// The newest read round it has echoed.
  std::uint64_t read_round = 0;
  /// When the newest request was sent that it has answered.
  instant sent_at;
  /// The last loss that it declared, and how far it must be repaired.
  troupe::repair repair{};
  /// Not since it declared that loss, until it says that it is repaired. Without it, it cannot take over.
  bool has_say = true;
  /// Its disk takes no commands.
  bool is_disk_full = false;
  spare_for spare = {};
  /// It has not answered this leader yet, or its link has closed since.
  bool has_hung_up = false;
  /// It has reads that wait for its own log, so it is not spare until then.
  instant reads_until = {};
};

/// A leader's way out of its office (thesis 3.10): it takes nothing new, finishes what it took, and asks a follower that
/// has everything to run at once. If that one does not, it goes on.
struct handover {
  peer_id wanted; ///< `nobody`: whoever can.
  instant until;  ///< Given up then. Whoever lacks much is not waited for: nobody is served meanwhile.
  /// Who was asked last, and when.
  peer_id heir = nobody;
  instant asked_at{};
};

struct leader_role {
  std::map<peer_id, member_progress> members;
  /// The last index before this term: an entry behind it is of the leader's own term.
  log_index before_term;
  read_index reads;
  /// The newest read round that a quorum has echoed.
  std::uint64_t acknowledged_round = 0;
  /// Of the last entry stamped, and when that was.
  std::int64_t log_time = 0;
  instant stamped_at;
  /// When lease, quorum and deadlines are looked at next.
  instant look_at;
  /// The commit index, taken anew each election timeout. A follower that has this much has caught up.
  log_index recent_commit;
  instant recent_commit_at;
  std::optional<handover> leaving = {};
};

using peer_role = std::variant<follower_role, candidate_role, leader_role>;

} // namespace troupe::old
