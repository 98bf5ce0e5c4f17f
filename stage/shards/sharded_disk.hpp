/// \file
/// The disk of a sharded node in the simulator: the logs of all its replicas, and what each has promised.
#pragma once

#include "persistence/log_storage.hpp"
#include "stage/disk/delayed_storage.hpp"
#include "stage/disk/simulated_disk.hpp"

namespace troupe {

class sharded_disk {
public:
  /// The node's data directory.
  static constexpr const char* directory = "data";

  sharded_disk(stage_runtime& runtime, dice chance);

  /// Returns the files of the node's present run, or of its next.
  [[nodiscard]] simulated_disk& files() const { return *files_.back(); }
  [[nodiscard]] disk_valve& valve() const { return *valve_; }

  /// Opens a replica's log, and throws, as `log_storage` does. A recovery that lacks a synced write fails the run.
  [[nodiscard]] std::shared_ptr<storage> open_log(group_id group, const std::string& path, const log_options& options);
  /// Ends the node's run. Its actors keep the old files, and the next run gets a copy.
  void end_run(bool loses_power);

  /// Makes the sync of the next write fail, in any log.
  void fail_next_sync();
  /// Returns whether a sync of the present run has failed.
  [[nodiscard]] bool has_failed_sync() const { return has_failed_sync_; }
  /// Syncs save nothing from now on, until the power fails.
  void lie();
  /// Flips one bit, mostly of a segment: that damage can be repaired. The node must be down.
  void rot();
  /// Returns whether the disk has rotted, or has just lost what it lied about. A start may then refuse it, or declare a
  /// loss.
  [[nodiscard]] bool is_damaged() const { return has_rotted_ || highest_before_loss_.has_value(); }

  /// Call it after a start. Returns whether a lie has cost something that the start could not notice.
  [[nodiscard]] bool take_unnoticed_loss();
  /// Returns the groups whose log awaits its repair.
  [[nodiscard]] std::set<group_id> unrepaired() const;

private:
  [[nodiscard]] bool has_unnoticed_loss() const;

  stage_runtime& runtime_;
  dice chance_;
  std::vector<std::unique_ptr<simulated_disk>> files_; ///< One for each run.
  std::shared_ptr<disk_valve> valve_ = std::make_shared<disk_valve>();
  std::map<group_id, std::shared_ptr<durable_model>> models_;
  std::map<group_id, std::weak_ptr<delayed_storage>> logs_; ///< Of the present run.
  std::optional<group_id> highest_before_loss_;             ///< The highest replica, when a lying disk lost power.
  bool has_failed_sync_ = false;
  bool has_rotted_ = false;
  bool had_unnoticed_loss_ = false; ///< In an earlier run, such as a start that found no room.
};

} // namespace troupe
