/// \file
/// All users of a cluster: part of the replicated state, beside the databases.
///
/// All parts below are arguments as in app/kv/command.hpp.
///
///     table     version (8 bytes, big-endian) | { name | made_at (likewise) | { rule } as one argument }, by name
///     entry     opcode::set_user | name | { rule }      or      opcode::delete_users | { name }
///               or      opcode::end_logins | name
///     query     opcode::users | the version that the node has
///     answer    "?users" | the reply for the client | the table, unless the node has it
#pragma once

#include "app/kv/command.hpp"
#include "app/users/user.hpp"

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
class user_table {
public:
  struct row {
    /// The version that made the user, or last ended its logins. A login lasts only while this stays the same.
    std::uint64_t made_at = 0;
    std::string rules = {}; ///< Encoded.
  };
  using rules_by_name = std::map<std::string, row, std::less<>>;

  /// That of a new cluster: `default` may do everything.
  [[nodiscard]] static shared_table initial();
  /// Null if the bytes make no sense.
  [[nodiscard]] static shared_table decode(std::string_view bytes);
  user_table(std::uint64_t version, rules_by_name users);

  /// Counts the changes. 0: nobody has ever made one.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  [[nodiscard]] const rules_by_name& all() const { return users_; }
  [[nodiscard]] std::optional<user> find(std::string_view name) const;
  [[nodiscard]] const std::string& encoded() const { return encoded_; }
  /// 0 at version 0, as in releases without users.
  [[nodiscard]] std::uint64_t state_hash() const { return hash_; }

private:
  std::uint64_t version_;
  rules_by_name users_;
  std::string encoded_;
  std::uint64_t hash_;
};

[[nodiscard]] std::string set_user_entry(std::string_view name, std::span<const std::string> rules);
[[nodiscard]] std::string delete_users_entry(std::span<const std::string_view> names);
/// The entry renews the user's `made_at`. Its reply is the former one, as an integer.
[[nodiscard]] std::string end_logins_entry(std::string_view name);
[[nodiscard]] std::string users_query(std::uint64_t known_version);

/// Carries one of these out, and appends the answer. False, and nothing done, if it makes no sense.
[[nodiscard]] bool carry_out(shared_table& table, kv::opcode code, std::string_view arguments, std::string& out);

struct answer {
  std::string_view reply;
  shared_table table; ///< May be null.
};

/// Any other answer, such as an error, is the reply itself.
[[nodiscard]] answer read_answer(std::string_view bytes);

} // namespace troupe::users
