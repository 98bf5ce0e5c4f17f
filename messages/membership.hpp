/// \file
/// Who belongs to a cluster, as configuration entries, snapshots, hellos, tickets and the file `identity` hold it.
///
/// Little-endian; a text is a u16 length and its bytes:
///
///     u64 cluster id | u64 version
///     u16 count | per member, by id:  u64 id | disk | address | u64 since | ticket's hash | u8 flags
///     u16 count | per removed member, oldest first:  u64 id | disk | address | u8 flags
///
/// A member's flags: 1 votes in the new configuration, 2 in the old one (joint consensus only), 4 stays a learner.
/// A removed member's: 1 was a learner. Only groups on hosts have the flag 8, `awaits_disk`, in both.
#pragma once

#include "troupe/configuration.hpp"
#include "troupe/members.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

namespace troupe {

/// With these a membership fits into a hello. The oldest removed members are forgotten: they are refused as strangers.
inline constexpr std::size_t most_members = 32;
inline constexpr std::size_t most_membership_bytes = std::size_t{14} << 10;

struct member_record {
  uuid disk = {};
  std::string address = {};
  std::uint64_t since = 0; ///< The version that added it. It tells two members of one id apart.
  std::string ticket_hash = {};
  bool votes = false;
  bool voted = false; ///< In the old configuration of a joint one.
  bool stays_learner = false;
  bool awaits_disk = false; ///< It leaves, and its host's new disk is to follow.

  [[nodiscard]] bool is_invited() const { return disk == uuid{} && !ticket_hash.empty(); }
  /// Returns whether this is the member `before` at another address, and not its replacement.
  [[nodiscard]] bool is_moved(const member_record& before) const {
    return since == before.since && address != before.address;
  }
  friend bool operator==(const member_record&, const member_record&) = default;
};

struct removed_member {
  peer_id id;
  uuid disk;
  std::string address;
  bool was_learner = false; ///< For good: the disk that replaces it is one, too.
  bool awaits_disk = false; ///< Its host's new disk is to follow, and has not yet.
  friend bool operator==(const removed_member&, const removed_member&) = default;
};

struct membership {
  /// `troupe recover` founds a cluster on the log of another. That one's configuration entries do not count there.
  std::uint64_t cluster_id = 0;
  /// Counts the configuration entries. 0: these are the founders, and no entry says so.
  std::uint64_t version = 0;
  std::map<peer_id, member_record> members = {};
  std::vector<removed_member> removed = {};

  [[nodiscard]] static membership of(const configuration& ids);
  /// Without those who are only invited.
  [[nodiscard]] configuration ids() const;
  [[nodiscard]] std::vector<member_info> listed() const;

  /// Null if there is none.
  [[nodiscard]] const member_record* find(peer_id id) const;
  [[nodiscard]] bool is_joint() const;
  [[nodiscard]] bool has(peer_id id, const uuid& disk) const;
  [[nodiscard]] bool has_removed(const uuid& disk) const;
  /// Returns whether that id is between the two steps of its replacement.
  [[nodiscard]] bool awaits_disk(peer_id id) const;

  friend bool operator==(const membership&, const membership&) = default;
};

/// `invited`, `catching-up`, `learner`, `voter` or `leaving`.
[[nodiscard]] std::string_view name_of(member_role role);

[[nodiscard]] std::string encode(const membership& members);
/// Nothing unless the bytes are exactly those of a membership that has a voter.
[[nodiscard]] std::optional<membership> decode_membership(std::string_view bytes);

/// Lets one disk become the member `id`.
struct join_ticket {
  std::string cluster;
  peer_id id;
  std::string secret;
  membership members; ///< Committed, and `id` is invited in it.
};

/// One line: `troupe-ticket-`, and hexadecimal digits with a checksum.
[[nodiscard]] std::string to_string(const join_ticket& ticket);
/// Blanks, quotes and line ends do not count. Nothing if it is no ticket, or damaged.
[[nodiscard]] std::optional<join_ticket> parse_ticket(std::string_view text);

[[nodiscard]] std::string to_hex(std::string_view bytes);
/// Empty unless all are digits, in lower case and in pairs.
[[nodiscard]] std::string from_hex(std::string_view digits);

/// Whom a node's links take for whom. It reaches the peer in order with the messages of those links.
struct linked_members {
  membership members;           ///< Committed.
  std::set<peer_id> unmet = {}; ///< Founders whose disks this node has never seen. Release 0.1 served without them.
};

/// What a peer knows of members when it starts.
struct recovered_members {
  membership known;                            ///< The newest committed one that its node has noted.
  std::map<log_index, membership> logged = {}; ///< Of its newest snapshot, and of the entries behind that.
};

} // namespace troupe
