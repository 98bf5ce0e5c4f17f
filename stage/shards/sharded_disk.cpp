#include "stage/shards/sharded_disk.hpp"

#include "persistence/replica_directory.hpp"
#include "stage/disk/directory_disk.hpp"
#include "stage/disk/two_step_log.hpp"

#include <algorithm>
#include <cerrno>

namespace troupe {

sharded_disk::sharded_disk(stage_runtime& runtime, dice chance) : runtime_{runtime}, chance_{chance} {
  files_.push_back(std::make_unique<simulated_disk>(chance_.roll()));
}

std::shared_ptr<storage> sharded_disk::open_log(group_id group, const std::string& path, const log_options& options) {
  auto log = std::make_unique<two_step_log>(files(), path, options);
  if (log->report().lost && !is_damaged())
    runtime_.judge().fail("I17: a sound disk has lost part of " + path);
  auto& model = models_[group];
  if (!options.must_exist)
    model = std::make_shared<durable_model>();
  model->doubt(highest_before_loss_.has_value());
  auto store =
      std::make_shared<delayed_storage>(runtime_, chance_.fork(), sync_latency{}, std::move(log), model, valve_);
  logs_[group] = store;
  return store;
}

void sharded_disk::end_run(bool loses_power) {
  for (const auto& [group, each] : std::exchange(logs_, {}))
    if (const auto log = each.lock())
      log->cut_power();
  valve_ = std::make_shared<disk_valve>();
  has_failed_sync_ = false;
  had_unnoticed_loss_ = has_unnoticed_loss();
  const bool lies = files().lies();
  files_.push_back(files().clone());
  if (!loses_power)
    return files().lie(lies);
  if (lies && !highest_before_loss_)
    highest_before_loss_ = replica_directory::read_list(files(), directory).highest;
  if (lies && chance_.chance(50))
    files().crash_losing_all();
  else
    files().crash();
}

void sharded_disk::fail_next_sync() {
  valve_->break_sync = [this](bool fails) {
    has_failed_sync_ = fails;
    if (fails)
      files().fail(simulated_disk::operation::sync, 1, EIO);
    else
      files().on_call(nullptr);
  };
}

void sharded_disk::lie() {
  files().lie(true);
}

void sharded_disk::rot() {
  has_rotted_ = true;
  static_cast<void>(flip_any_bit(files(), chance_, chance_.chance(70) ? ".log" : ""));
}

bool sharded_disk::has_unnoticed_loss() const {
  return had_unnoticed_loss_
      || std::ranges::any_of(models_, [](const auto& each) { return each.second->gone_unnoticed().has_value(); });
}

bool sharded_disk::take_unnoticed_loss() {
  const auto highest = std::exchange(highest_before_loss_, std::nullopt);
  return has_unnoticed_loss() || (highest && replica_directory::read_list(files(), directory).highest < *highest);
}

std::set<group_id> sharded_disk::unrepaired() const {
  std::set<group_id> groups;
  for (const auto& [group, log] : logs_)
    if (!log.expired() && models_.at(group)->written_vote().lost != 0)
      groups.insert(group);
  return groups;
}

} // namespace troupe
