/// \file
/// A node's whole disk, as production lays it out: data directory, log, snapshots, by production's own code. And what
/// may happen to a disk.
#pragma once

#include "persistence/data_directory.hpp"
#include "persistence/log_storage.hpp"
#include "persistence/replica_directory.hpp"
#include "stage/disk/node_disk.hpp"
#include "stage/disk/simulated_disk.hpp"
#include "troupe/dice.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe {

class directory_disk final : public node_disk {
public:
  directory_disk(dice chance, peer_id node, std::vector<peer_id> members, std::size_t segment_bytes);

  /// Opens the directory, which counts as a boot, and the log. Throws `storage_error` if they cannot be trusted.
  [[nodiscard]] std::unique_ptr<two_step_storage> open() override;
  void lose_power(dice& chance) override;
  [[nodiscard]] session_id session() const override { return {disk_, boot_, start_ids_.front()}; }

  /// The process ends, and all that it has written stays.
  void end_process();

  /// If set, `open` calls it with the data directory, for `log_options::listed_groups`. So does `recover_copy`.
  std::function<std::optional<std::set<group_id>>(file_system&, const std::string& directory)> list_groups;
  /// `wipe` and `put_back` replace it.
  [[nodiscard]] file_system& files() { return *files_; }

  // The replicas of a sharded node.
  using replica_wrapper =
      std::function<std::shared_ptr<storage>(group_id, std::unique_ptr<two_step_storage> log, bool is_new)>;
  /// From now on, `open` also opens the list of replicas. `wrap` gets the log of each.
  void keep_replicas(replica_wrapper wrap) { wrap_replica_ = std::move(wrap); }
  /// Null unless the disk is open.
  [[nodiscard]] const std::shared_ptr<replica_directory>& replicas() const { return replicas_; }
  /// Whether the list names that replica, or did when the disk was last open.
  [[nodiscard]] bool has_replica(group_id group) const { return list().replicas.contains(group); }
  /// Whether the list has gone back behind a replica that was once created.
  [[nodiscard]] bool has_forgotten_replica() const { return list().highest < highest_replica_; }
  /// How many directories of replicas lie on it, listed or not.
  [[nodiscard]] std::size_t replica_directories() const;

  /// Who the directory says it is, as peers hear it. Once it was opened.
  [[nodiscard]] const uuid& disk() const { return disk_; }
  [[nodiscard]] std::uint64_t boot() const { return boot_; }
  [[nodiscard]] const recent_start_ids& start_ids() const { return start_ids_; }

  /// The feature level that the file `identity` promises; 1 if that cannot be read.
  [[nodiscard]] feature_level promised_level() const;
  /// Records a promise in the open directory. Returns false if the disk is full.
  [[nodiscard]] bool remember_promise(feature_level level);

  /// Whether the last start found a torn write, and undid it.
  [[nodiscard]] bool was_torn() const { return was_torn_; }

  /// How many whole snapshots of a group lie on it.
  [[nodiscard]] std::size_t snapshots(group_id group) const;

  // What may happen to a disk.
  /// An empty one takes its place. The node must not be alive.
  void wipe();
  /// A copy of all that is on it is put aside.
  void back_up();
  /// The copy comes back in its place. The node must not be alive.
  void put_back();
  /// Files may take so many bytes more than they take now; nothing: as many as they like.
  void limit_to(std::optional<std::uint64_t> more_bytes);
  /// Has the next sync of a file fail, or not any more.
  void fail_sync(bool fails);
  /// Has syncs succeed and make nothing durable, or be honest again. Of what was lied about, a loss of power leaves
  /// what chance decides, or nothing. A disk that takes this one's place is honest.
  void lie(bool lies) { files_->lie(lies); }
  /// Flips one bit somewhere in its files, or makes its block unreadable. Says where; nothing if there is no file.
  /// With `in_segment`, the file is a segment of a log.
  std::optional<std::string> rot(dice& chance, bool in_segment = false);

  /// What recovery would find if power went now in one of the ways chance can think of: production's own recovery, on a
  /// copy. Throws as `open` does.
  [[nodiscard]] recovered_group recover_copy(group_id group, std::uint64_t seed) const;

  /// As whom the node would introduce itself if it were refused and started again so many times: production's own notes
  /// of that, on a copy, which has room. Throws `storage_error` if a bit of them has flipped since its last start.
  struct introduction {
    std::uint64_t boot = 0;
    recent_start_ids start_ids;
  };
  [[nodiscard]] introduction after_refusals(std::size_t starts) const;

private:
  [[nodiscard]] log_options options_of(const data_directory& directory) const;
  [[nodiscard]] const replica_list& list() const { return replicas_ ? replicas_->list() : last_list_; }
  void close();
  void replace_files(std::unique_ptr<simulated_disk> files);

  dice chance_;
  peer_id node_;
  std::vector<peer_id> members_;
  std::size_t segment_bytes_;
  std::unique_ptr<simulated_disk> files_;
  std::unique_ptr<simulated_disk> backup_;
  std::unique_ptr<data_directory> directory_;
  replica_wrapper wrap_replica_;
  std::shared_ptr<replica_directory> replicas_;
  replica_list last_list_;
  group_id highest_replica_;
  uuid disk_;
  std::uint64_t boot_ = 0;
  recent_start_ids start_ids_;
  bool was_torn_ = false;
};

} // namespace troupe
