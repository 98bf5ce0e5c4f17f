/// \file
/// Decides who may log in at this node, by the cluster's users, the node's `requirepass`, and protected mode.
#pragma once

#include "app/health/login_report.hpp"
#include "app/node/permissions.hpp"
#include "app/users/user_table.hpp"
#include "troupe/types.hpp"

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
  bool has_certificate = false; ///< TLS has verified a client certificate.
  bool is_unix_socket = false;
  bool is_cluster_client = false;  ///< It came to `--cluster-client`.
  bool is_sentinel_client = false; ///< It came to `--sentinel-client`.

  /// Returns the mode that INFO and HELLO report.
  [[nodiscard]] std::string_view mode() const {
    return is_cluster_client ? "cluster" : is_sentinel_client ? "sentinel" : "standalone";
  }
};

/// The user that a connection is logged in as.
struct login {
  std::string user{users::default_user};
  std::shared_ptr<const permissions> may = {}; ///< Null: the client has not logged in.
  std::uint64_t generation = 0;                ///< The generation of users that `may` was built from.
  /// The user's `made_at`. Reveals a deletion or a CLIENT KILL USER even if the node skipped that version.
  std::uint64_t made_at = 0;
  /// Set if the login came while the users were not confirmed: the password's hash (empty: no password). The login is
  /// checked again if they turn out to have changed.
  std::optional<std::string> provisional = {};
  std::uint64_t renewals = 0; ///< The node's, at the login. One more confirms a provisional login.
  bool is_spared = false;     ///< The connection's own CLIENT KILL USER is under way, so `made_at` does not count.
};

/// Each node has its own `requirepass`. It is the password of `default` while that user has `nopass` in the cluster.
///
/// A node that has just started may have an old state. So it knows the users only once a leader has confirmed them.
/// Until then it uses the users of a new cluster, and connections hold back commands that could do harm.
/// A confirmation lasts for `lease`. So a change is in force everywhere after that time, also at nodes that missed it.
class access_control {
public:
  static constexpr auto lease = std::chrono::seconds{1};
  static constexpr auto between_renewals = duration{lease} / 2;
  static constexpr auto grace = std::chrono::milliseconds{250};

  /// `commands` must outlive this object.
  explicit access_control(const commands::command_table& commands) : commands_{&commands} {}

  /// Call when the node starts. `is_protected`: only loopback clients are served without a password or certificate.
  void start(bool is_protected);

  /// Adopts `table` if it is newer. `is_confirmed`: the table is a leader's answer, in which null means "no change".
  void update(const users::shared_table& table, bool is_confirmed);

  /// A leader has confirmed the users, in reply to a query sent at `asked_at`.
  void renew(instant asked_at, instant now);
  /// Returns until when a command waits for a renewal, if it may also run without one. The first call starts that time.
  [[nodiscard]] instant end_of_grace(instant now);
  /// Call at each step. A node without other members misses no change.
  void expire(instant now, bool has_others) {
    is_expired_ = has_others && now >= expires_at_;
    is_renewal_due_ = has_others && now >= renewal_due_at();
  }
  [[nodiscard]] bool is_confirmed() const { return knows_users_ && !is_expired_; }
  [[nodiscard]] bool is_renewal_due() const { return is_renewal_due_; }
  [[nodiscard]] instant renewal_due_at() const { return expires_at_ - lease + between_renewals; }

  [[nodiscard]] bool knows_users() const { return knows_users_; }
  /// Call if another member has seen a change of the users, which this node may have missed.
  void note_change_elsewhere() { is_changed_elsewhere_ = true; }
  /// Returns whether the cluster's users are known to have changed, ever.
  [[nodiscard]] bool have_users_changed() const { return table_->version() > 0 || is_changed_elsewhere_; }
  /// Returns the newest user table that the node has seen, confirmed or not.
  [[nodiscard]] const users::user_table& table() const { return *table_; }
  /// Returns a number that rises whenever logins must be updated with `follow`.
  [[nodiscard]] std::uint64_t generation() const { return generation_; }

  /// Returns the user with this node's `requirepass` applied.
  [[nodiscard]] std::optional<users::user> find(std::string_view name, std::string_view requirepass) const;

  /// Returns which password `default` needs at this node.
  [[nodiscard]] login_state state_of_default(std::string_view requirepass) const;

  /// Returns the login, or nothing if it is refused. Without a `password`, as for a new connection, only a `nopass`
  /// user can log in.
  [[nodiscard]] std::optional<login> log_in(std::string_view name, std::optional<std::string_view> password,
                                            const client_origin& from, std::string_view requirepass);
  /// Returns whether protected mode keeps this user out.
  [[nodiscard]] bool is_protected_from(const users::user& who, const client_origin& from) const;

  enum class change { none, permissions, logged_out, ended };
  /// Updates a login to the current users. As in Redis, `off` and new passwords only affect later logins.
  [[nodiscard]] change follow(login& one, const client_origin& from, std::string_view requirepass);

private:
  [[nodiscard]] std::optional<login> admit(std::string_view name, const std::string& hash, const client_origin& from,
                                           std::string_view requirepass);
  [[nodiscard]] std::shared_ptr<const permissions> permissions_of(const std::string& name);

  const commands::command_table* commands_;
  users::shared_table table_ = users::user_table::initial();
  std::map<std::string, std::shared_ptr<const permissions>> permissions_; ///< A cache, by user name.
  std::uint64_t generation_ = 0;
  instant expires_at_{};
  std::optional<instant> grace_ends_at_; ///< Until the next renewal.
  std::uint64_t renewals_ = 0;
  std::uint64_t renewals_before_change_ = 0; ///< When the generation last rose.
  bool is_expired_ = false;
  bool is_renewal_due_ = false;
  bool knows_users_ = true;
  bool is_protected_ = true;
  bool is_changed_elsewhere_ = false;
};

inline constexpr std::string_view protected_mode_error =
    "DENIED Troupe is running in protected mode: clients on other machines need a password or a client certificate. "
    "Log in as a user who has a password, or start the node with --password-file, --tls-auth-clients or --insecure";

} // namespace troupe::resp
