/// \file
/// A node's data directory: whose it is, who uses it now, and whom it has met.
///
///     DIR/LOCK       locked while a process uses the directory; holds its process id
///     DIR/identity   text, replaced as a whole (format below)
///     DIR/log/       the log (log_storage.hpp)
///
/// `identity`, every line ended by a newline, peers in order of their ids:
///
///     troupe data directory, format 1
///     cluster=NAME
///     node=ID
///     uuid=8-4-4-4-12 hexadecimal digits, minted when the directory was first used
///     members=ID,ID,...           (of the cluster, in order)
///     boot=N                      (how often it was opened)
///     lives=START_ID,...          (16 hexadecimal digits each: the last 64 boots, the present one first)
///     refused=yes                 (under the current start id, which the next start keeps)
///     log=made                    (once there is a log: from then on it must be there)
///     founding=agreed             (on the disks below, to found the cluster; `founded` once all members have)
///     configuration=HEX           (the newest committed one that is known: messages/membership.hpp)
///     ticket=HEX                  (its secret, until that names this disk)
///     level=N                     (the promised feature level, from 2 on)
///     id-floor=yes                (a restore or a recovery has written an entry of kind `id_floor`)
///     peer=ID:UUID:BOOT:START_ID:REFUSED   (none or more; without those at the end that were never noted)
///     checksum=HHHHHHHH           (CRC-32C of all lines above, hexadecimal)
///
/// With a line `id-floor` the first line says format 5. Otherwise, with a line `level`, it says format 4.
/// Otherwise, with a line `configuration`, it says format 3. `members` are that configuration's voters.
/// With a line `founding` it says format 2. Without that line, a vote in the log means that an older release founded
/// the cluster. With neither line nor vote, the node is fresh.
///
/// `identity.room` is a reserved block that takes the next identity when the disk is full. Zeros pad such an identity
/// to the end of the block.
#pragma once

#include "messages/founding.hpp"
#include "messages/start_ids.hpp"
#include "messages/membership.hpp"
#include "messages/terms.hpp"
#include "persistence/disk_identity.hpp"
#include "persistence/file_system.hpp"
#include "troupe/types.hpp"
#include "troupe/uuid.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

[[nodiscard]] inline std::string removed_from_cluster() {
  return "this node was removed from its cluster, and its disk never returns. To use the machine again, get a ticket "
         "with " + terms().add_member + ", and name a new data directory";
}

