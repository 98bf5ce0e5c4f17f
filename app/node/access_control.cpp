#include "app/node/access_control.hpp"

#include "app/users/passwords.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

void access_control::start(bool is_protected) {
  knows_users_ = false;
  is_protected_ = is_protected;
  static_cast<void>(users::hash_of({})); // OpenSSL reads its settings at first use. The event loop reads no file.
}

// The user of each login is in `permissions_`, unless that login has yet to follow an earlier change.
void access_control::update(const users::shared_table& table, bool is_confirmed) {
  bool affects_logins = false;
  if (table && table->version() > table_->version()) {
    for (const auto name : table_->names_not_shared_with(*table)) {
      const auto& before = *table_->row_of(name);
      const auto* after = table->row_of(name);
      if (after == nullptr || after->made_at != before.made_at || after->rules != before.rules)
        affects_logins |= permissions_.erase(std::string{name}) > 0;
    }
    table_ = table;
  }
  if (knows_users_ ? !affects_logins : !is_confirmed)
    return;
  if (!std::exchange(knows_users_, true))
    permissions_.clear();
  ++generation_;
  renewals_before_change_ = renewals_;
}

void access_control::renew(instant asked_at, instant now) {
  expires_at_ = std::max(expires_at_, asked_at + lease);
  ++renewals_;
  if (now >= expires_at_) // The node has paused since it asked.
    return;
  is_expired_ = is_renewal_due_ = false;
  grace_ends_at_.reset();
}

instant access_control::end_of_grace(instant now) {
  grace_ends_at_ = grace_ends_at_.value_or(now + grace);
  return *grace_ends_at_;
}

std::optional<users::user> access_control::find(std::string_view name, std::string_view requirepass) const {
  auto found = (knows_users_ ? table_ : users::user_table::initial())->find(name);
  if (found && name == users::default_user && found->needs_no_password && !requirepass.empty()) {
    found->needs_no_password = false;
    found->password_hashes = {users::hash_of(requirepass)};
  }
  return found;
}

login_state access_control::state_of_default(std::string_view requirepass) const {
  if (!knows_users_)
    return login_state::undecided;
  const auto who = find(users::default_user, {}).value_or(users::user{});
  if (who.is_on && who.needs_no_password)
    return requirepass.empty() ? login_state::no_password : login_state::own_password;
  const bool has_others = who.is_on && !who.password_hashes.empty();
  return has_others && !requirepass.empty() && !who.has_password(users::hash_of(requirepass))
      ? login_state::ignored_password
      : login_state::cluster_rules;
}

bool access_control::is_protected_from(const users::user& who, const client_origin& from) const {
  return is_protected_ && who.is_on && who.needs_no_password && !from.is_loopback && !from.has_certificate;
}

std::optional<login> access_control::log_in(std::string_view name, std::optional<std::string_view> password,
                                            const client_origin& from, std::string_view requirepass) {
  return admit(name, password ? users::hash_of(*password) : "", from, requirepass);
}

std::optional<login> access_control::admit(std::string_view name, const std::string& hash, const client_origin& from,
                                           std::string_view requirepass) {
  const auto who = find(name, requirepass);
  if (!who || !who->is_on || is_protected_from(*who, from))
    return std::nullopt;
  if (!who->needs_no_password && !who->has_password(hash))
    return std::nullopt;
  login made{std::string{name}};
  made.may = permissions_of(made.user);
  made.generation = generation_;
  made.made_at = table_->row_of(made.user)->made_at;
  made.renewals = renewals_;
  if (!is_confirmed())
    made.provisional = who->needs_no_password ? "" : hash;
  return made;
}

/// Returns the user's permissions; null if there is no such user.
std::shared_ptr<const permissions> access_control::permissions_of(const std::string& name) {
  auto& known = permissions_[name];
  if (const auto who = known ? std::nullopt : find(name, {}))
    known = std::make_shared<const permissions>(*commands_, *who);
  return known;
}

access_control::change access_control::follow(login& one, const client_origin& from, std::string_view requirepass) {
  if (std::exchange(one.generation, generation_) == generation_ || !one.may)
    return change::none;
  // If no user was ever changed, the provisional login was already checked against the right users.
  if (const auto hash = std::exchange(one.provisional, std::nullopt);
      hash && one.renewals == renewals_before_change_ && table_->version() > 0) {
    const auto again = admit(one.user, *hash, from, requirepass);
    if (!again) {
      one.may = nullptr;
      return change::logged_out;
    }
    one.made_at = again->made_at; // The CLIENT KILL USER that this node has missed may be older than the login.
  }
  const auto* found = table_->row_of(one.user);
  const bool is_there = found != nullptr && (one.is_spared || found->made_at == one.made_at);
  const auto before = std::exchange(one.may, is_there ? permissions_of(one.user) : nullptr);
  if (!one.may)
    return change::ended;
  return one.may == before || one.may->rules() == before->rules() ? change::none : change::permissions;
}

} // namespace troupe::resp
