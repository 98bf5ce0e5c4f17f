#include "app/node/join_check.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

/// A member that is down has reported nothing yet.
login_report login_of(peer_id id, const member_logins& others) {
  const auto found = others.find(id);
  return found != others.end() ? found->second : login_report{};
}

} // namespace

bool is_open_beside_all(const login_report& own, const member_logins& others) {
  const auto counts = [](const auto& each) { return each.second.goes_by_own_settings(); };
  const auto asks_for_more = [&](const auto& each) { return !counts(each) || own.is_open_beside(each.second); };
  return std::ranges::any_of(others, counts) && std::ranges::all_of(others, asks_for_more);
}

void join_check::step(peer_id self, const login_report& own, const member_logins& others, const membership& members,
                      instant now) {
  if (verdict_ != verdict::undecided || own.state == login_state::undecided || members.members.empty())
    return;
  waits_until_ = waits_until_.value_or(now + patience);
  const auto is_other = [self](const auto& each) { return each.first != self && !each.second.is_invited(); };
  const auto is_no_stricter = [&](const auto& each) {
    return each.second.goes_by_own_settings() && !own.is_open_beside(each.second);
  };
  // A report that names the cluster's rules is from another version of the users than this node has.
  const auto is_awaited = [&](const auto& each) {
    const auto its = login_of(each.first, others);
    return is_other(each) && !its.goes_by_own_settings() && its.state != login_state::refusing;
  };
  if (own.state != login_state::no_password || std::ranges::none_of(members.members, is_other)
      || std::ranges::any_of(others, is_no_stricter))
    verdict_ = verdict::serves;
  else if (now < *waits_until_ && std::ranges::any_of(members.members, is_awaited))
    return;
  else if (is_open_beside_all(own, others))
    verdict_ = verdict::refuses;
}

// Only members that serve count. Otherwise two new members might each rely on the other.
bool is_dispensable(peer_id self, const member_logins& others, const membership& members) {
  if (const auto* own = members.find(self); own != nullptr && own->stays_learner && !own->votes)
    return true;
  std::size_t voters = 1;
  std::size_t serving = 0;
  for (const auto& [id, member] : members.members) {
    if (id == self || member.is_invited() || (member.stays_learner && !member.votes))
      continue;
    const auto state = login_of(id, others).state;
    ++voters;
    serving += member.votes && state != login_state::undecided && state != login_state::refusing ? 1 : 0;
  }
  return !members.is_joint() && 2 * serving > voters;
}

} // namespace troupe::resp
