/// \file
/// Who gets in at this node: the cluster's users as far as it knows them, its own `requirepass`, and protected mode.
#pragma once

#include "app/node/permissions.hpp"
#include "app/users/user_table.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::resp {

/// Where a connection comes from.
struct client_origin {
  bool is_loopback = true;
  bool has_certificate = false; ///< TLS has verified one.
};

/// Who a connection is.
struct login {
  std::string user{users::default_user};
  std::shared_ptr<const permissions> may = {}; ///< Null: it has not logged in.
  std::uint64_t generation = 0;                ///< Of the users that `may` goes by.
  std::uint64_t made_at = 0;                   ///< The user's: a node may skip the version in which it was deleted.
  /// It came before the node knew the users, with this password's hash (empty: none). It is judged again by them.
  std::optional<std::string> provisional = {};
};

/// `requirepass` is each node's own. It is the password of `default` as long as the cluster says `nopass` of that user.
///
/// A node that has just started may have an old state. So it knows the users only once a leader has confirmed them.
/// Until then it goes by those of a new cluster, and connections hold back whatever could do harm.
class access_control {
public:
  /// `commands` must outlive it.
  explicit access_control(const commands::command_table& commands) : commands_{&commands} {}

  /// For a node that starts. `is_protected`: without a password or a certificate only loopback is served.
  void start(bool is_protected);

  /// Takes a table if it is newer. `is_confirmed`: it is a leader's answer, in which null means "no change".
  void update(const users::shared_table& table, bool is_confirmed);

  [[nodiscard]] bool knows_users() const { return knows_users_; }
  /// The newest that the node has seen, confirmed or not.
  [[nodiscard]] const users::user_table& table() const { return *table_; }
  /// Rises whenever logins have to `follow`.
  [[nodiscard]] std::uint64_t generation() const { return generation_; }

  /// A user as this node treats it.
  [[nodiscard]] std::optional<users::user> find(std::string_view name, std::string_view requirepass) const;

  /// Nothing if it is refused. Without a `password`, as for a new connection, only a user who needs none gets in.
  [[nodiscard]] std::optional<login> log_in(std::string_view name, std::optional<std::string_view> password,
                                            const client_origin& from, std::string_view requirepass);
  /// Whether protected mode is what keeps this user out.
  [[nodiscard]] bool is_protected_from(const users::user& who, const client_origin& from) const;

  enum class change { none, permissions, logged_out, deleted };
  /// Brings a login up to the present users. As in Redis, `off` and new passwords only affect later logins.
  [[nodiscard]] change follow(login& one, const client_origin& from, std::string_view requirepass);

private:
  [[nodiscard]] std::optional<login> admit(std::string_view name, const std::string& hash, const client_origin& from,
                                           std::string_view requirepass);
  [[nodiscard]] std::shared_ptr<const permissions> permissions_of(const std::string& name);

  const commands::command_table* commands_;
  users::shared_table table_ = users::user_table::initial();
  std::map<std::string, std::shared_ptr<const permissions>> permissions_; ///< Of those who have come, by name.
  std::uint64_t generation_ = 0;
  bool knows_users_ = true;
  bool is_protected_ = true;
};

inline constexpr std::string_view protected_mode_error =
    "DENIED Troupe is running in protected mode: clients on other machines need a password or a client certificate. "
    "Log in as a user who has a password, or start the node with --password-file, --tls-auth-clients or --insecure";

} // namespace troupe::resp
