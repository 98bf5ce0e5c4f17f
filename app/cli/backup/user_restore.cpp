#include "app/cli/backup/user_restore.hpp"

#include "app/cli/backup/backup_label.hpp"
#include "app/cli/backup/given_up.hpp"
#include "app/cli/backup/restored_users.hpp"
#include "app/cli/backup/store_copy.hpp"
#include "app/cli/real_time.hpp"

#include <set>

namespace troupe::backup {

void user_restore::check(dry_run& checks) {
  choose();
  for (const auto& each : commands_)
    checks.add(each);
}

void user_restore::write(progress_line& progress) {
  choose();
  for (const auto& each : commands_) {
    has_begun_ = true;
    progress.show(now(), "writing user " + shown(each[2]));
    require_done(settings_.at, client_.ask(each), "user " + shown(each[2]));
  }
}

void user_restore::choose() {
  commands_.clear();
  const auto listed = client_.ask({"ACL", "LIST"});
  const auto& own = settings_.access.user;
  const bool has_other_user = listed.elements.size() > 1 || (!own.empty() && own != users::default_user);
  if (settings_.users || !has_other_user)
    require_done(settings_.at, listed, std::string{about_users});
  is_left_out_ = !settings_.users && (has_other_user || has_changed_users());
  if (!is_left_out_)
    commands_ = user_commands(*saved_, listed, own, settings_.users && settings_.replace);
}

// ACL LIST does not show that a user was made and deleted. But in every release, a backup has users only after a
// change.
bool user_restore::has_changed_users() {
  store_copy copy{""};
  for (bool names_root = false;;) {
    const auto reply = client_.ask(copy.request());
    if (reply.is_error("SHARDED") && !std::exchange(names_root, true)) {
      copy = store_copy{"ROOT"};
      continue;
    }
    const auto step = copy.receive(reply);
    if (step == store_copy::step::begun || step == store_copy::step::gone)
      continue;
    if (copy.is_open())
      static_cast<void>(client_.ask(copy.end_request()));
    if (!reply.is_error("NOPERM")) // Only a change takes that permission from `default`.
      require_done(settings_.at, reply, "cannot find out whether the users have changed (give --users or --keys-only)");
    return step != store_copy::step::piece || has_users(reply.text);
  }
}

std::string user_restore::report() const {
  std::set<std::string> written;
  for (const auto& each : commands_)
    written.insert(each[2]);
  std::string others;
  for (const auto& [name, row] : saved_->all())
    if (!written.contains(name))
      others += (others.empty() ? "" : ", ") + shown(name);
  if (is_left_out_)
    return "\nleft out the backup's users, whose logins may have been revoked since: " + others
        + "\nto add the missing ones, run it again with --users-only and without --replace; --users adds them with the "
          "keys";
  auto lines = "\nusers: " + std::to_string(written.size()) + " restored"
      + (others.empty() ? "" : "; kept as the cluster had them, without both --users and --replace: " + others);
  const auto saved_default = saved_->find(users::default_user).value_or(users::user{});
  if (written.contains(std::string{users::default_user}) && saved_default.is_on && saved_default.needs_no_password)
    lines += "\nthe backup has no password for default: a node without --password-file admits everybody";
  return lines;
}

} // namespace troupe::backup
