/// \file
/// The handshake of a link: how each end introduces itself and checks the other. A core.
#pragma once

#include "messages/feature_level.hpp"
#include "messages/founding.hpp"
#include "messages/start_ids.hpp"
#include "messages/membership.hpp"
#include "troupe/types.hpp"
#include "troupe/uuid.hpp"

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// The role in which the dialing end connects.
enum class link_role : std::uint8_t {
  peer = 1,
  client = 2, ///< Reserved for CAF programs elsewhere; not served yet.
  founder = 3, ///< Exchanges progress in founding the cluster.
};

inline constexpr std::uint32_t hello_magic = 0x4c505254; // "TRPL" on the wire
/// The newest and oldest protocol versions of this release. A node dials with the newest, and answers in the caller's
/// version. If the other end refuses a version, the node retries with the one before.
inline constexpr std::uint16_t protocol_version = 5;
inline constexpr std::uint16_t oldest_protocol_version = 5;

[[nodiscard]] constexpr bool is_spoken(std::uint16_t version) {
  return version >= oldest_protocol_version && version <= protocol_version;
}

/// Longest name of a cluster, in bytes.
inline constexpr std::size_t longest_cluster_name = 255;

/// The first message of either end: the dialing end's `hello`, the other's `hello_ack`. In order, little-endian: magic
/// u32, version u16, role u8, from u64, to u64, the 16 bytes of the uuid, boot u64, start ids (u8 how many, and u64
/// each), cluster (u16 length and text), cluster_id u64. Then of a `founder`, and in answer to one: step u8, how many
/// disks u16, and for each member its id u64 and the 16 bytes of the uuid, in order of id. Or of a `peer`: the members
/// (text: membership.hpp; empty at version 0), the ticket's secret (text), and the supported and the promised feature
/// level, u32 each.
struct hello {
  std::uint32_t magic = hello_magic;
  std::uint16_t version = protocol_version;
  link_role role = link_role::peer;
  peer_id from;
  peer_id to; ///< The intended receiver. Detects a wrong address.
  uuid disk;
  std::uint64_t boot = 0; ///< Counts the starts on this disk.
  /// At least one; at most `boot` and `start_ids_kept`. The current one comes first and is not 0.
  recent_start_ids start_ids;
  std::string cluster;
  std::uint64_t cluster_id = 0; ///< See `link_identity`.
  founding_standing standing;   ///< Of a `founder` only.
  membership members = {};      ///< The newest committed configuration that it knows.
  std::string ticket = {};      ///< Sent until the node knows that it has joined.
  node_levels levels = {};
};

[[nodiscard]] std::string encode(const hello& words);

/// Returns nothing for malformed input. If the magic or the version is unknown, reads only those two fields.
[[nodiscard]] std::optional<hello> decode_hello(std::string_view head);

/// Why an end closes, in `closing` frames and in reports. Never renumbered.
enum class link_refusal : std::uint16_t {
  other = 0,         ///< A TLS failure, or a code of a later version. The text explains.
  not_a_peer = 1,    ///< Does not speak this protocol.
  wrong_version = 2, ///< Speaks another version of it.
  wrong_cluster = 3,
  not_for_us = 4,   ///< Meant for another node: a wrong address.
  unknown_node = 5, ///< Not a member.
  own_id = 6,       ///< Claims the id of the node it talks to.
  changed_disk = 7, ///< A known id with a new uuid: it has forgotten its votes and would vote twice in a term.
  copied_disk = 8,  ///< The uuid of another node's disk.
  role_not_served = 9,
  /// An older copy of a known disk, which lacks later votes and entries. Its boot count is below the last one seen, or
  /// it lacks the recorded start id.
  old_disk = 10,
  removed = 11,   ///< The disk was a member. The `hello_ack` before it has the configuration that says so.
  replaced = 32,  ///< A newer link of the same node has come.
  silent = 33,    ///< Not a word for too long.
  malformed = 34, ///< Sent what no end of this version sends.
  crowded = 35,   ///< Too many connections that have not introduced themselves.
  stopping = 36,  ///< The node stops.
  unfounded = 37, ///< The cluster is not founded, so no peer is accepted. To a `founder`: the exchange is complete.
  joining = 38,   ///< Its ticket is good, and no committed entry names its disk yet.
  unconfirmed = 39, ///< A newer start, not found at its member's address yet. A `hello_ack` comes before it.
};

/// Makes untrusted text safe for a log or a terminal: the result has no control characters.
[[nodiscard]] std::string without_controls(std::string_view text);

