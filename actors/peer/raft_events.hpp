/// \file
/// What goes into `raft::step` beside messages, and what comes out.
#pragma once

#include "actors/members/change.hpp"
#include "actors/peer/read_index.hpp"
#include "actors/support/reused_vectors.hpp"
#include "messages/persistence.hpp"
#include "messages/replication.hpp"
#include "messages/snapshots.hpp"
#include "troupe/message_codec.hpp"

namespace troupe {

namespace raft_event {

struct begin {};
/// From here on the peer sends nothing, and refuses commands and reads.
struct stop {};
/// Time has passed.
struct tick {};
/// The process has not run for so long since the last event. That time counts for no silence.
struct paused {
  duration span;
};
/// Commands enter the leader's log at once. They reach disk and followers with the next `flush`.
struct propose {
  entry_block block;
  bool has_requests = false; ///< The leader holds it back, with all later blocks, until `evaluated` replaces it.
};
/// Proposes one command, and counts it like a block of its own. Consecutive commands share a block, which enters the
/// log before any other event is handled.
struct gather {
  std::string_view command;
};
/// Replaces the first entries of the first held block, and appends them with this log time.
struct evaluated {
  entry_block block;
  std::int64_t leader_time = 0;
  bool is_inserted = false; ///< It is one entry that replaces none. So all held entries move up by one index.
};

/// A linearizable read. `for_follower` answers it from its own state, and so needs entries without delay.
struct read {
  std::uint64_t ticket = 0;
  peer_id for_follower = nobody;
  term_number follower_term = {}; ///< See `forwarded::index_request`.
};
/// Writes and sends the entries that have gathered, and opens one round for the reads.
struct flush {
  instant lease_time{}; ///< By `peer_options::lease_clock`, read after these reads have arrived. Only with leases.
};
/// A leader has named this entry as committed, in answer to a read that was sent at `asked_at`.
struct committed {
  log_position entry;
  instant asked_at{};
};
/// The group is given up, and can never have a leader again. All entries of this log count as committed.
struct commit_whole_log {};
/// The election timer is to fire now: in a new group of a host, and in the simulator.
struct time_out {};
/// The peer may begin one pre-vote. It answers a `campaign_report`.
struct campaign_turn {};
/// Drops the log up to an index that the newest snapshot stands for, and older snapshots.
struct compact {
  log_index up_to;
  log_index oldest_snapshot;
};
/// The follower needs a new replicator. Replies to the old one count no more.
struct restart_replicator {
  peer_id follower;
};

} // namespace raft_event

enum class handover_reason : std::uint8_t {
  requested, ///< By an operator or a program.
  // The leader could stay. These handovers share one backoff.
  placement,        ///< A sharded cluster prefers another leader.
  apply_behind,     ///< The leader's applier hangs, or is far behind a voter's.
  snapshot_damaged, ///< A member needs a snapshot that the leader cannot read.
  // The leader cannot stay, and so also takes a successor that is far behind.
  stopping,
  evaluation_stuck,
  disk_full,
  resource_limit,
  removed,
};

/// Requests a leadership transfer to `to`; with `nobody`, to any voter. The reply is empty, or says why not.
struct hand_over {
  peer_id to;
  handover_reason reason = handover_reason::requested;
};

/// A line for the log. Cores never log: they return facts.
struct fact {
  enum class weight { debug, info, warn, error } how;
  std::string what; ///< `key=value` pairs.

  template <class... Parts>
  [[nodiscard]] static fact of(weight how, const Parts&... parts) {
    return {how, (std::string{} + ... + in_text(parts))};
  }

private:
  static std::string in_text(std::string text) { return text; }
  static std::string in_text(std::integral auto count) { return std::to_string(count); }
  template <class Tag, class Value>
  static std::string in_text(number<Tag, Value> count) {
    return std::to_string(count.value());
  }
};

/// A read whose wait is over without an answer.
struct failed_read {
  std::uint64_t ticket = 0;
  refusal why = refusal::no_leader;
};

/// A peer whose elections are paced reports to its host: it wants a turn, or does not need the one that it has got.
struct campaign_report {
  bool wants_turn = false;
};

/// The actions of one step, to execute in any order. A message that must wait for the disk is not among them.
struct raft_output {
  std::vector<peer_message> send;
  std::vector<persist> writes;
  std::vector<snapshot_piece> pieces; ///< Of a snapshot that is received, for the disk.
  /// Leadership has ended at this commit index. The same step may commit another leader's entries after it.
  std::optional<log_index> leadership_ended;
  bool followers_changed = false; ///< Replicators are wanted for exactly the leader's followers, in their incarnations.
  std::optional<leader_news> news; ///< For every replicator.
  bool commit_advanced = false;
  std::optional<snapshot_mark> install; ///< The state machine goes on from this snapshot.
  std::vector<confirmed_read> confirmed_reads;
  std::vector<failed_read> failed_reads;
  std::vector<fact> facts;
  std::optional<campaign_report> campaign;

  std::optional<refusal> refused;    ///< Of `propose`, `gather` and `read`.
  bool is_for_replicator = false;    ///< Of a follower's reply: it answers a present replicator.
  std::string why_not;               ///< Of `hand_over`.
  std::optional<change_step> change; ///< Of a `change_request`.

  /// Empties it for the next step, and keeps its memory.
  void clear() {
    clear_all(send, writes, pieces, confirmed_reads, failed_reads, facts);
    leadership_ended.reset();
    news.reset();
    install.reset();
    campaign.reset();
    refused.reset();
    change.reset();
    why_not.clear();
    followers_changed = commit_advanced = is_for_replicator = false;
  }
};

} // namespace troupe