/// A data directory in use. Locked until destroyed.
class data_directory {
public:
  /// Opens the directory for one node of one cluster. Records the boot durably, with the start id of `fresh_uuid`. On
  /// first use, creates the directory with `fresh_uuid` as its identity. The caller draws that uuid at random each
  /// time. `members` is sorted and includes the node.
  /// A refused node keeps its start id. Otherwise a copy that a supervisor keeps restarting would drop the ids that
  /// absent peers check. A node that is still fresh may return with another identity or other members; its directory is
  /// then made anew.
  /// For the same reason, the tries of one start share `unused_boot`: each takes that boot over with its own start id.
  /// The caller sets it to 0 at first, and again before a peer can learn of the boot.
  /// Throws `storage_error` if the directory is in use or another cluster's or node's, or its identity is missing or
  /// damaged. Also throws if it was used with other members: a quorum of fewer members may lack committed entries. The
  /// text says what was found, what was expected and what to do.
  data_directory(file_system& files, std::string path, std::string cluster, peer_id node, std::vector<peer_id> members,
                 const troupe::uuid& fresh_uuid, std::uint64_t* unused_boot = nullptr);

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] const std::string& cluster() const { return content_.cluster; }
  [[nodiscard]] peer_id node() const { return content_.node; }
  /// The identity of this disk: a directory that was lost and made anew has another.
  [[nodiscard]] const troupe::uuid& uuid() const { return content_.disk; }
  /// 1 on first use, then one more each time.
  [[nodiscard]] std::uint64_t boot() const { return content_.boot; }
  /// Its latest start ids, the current one first.
  [[nodiscard]] const recent_start_ids& start_ids() const { return content_.start_ids; }
  /// Was it made just now?
  [[nodiscard]] bool is_new() const { return content_.boot == 1; }

  /// What a peer's disk is known by.
  struct known_disk {
    troupe::uuid uuid;
    std::uint64_t boot = 0;  ///< The latest the peer was seen in; 0 if that was never noted.
    start_id_type start_id = 0;    ///< The start id of that boot.
    start_id_type refused = 0; ///< The start id of the last refused copy; 0 if there was none.
    friend bool operator==(const known_disk&, const known_disk&) = default;
  };

  /// Whether the others are a quorum without this node: then they can elect a leader that repairs what it has lost.
  [[nodiscard]] bool can_be_repaired() const { return content_.members.size() >= 3; }

  /// The disks of the peers met so far.
  [[nodiscard]] const std::map<peer_id, known_disk>& known_peers() const { return content_.peers; }

  /// Whether the log was ever created. If so, a missing log is damage, not a first use. The node would have lost its
  /// votes and acknowledged entries, under a uuid that its peers accept.
  [[nodiscard]] bool has_log() const { return content_.has_log; }
  /// Remembers, durably when this returns, that the log is made.
  void remember_log();

  /// Records a peer's disk, its latest start id, and that of a refused copy; durable on return. The caller must refuse
  /// a peer that is known with another disk; this asserts it.
  void remember_peer(peer_id peer, const known_disk& disk);

  /// Records that a peer's refusal ended this node; durable on return. The next start keeps the start id.
  void remember_refusal();

  /// Whether the cluster was founded with this disk. If not, the node must not take part in Raft yet.
  [[nodiscard]] bool is_founded() const { return standing_.step == founding_step::founded; }
  /// How far it is with that, and the disks of all members as far as they are noted.
  [[nodiscard]] const founding_standing& standing() const { return standing_; }
  /// The founded cluster's id; 0 if it was founded before there were such notes.
  [[nodiscard]] std::uint64_t cluster_id() const;
  /// Notes that the members agreed, or that the cluster is founded, with the disks of all; durable when this returns.
  void remember_standing(const founding_standing& standing);

  /// The newest committed configuration that was noted; version 0 if members have never changed.
  [[nodiscard]] const membership& changed_members() const { return content_.changed_members; }
  /// The secret with which this disk joins; empty once it has.
  [[nodiscard]] const std::string& ticket() const { return content_.ticket; }
  /// Notes a committed configuration, durably when this returns. If it has removed this disk, no node starts on it
  /// again. With a `ticket`, a directory that has never been a member's now belongs to that cluster.
  void remember_members(const membership& committed, const std::string& ticket = {});

  /// The feature level that this disk has promised; 1 if it has promised none.
  [[nodiscard]] feature_level promised_level() const { return content_.promised_level; }
  /// Records a promise; durable on return. Older programs then refuse the directory. A promise never falls.
  void remember_promise(feature_level level);

  /// Records that the log has an entry of kind `id_floor`; durable on return. Older programs then refuse the directory.
  void remember_id_floor();

  /// What to write into the files below.
  [[nodiscard]] disk_identity identity() const {
    return {uuid_of_name(content_.cluster), content_.disk, content_.node};
  }
  [[nodiscard]] std::string log_path() const { return path_ + "/log"; }
  [[nodiscard]] std::string identity_path() const { return path_ + "/identity"; }

  /// What the file `identity` says.
  struct content {
    std::string cluster;
    peer_id node;
    troupe::uuid disk;
    std::vector<peer_id> members;
    std::uint64_t boot = 0;
    recent_start_ids start_ids;
    bool is_refused = false;
    bool has_log = false;
    founding_step founding = founding_step::fresh; ///< As noted; `fresh` if it is not.
    std::map<peer_id, known_disk> peers;
    membership changed_members = {};
    std::string ticket = {};
    feature_level promised_level = 1;
    bool has_id_floor = false;
  };

  /// Reads the identity of the directory at `path`, and nothing else; no lock, no change. Nothing if there is none.
  /// Throws `storage_error` if it is damaged or of a newer program.
  [[nodiscard]] static std::optional<content> read_identity(file_system& files, const std::string& path);

private:
  void require_ours(const std::string& cluster, peer_id node, const std::vector<peer_id>& members) const;
  void become(std::string cluster, peer_id node, std::vector<peer_id> members, const troupe::uuid& fresh_uuid);
  void take_stock();
  [[nodiscard]] founding_step step_of_disk() const;
  void save();
  [[nodiscard]] bool use_room_set_aside(std::string text);
  [[nodiscard]] bool use_reserve(const std::string& text);
  void set_room_aside();

  file_system& files_;
  std::string path_;
  std::unique_ptr<file_lock> lock_;
  content content_;
  founding_standing standing_;
};

} // namespace troupe
