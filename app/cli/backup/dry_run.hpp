/// \file
/// Finds out whether a node will accept all commands of a restore, and changes no key.
#pragma once

#include "app/cli/backup/key_commands.hpp"
#include "app/cli/backup/patient_client.hpp"
#include "app/kv/cluster_settings.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::backup {

inline constexpr std::string_view about_functions = "the backup has functions (--keys-only leaves them out)";
inline constexpr std::string_view about_users = "the backup has users (--keys-only leaves them out)";

/// Checks permissions, size limits and the feature level. Every function throws `given_up` at a refusal.
class dry_run {
public:
  /// Asks the node at `at` for its limits. `client` must outlive this object.
  dry_run(patient_client& client, endpoint_list at);

  [[nodiscard]] key_commands::target target() const { return target_; }

  /// Returns a number of INFO; 0 if the node has not reported it.
  [[nodiscard]] std::uint64_t info_field(const std::string& name) const;

  /// Takes note of a command that the restore will send. `large_key` is the key that it is a step of, if any.
  void add(const words& command, const std::string& large_key = {});
  /// Likewise for the transaction that ends a large key.
  void add_renaming(const std::vector<words>& commands, const std::string& large_key);
  /// Likewise for the code of each library of functions.
  void add_functions(const std::vector<std::string>& libraries);

  /// Returns whether the user's key patterns admit the usual names of scratch keys.
  [[nodiscard]] bool admits_plain_scratch();

  /// Returns the eviction policy in force.
  [[nodiscard]] kv::eviction_policy policy() const;
  /// Returns whether the node has keys in any database.
  [[nodiscard]] bool has_keys() const { return info_.find(":keys=") != info_.npos; }
  /// Returns the live bytes that an empty cluster takes before `policy` refuses or evicts; nothing without a limit.
  /// With shards, all nodes are taken to be like this one.
  [[nodiscard]] std::optional<std::uint64_t> capacity(kv::eviction_policy policy) const;
  /// Returns what the present data leave of that capacity.
  [[nodiscard]] std::optional<std::uint64_t> memory_budget(kv::eviction_policy policy) const;

  /// Ends the checks.
  void finish();

private:
  /// The lengths of a command's words.
  using shape = std::vector<std::size_t>;

  [[nodiscard]] std::string_view info_text(const std::string& name) const;
  [[nodiscard]] std::optional<std::uint64_t> budget_beside(std::uint64_t used, kv::eviction_policy policy) const;
  void note_shape(const words& command);
  void check_permissions();
  void check_shape(const shape& lengths);
  void check_merges();

  patient_client& client_;
  endpoint_list at_;
  key_commands::target target_;
  std::string info_;
  bool has_only_strings_ = false;       ///< The cluster is at feature level 0.
  std::vector<words> unchecked_;        ///< Commands without their values.
  std::vector<std::string> large_keys_; ///< For each of those, as given to `add`.
  std::size_t unchecked_bytes_ = 0;
  bool has_checked_transactions_ = false;
  /// The commands with the most words, the most bytes and the longest word, each with that number.
  std::array<std::pair<std::size_t, shape>, 3> largest_;
  /// The keys that need TROUPE MERGE, each with the scratch key of its parts, and one of pieces or none.
  std::map<std::string, std::pair<std::string, std::string>> merged_;
};

} // namespace troupe::backup
