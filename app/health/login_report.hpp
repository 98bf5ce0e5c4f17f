/// \file
/// What a node asks of clients of the user `default`. It holds no password, and no hash of one.
#pragma once

#include <cstdint>

namespace troupe::resp {

/// Health reports carry these numbers, so they never change.
enum class login_state : std::uint8_t {
  undecided = 1,        ///< It does not know the users yet, is a new member that waits, or has no Redis clients.
  no_password = 2,      ///< `default` has `nopass`, and the node has no password of its own.
  own_password = 3,     ///< `default` has `nopass`, so the node's own password counts.
  cluster_rules = 4,    ///< `default` is off, or has passwords for all nodes.
  ignored_password = 5, ///< `default` has passwords for all nodes, and the node's own is none of them.
  refusing = 6,         ///< It is a new member that would be open, and so serves no client.
};

struct login_report {
  login_state state = login_state::undecided;
  bool needs_certificate = false;
  bool has_changed_users = false; ///< The node has seen a change of the cluster's users.

  /// Returns whether the node's own settings decide who may be `default`.
  [[nodiscard]] bool goes_by_own_settings() const {
    return state == login_state::no_password || state == login_state::own_password;
  }
  /// Returns whether this node has no password, and `other` asks for all that this node asks for, and more.
  [[nodiscard]] bool is_open_beside(const login_report& other) const {
    if (state != login_state::no_password || !other.goes_by_own_settings())
      return false;
    const bool wants_password = other.state == login_state::own_password;
    return needs_certificate ? other.needs_certificate && wants_password : other.needs_certificate || wants_password;
  }
};

} // namespace troupe::resp
