/// \file
/// Keeps a new member from serving without a login while all other members ask for one.
#pragma once

#include "app/health/login_report.hpp"
#include "messages/membership.hpp"
#include "troupe/types.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

namespace troupe::resp {

/// The recent reports of members, by their ids.
using member_logins = std::map<peer_id, login_report>;

/// Returns whether some of `others` go by their own settings, and `own` is open beside each of those.
[[nodiscard]] bool is_open_beside_all(const login_report& own, const member_logins& others);

/// Each start decides once, until the member has served. Members that are down do not count.
class join_check {
public:
  /// The longest wait for the reports of all members. Each reports once a second.
  static constexpr auto patience = std::chrono::seconds{3};

  enum class verdict : std::uint8_t { serves, undecided, refuses };

  /// For a founder, or a member that has served before.
  join_check() = default;
  [[nodiscard]] static join_check of_new_member() {
    join_check check;
    check.verdict_ = verdict::undecided;
    return check;
  }

  /// Decides, if the reports suffice. `members` includes `self`.
  void step(peer_id self, const login_report& own, const member_logins& others, const membership& members, instant now);
  [[nodiscard]] verdict result() const { return verdict_; }

private:
  verdict verdict_ = verdict::serves;
  std::optional<instant> waits_until_;
};

/// Returns whether the cluster keeps its quorum without `self`, which a leader may make a voter at any moment.
[[nodiscard]] bool is_dispensable(peer_id self, const member_logins& others, const membership& members);

/// The cause and the remedy of `verdict::refuses`.
inline constexpr std::string_view open_member_refusal =
    "this new member would serve all data without a login, while the other members ask for one; start it with their "
    "--password-file, and with --tls-auth-clients if they have that";

} // namespace troupe::resp
