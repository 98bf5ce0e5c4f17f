/// \file
/// Writes a large key of a restore so that clients see all of it, or nothing.
#pragma once

#include "app/cli/backup/given_up.hpp"
#include "app/cli/backup/key_commands.hpp"
#include "app/cli/options/program_options.hpp"
#include "app/cli/progress_line.hpp"
#include "app/cli/stop_signals.hpp"
#include "app/kv/cluster_settings.hpp"

#include <functional>
#include <optional>
#include <string>

namespace troupe::backup {

/// Pauses after an OOM, and returns false once `until` has come. Another client may fill memory only for a while.
[[nodiscard]] bool waits_for_memory(progress_line& progress, instant until);

/// Gathers the parts in a scratch key, checks its length, and renames it. Failures throw `given_up`.
///
/// The scratch key has a *lease*: a time to live that its run renews. So the parts of a killed run expire.
/// A `volatile` policy could evict such a key. There the run removes any time to live instead, and a later run sets
/// one.
class large_key_writer {
public:
  /// When the key that --replace replaces is deleted.
  enum class old_value : std::uint8_t {
    none,
    kept, ///< By the rename, or at an OOM.
    deleted_first,
  };

  /// What the writer knows of the cluster.
  struct target {
    kv::eviction_policy policy = kv::eviction_policy::noeviction;
    old_value old = old_value::none;
    std::function<bool()> has_evicted = {}; ///< Since the restore began.
    std::function<void()> before_part = {};
  };

  enum class result : std::uint8_t {
    small, ///< Nothing was sent. See `key_commands::outcome::single`.
    written,
    expired,
    evicted,
  };

  /// All arguments must outlive this object.
  large_key_writer(patient_client& client, const restore_settings& settings, progress_line& progress)
      : client_{client}, settings_{settings}, progress_{progress} {}

  /// Returns how long a lease lasts. It outlasts all retries of one command.
  [[nodiscard]] duration lease() const;

  /// Gives a lease to each scratch key of the selected database that has no time to live. A live run renews or
  /// removes that. Returns whether there are any scratch keys.
  bool lease_leftovers();

  /// Returns the commands that `write` sends beside those of `key_commands`, for a check of permissions.
  [[nodiscard]] static std::vector<words> own_commands(const std::string& scratch, kv::kind kind);

  /// Writes the present key of `from`, unless it is small. Sets `made`. Deletes the parts if it fails.
  [[nodiscard]] result write(key_commands& commands, rdb_reader& from, const rdb_key& key, const target& node,
                             key_commands::outcome& made);

  /// Returns a sentence on the key at which `write` has failed; else an empty text.
  [[nodiscard]] const std::string& aftermath() const { return aftermath_; }

private:
  /// Holds back SIGINT and SIGTERM while a key is incomplete.
  struct held_signals : stop_signals {
    ~held_signals() { let_go(); }
  };

  /// The arguments and the state of one `write`.
  struct job {
    key_commands& commands;
    rdb_reader& from;
    const rdb_key& key;
    const target& node;
    key_commands::outcome& made;
    std::optional<instant> renewed_at = {};
    bool has_deleted_old = false;
  };

  [[nodiscard]] result write_until_whole(job& its);
  void send_part(job& its, const words& command);
  void renew_lease(job& its);
  void delete_old(job& its);
  [[nodiscard]] bool is_whole(job& its);
  /// Returns nothing if the scratch key was gone.
  [[nodiscard]] std::optional<result> rename(job& its);
  /// Returns false if the node has not confirmed it.
  bool delete_scratch(const job& its);
  resp_reply ask(const job& its, const words& command);

  patient_client& client_;
  const restore_settings& settings_;
  progress_line& progress_;
  std::optional<held_signals> signals_;
  std::string aftermath_;
};

} // namespace troupe::backup
