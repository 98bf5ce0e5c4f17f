/// \file
/// The users' part of `troupe restore --at`: whether it writes them, and its report.
#pragma once

#include "app/cli/backup/dry_run.hpp"
#include "app/cli/options/program_options.hpp"
#include "app/cli/progress_line.hpp"
#include "app/users/user_table.hpp"

#include <string>
#include <vector>

namespace troupe::backup {

/// A backup may hold logins that were revoked since. So its users need --users, unless the cluster never changed any.
/// Failures throw `given_up`.
class user_restore {
public:
  /// `client` and `settings` must outlive this object. `saved` is not null.
  user_restore(patient_client& client, const restore_settings& settings, users::shared_table saved)
      : client_{client}, settings_{settings}, saved_{std::move(saved)} {}

  /// Adds the commands that `write` would send now.
  void check(dry_run& checks);
  /// Decides anew, since the users may have changed while the keys were written.
  void write(progress_line& progress);

  /// Returns whether `write` has sent a change.
  [[nodiscard]] bool has_begun() const { return has_begun_; }
  /// Returns lines on the users that `write` has restored or left out. Each begins with a line break.
  [[nodiscard]] std::string report() const;

private:
  void choose();
  [[nodiscard]] bool has_changed_users();

  patient_client& client_;
  const restore_settings& settings_;
  users::shared_table saved_;
  std::vector<words> commands_;
  bool is_left_out_ = false;
  bool has_begun_ = false;
};

} // namespace troupe::backup