/// The code of a `closing` frame; `other` for one this version does not know.
[[nodiscard]] link_refusal to_link_refusal(std::uint16_t code);

/// Whether the refusal lasts until an operator changes the refused node. Other refusals are temporary.
[[nodiscard]] bool is_about_identity(link_refusal reason);

/// Whether the refused node has lost votes or entries, and must stop. Such a refusal follows its sender's hello, and
/// counts only if that hello is accepted. So a node of another cluster at a member's address stops nobody.
[[nodiscard]] bool ends_node(link_refusal reason);

/// A refusal as it is sent and logged.
struct refusal_notice {
  link_refusal reason = link_refusal::other;
  std::string words; ///< For the operator of the refused node: what is wrong, both sides of it, and the remedy.
};

/// The longest text of a `closing` frame. The rest is cut off.
inline constexpr std::size_t longest_closing_words = 1024;

[[nodiscard]] std::string encode_closing(const refusal_notice& notice);
[[nodiscard]] std::optional<refusal_notice> decode_closing(std::string_view head);

/// Who this node is.
struct link_identity {
  std::string cluster;
  peer_id self;
  uuid disk;
  std::uint64_t boot = 0;
  recent_start_ids start_ids{};
  /// Tells clusters of the same name apart. Derived at founding from the name and all members' disks. 0 if the cluster
  /// was founded before cluster ids existed.
  std::uint64_t cluster_id = 0;
  membership members = {}; ///< The newest committed configuration that it knows.
  std::string ticket = {}; ///< The secret, until `members` names its disk.
  node_levels levels = {};
};

/// What this node has recorded about a member.
struct acquaintance {
  uuid disk;
  std::uint64_t boot = 0; ///< The latest boot seen; 0 if not recorded.
  start_id_type start_id = 0;   ///< The start id of that boot.
  /// The start id of the last refused copy of this disk whose boot count was at least as high. It identifies that copy
  /// across its restarts. 0 if there was none.
  start_id_type refused = 0;
  friend bool operator==(const acquaintance&, const acquaintance&) = default;
};

/// Every other member, with its record if there is one.
using acquaintances = std::map<peer_id, std::optional<acquaintance>>;

/// The hello that `me` sends to `to`. An answer uses the caller's version.
[[nodiscard]] hello introduce(const link_identity& me, peer_id to, std::uint16_t version = protocol_version);

/// The hello of a founder, or the answer to one.
[[nodiscard]] hello introduce(const link_identity& me, peer_id to, const founding_standing& standing);

/// The new record of a node whose hello was accepted. `before` is its old record.
[[nodiscard]] acquaintance met(const std::optional<acquaintance>& before, const hello& theirs);

/// The same for a hello refused for `why`. A hello of an earlier boot changes nothing: it may be the real node's,
/// arriving late.
[[nodiscard]] std::optional<acquaintance> refused(const std::optional<acquaintance>& before, const hello& theirs,
                                                  link_refusal why);

/// Whether the configuration in a hello is to replace that of `me`, before the hello is judged. It must be newer and
/// name this very disk: clusters of the first release have no id that tells them apart.
[[nodiscard]] bool brings_newer_members(const link_identity& me, const hello& theirs);

/// If a cluster's only founder loses its disk, its old settings found a second cluster. Returns a refusal if `me` has
/// just founded one alone and a member of the first cluster dials it.
[[nodiscard]] std::optional<refusal_notice> judge_own_disk(const link_identity& me, const hello& theirs);

/// Makes `members` the configuration of `me`, and their disks the ones that are `known`.
void adopt_members(link_identity& me, acquaintances& known, const membership& members);

/// Checks another node's hello. Returns nothing if it is accepted. The caller makes the result of `met` durable before
/// it listens to that node. It also makes the result of `refused` durable.
[[nodiscard]] std::optional<refusal_notice> judge(const link_identity& me, const acquaintances& known,
                                                  const hello& theirs);

/// Checks the hello of a node that has dialed `me`. A newer start is accepted only from the answer to `me`'s own dial.
///
/// Example: node 2 runs in boot 5, and a clone of its machine starts elsewhere, in boot 6. If node 1 recorded boot 6,
/// it would end the real node 2 as an older copy. So node 1 dials node 2's address, finds boot 5, and ignores the
/// clone. After a real restart that dial finds boot 6, and the caller's next hello is accepted.
[[nodiscard]] std::optional<refusal_notice> judge_caller(const link_identity& me, const acquaintances& known,
                                                         const hello& theirs);

} // namespace troupe
