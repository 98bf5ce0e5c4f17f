/// \file
/// Faults that a disk may never recover from, and what they excuse at the next start.
///
/// No system keeps what a lying disk has dropped. Production must notice the loss where a start can. The rest is the
/// operator's, who knows that the machine lost power with such a disk, and does not start it again.
#pragma once

#include "troupe/types.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace troupe {

class stage_world;

class stage_damage {
public:
  struct disk_damage {
    bool is_doomed = false;        ///< A fault may keep the node from taking part, until `outlive`.
    bool is_impostor = false;      ///< The disk is not the one that its peers have met: wiped, or an older copy.
    bool is_reverted = false;      ///< To a copy of the same boot, which no link can tell from the disk.
    bool has_lied = false;         ///< Since the last start that was weighed.
    unsigned lies = 0;             ///< Faults that have it lie about syncs.
    std::uint64_t backup_boot = 0; ///< 0: there is no copy of this disk.
    std::map<group_id, std::uint64_t> losses; ///< The last that each log has declared, until all are repaired.
    instant sound_at{};                       ///< When damage was last found to be over.
  };

  explicit stage_damage(stage_world& world);

  // The faults of the same names.
  void begin_lying(peer_id id);
  void end_lying(peer_id id);
  void rot(peer_id id);
  void wipe(peer_id id);
  void back_up(peer_id id);
  void put_back(peer_id id);
  /// Restarts the node from a copy that `back_up` has made in its present life.
  void revert(peer_id id);

  /// The node gets an empty disk, which excuses nothing.
  void replace_disk(peer_id id);

  /// Weighs what a start has found, before anybody has heard of the node. Returns false if it is retired.
  [[nodiscard]] bool survives_start(peer_id id);
  /// Retires the node. That fails the run unless its disk is damaged.
  void start_is_refused(peer_id id, const std::string& why);
  /// Retires a node whose last recovery has missed what its disk lied about.
  void retire_if_loss_is_unnoticed(peer_id id);
  /// Nothing of a doomed disk's damage is left.
  void outlive(peer_id id);
  /// Forgets the node's losses if all its logs are repaired.
  void note_repair(peer_id id);

  [[nodiscard]] const disk_damage& at(peer_id id) const { return disks_[id.value() - 1]; }
  /// Returns since when the disk has no damage; `instant::max()` if it may have some.
  [[nodiscard]] instant sound_since(peer_id id) const;

private:
  [[nodiscard]] disk_damage& of(peer_id id) { return disks_[id.value() - 1]; }
  /// Records the losses that the node's logs declare. Returns whether one is new.
  [[nodiscard]] bool declares_loss(peer_id id);
  void make_impostor(peer_id id);

  stage_world& world_;
  std::vector<disk_damage> disks_;
};

} // namespace troupe
