/// \file
/// All users of a cluster: part of the replicated state, beside the databases.
///
/// All parts below are arguments as in app/kv/command.hpp.
///
///     rows      { name | made_at (8 bytes, big-endian) | { rule } as one argument }, by name
///     table     version (likewise) | rows
///     entry     opcode::set_user | name | { rule }      or      opcode::delete_users | { name }
///               or      opcode::end_logins | name
///     query     opcode::users | the version that the node has
///     answer    "?users" | the reply for the client | the table, unless the node has it
///
/// From `feature::user_patches` on, an answer carries only the buckets that have changed. See `user_table`.
///
///     answer    "?patch" | the reply for the client | the version that it builds on | version | { bucket }
///     bucket    one argument: its number (1 byte), and then its rows
#pragma once

#include "app/kv/command.hpp"
#include "app/users/user.hpp"
#include "troupe/types.hpp"

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

namespace troupe::users {

/// What all users may take, encoded: some 7,000 ordinary ones.
inline constexpr std::size_t most_table_bytes = std::size_t{1} << 20;

class user_table;
using shared_table = std::shared_ptr<const user_table>;

/// Never changes: the state machine, its snapshots and the gateway share it across threads.
/// The users lie in buckets, by the hash of their names. A changed table shares the buckets that it leaves alone.
class user_table {
public:
  struct row {
    /// The version that made the user, or last ended its logins. A login lasts only while this stays the same.
    std::uint64_t made_at = 0;
    std::string rules = {}; ///< Encoded.
  };
  using rules_by_name = std::map<std::string, row, std::less<>>;
  /// New rows by name. Nothing stands for a user that is deleted.
  using changes = std::map<std::string, std::optional<row>>;

  /// That of a new cluster: `default` may do everything.
  [[nodiscard]] static shared_table initial();
  /// Reads what `encoded` or `stored` returns. Null if the bytes make no sense.
  [[nodiscard]] static shared_table decode(std::string_view bytes);
  user_table(std::uint64_t version, rules_by_name users, bool uses_patches = false);

  /// Counts the changes. 0: nobody has ever made one.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  /// Returns whether the last change had `feature::user_patches`. The hash is then made of the buckets' hashes.
  [[nodiscard]] bool uses_patches() const { return uses_patches_; }
  /// Returns null if there is no such user.
  [[nodiscard]] const row* row_of(std::string_view name) const;
  [[nodiscard]] std::optional<user> find(std::string_view name) const;
  /// Returns a copy of all users.
  [[nodiscard]] rules_by_name all() const;
  /// Returns the table as a backup holds it, which every release reads.
  [[nodiscard]] std::string encoded() const;
  [[nodiscard]] std::size_t encoded_bytes() const { return encoded_bytes_; }
  /// Returns the table as a snapshot holds it: `encoded`, and an empty argument if it `uses_patches`.
  [[nodiscard]] std::string stored() const;
  /// 0 at version 0, as in releases without users.
  [[nodiscard]] std::uint64_t state_hash() const { return hash_; }

  /// Returns the next version.
  [[nodiscard]] shared_table with(const changes& changed, bool uses_patches) const;
  /// Appends a patch: the buckets that may have changed after the version `since`.
  /// A table that was decoded does not know when they changed. So only the patch of its own change is deterministic.
  void append_patch(std::string& out, std::uint64_t since) const;
  /// Returns the table that the patch leads to. Null if that is not newer, or the patch builds on a later version.
  [[nodiscard]] shared_table patched(std::string_view patch) const;
  /// Returns the names of this table's users that may differ in `other`.
  [[nodiscard]] std::vector<std::string_view> names_not_shared_with(const user_table& other) const;

private:
  struct bucket;
  /// None is null. Their number is part of the hash and of the answers.
  using buckets = std::array<std::shared_ptr<const bucket>, 256>;

  user_table(buckets all, std::uint64_t version, bool uses_patches);
  [[nodiscard]] static buckets spread(rules_by_name users, std::uint64_t version);

  buckets buckets_;
  std::uint64_t version_;
  bool uses_patches_;
  std::string encoded_; ///< Empty if the table `uses_patches`.
  std::size_t encoded_bytes_ = 0;
  std::uint64_t hash_ = 0;
};

/// Returns the user of a row's `rules`. Rules that make no sense allow nothing.
[[nodiscard]] user user_with(std::string_view rules);

[[nodiscard]] std::string set_user_entry(std::string_view name, std::span<const std::string> rules);
[[nodiscard]] std::string delete_users_entry(std::span<const std::string_view> names);
/// The entry renews the user's `made_at`. Its reply is the former one, as an integer.
[[nodiscard]] std::string end_logins_entry(std::string_view name);
[[nodiscard]] std::string users_query(std::uint64_t known_version);

/// Carries out an entry of that level, and appends the answer. False, and nothing done, if it makes no sense.
[[nodiscard]] bool carry_out(shared_table& table, kv::opcode code, std::string_view arguments, feature_level level,
                             std::string& out);
/// Does the same for a `users_query`. One that `is_entry` has the same answer at all replicas.
[[nodiscard]] bool answer_query(const user_table& table, std::string_view arguments, bool is_entry, std::string& out);

struct answer {
  std::string_view reply;
  std::uint64_t version = 0; ///< That of the users which the answer carries; 0 if it carries none.
  shared_table table = {};   ///< Those users. May be null: they are not newer, or the node lacks an earlier change.
};

/// `known` is the table that the node has. Any other answer, such as an error, is the reply itself.
[[nodiscard]] answer read_answer(std::string_view bytes, const user_table& known = *user_table::initial());

} // namespace troupe::users
