/// \file
/// The replicas of data groups on a sharded node's disk.
///
///     DIR/groups/list    which replicas there are; replaced as a whole
///     DIR/groups/ID/     one replica, laid out as DIR/log/
///     DIR/groups.room     zeros, removed to make space for a shorter list
///
/// `list` holds varints (messages/numbers.hpp), and then the CRC-32C of them all as a u32:
///
///     format 1 | highest id | count | per replica: id | count | per member: node | since
#pragma once

#include "persistence/log_storage.hpp"
#include "troupe/shard_map.hpp"

namespace troupe {

struct replica_list {
  /// The highest group id that the node has dealt with. It never creates a replica at or below it: replaying group 0
  /// would revive a deleted replica with an empty log.
  group_id highest;
  std::map<group_id, std::vector<group_member>> replicas;
  friend bool operator==(const replica_list&, const replica_list&) = default;
};

/// Returns the path of the file `list`.
[[nodiscard]] std::string replica_list_path(const std::string& data_directory);

/// Every call may throw `io_error`, and `storage_error` for damage.
class replica_directory {
public:
  using storage_maker = std::function<std::shared_ptr<storage>(group_id, const std::string& path, const log_options&)>;

  /// Reads the list, and removes the directories that it lacks. Creates it unless `log.must_exist`.
  /// Without `make`, each replica gets a `log_storage`.
  replica_directory(file_system& files, const std::string& data_directory, const log_options& log,
                    storage_maker make = {});

  [[nodiscard]] const replica_list& list() const { return list_; }

  /// Opens a listed replica. A missing log is damage.
  [[nodiscard]] std::shared_ptr<storage> open(group_id group);
  /// Opens all listed replicas now, so that a start meets their errors early. `open` then hands each out once.
  void open_all();
  /// Makes an empty log durable, and then lists it. `group` becomes the highest id. Without space, call it again.
  [[nodiscard]] std::shared_ptr<storage> create(group_id group, const std::vector<group_member>& members);
  /// Unlists a replica, and then removes its files. Its storage must be closed.
  void remove(group_id group);
  /// Removes what `create` and `remove` have left for lack of space. Then sets space aside for the next `remove`.
  void finish_removals();

  /// Reads the list, and changes nothing.
  [[nodiscard]] static replica_list read_list(file_system& files, const std::string& data_directory);
  /// Returns the directory of a replica; also that of group 0.
  [[nodiscard]] static std::string path_of(const std::string& data_directory, group_id group);

private:
  void unlist(group_id group);
  void save(replica_list next);
  void remove_files(const std::string& path);

  file_system& files_;
  std::string data_directory_;
  log_options log_;
  storage_maker make_;
  replica_list list_;
  std::map<group_id, std::shared_ptr<storage>> opened_;
  std::vector<group_id> unlisted_; ///< Their files are still there.
  bool is_unlisting_due_ = false;  ///< A `create` has failed late, so the list on disk may name the last of them.
};

} // namespace troupe
