// How a leader changes the members (paper §6). See consensus.hpp.
#include "actors/peer/quorum.hpp"
#include "messages/mutant.hpp"
#include "tests/cores/old/consensus.hpp"

#include <algorithm>

namespace troupe::old {

void consensus::handle(const linked_members& linked, instant now, peer_output& out) {
  history_.hear(linked);
  if (life_ != life::active || std::holds_alternative<follower_role>(role_) || !history_.is_behind())
    return;
  out.facts.push_back({fact::weight::warn, "event=step_down reason=newer_members"});
  become_follower(nobody, now, out);
}

/// It answers, has room and a sound log, and holds durably all that was committed an election timeout ago.
bool consensus::is_caught_up(peer_id id, instant now) const {
  if (id == self_)
    return !is_disk_full_;
  const auto& leading = *leadership();
  const auto& member = leading.members.at(id);
  return !member.has_hung_up && member.sent_at > now - options_.times.election_timeout_min && !member.is_disk_full
      && member.has_say && member.match >= leading.recent_commit;
}

std::string_view consensus::why_no_change() const {
  if (life_ != life::active || !is_leader() || is_handing_over())
    return "the leader is changing";
  // Until then an earlier leader's change may be under way that this log knows nothing of.
  if (commit_ <= leadership()->before_term && !TROUPE_MUTANT(M1))
    return "the leader has not committed an entry of its term yet";
  if (commit_ < history_.newest_index() || !members().outgoing.empty())
    return "a change of members is under way, and no majority has it yet";
  return {};
}

std::string consensus::who_lags(log_index index, instant now) const {
  for (const auto& [id, member] : leadership()->members) {
    if (!is_caught_up(id, now) || member.match < index)
      return node_name(id) + " is not connected, has no room, or has not caught up: it has "
          + std::to_string(member.match.value()) + " of " + std::to_string(commit_.value()) + " entries";
    if (!members().is_voter(id) && !history_.newest().find(id)->stays_learner)
      return node_name(id) + " is about to become a voter";
  }
  for (const auto& [id, one] : history_.newest().members)
    if (one.is_invited())
      return node_name(id) + " is invited, and has not joined yet";
  return {};
}

change_step consensus::change_members(const change_request& request, instant now, peer_output& out) {
  using kind = change_step::kind;
  if (const auto why = why_no_change(); !why.empty())
    return {kind::later, std::string{why}};
  if (const auto why = request.what == change_request::kind::catch_up ? who_lags(request.index, now) : ""; !why.empty())
    return {kind::later, why};
  const auto& present = history_.newest();
  auto step = plan_change(present, request);
  if (step.what != kind::next)
    return step;
  if (const auto why = why_too_old(present, history_.linked().too_old, request); !why.empty())
    return {kind::refused, why};
  if (request.what == change_request::kind::promote && !is_caught_up(request.id, now))
    return {kind::later, node_name(request.id) + " is not connected, has no room, or has not caught up"};
  if (TROUPE_MUTANT(M1) && commit_ <= leadership()->before_term && step.members.is_joint()) {
    --step.members.version;
    step.members = leave_joint(step.members);
  } else if (!is_quorum(step.members.ids(), [&](peer_id id) { return is_caught_up(id, now); }))
    return {kind::later,
            "the voters would have no majority that is connected and has caught up; bring back or remove those that "
            "are away first"};
  // The first entry only names the founders. Once it is committed, no older program is heard.
  if (present.version == 0) {
    step.members = present;
    step.members.version = 1;
  }
  append_configuration(step.members, now, out);
  step.why = "the change has begun";
  return step;
}

void consensus::append_configuration(const membership& next, instant now, peer_output& out) {
  entry_block_builder entry;
  entry.add(entry_kind::configuration, encode(next));
  append_as_leader(entry.take(), now);
  history_.append(unflushed_.back());
  auto& followers = std::get<leader_role>(role_).members;
  std::erase_if(followers, [&](const auto& each) { return !members().is_member(each.first); });
  // Answers to an earlier member of the same id name other incarnations.
  const auto incarnation = static_cast<std::uint32_t>(next.version << 16);
  for (const auto id : members().members())
    if (id != self_)
      followers.try_emplace(id, member_progress{.incarnation = incarnation, .sent_at = {}, .has_hung_up = true});
  out.followers_changed = true;
  settle(now, out);
}

/// What a leader does unasked. It may have stepped down when this returns.
void consensus::go_on_changing_members(instant now, peer_output& out) {
  const auto* leading = leadership();
  if (leading == nullptr || history_.newest().version == 0 || commit_ < history_.newest_index()
      || commit_ <= leading->before_term)
    return;
  if (!members().outgoing.empty())
    return append_configuration(leave_joint(history_.newest()), now, out);
  if (!members().is_voter(self_))
    return leave_cluster(now, out);
  for (const auto id : members().learners)
    if (!history_.newest().find(id)->stays_learner && is_caught_up(id, now)) {
      static_cast<void>(change_members({change_request::kind::promote, id}, now, out));
      return;
    }
}

/// Its removal is committed. It has taken no command since it wrote that entry, so a majority has everything.
void consensus::leave_cluster(instant now, peer_output& out) {
  const auto& followers = leadership()->members;
  const auto heir = std::find_if(followers.begin(), followers.end(),
                                 [&](const auto& each) { return can_take_over(each.first, each.second, now); });
  if (heir != followers.end())
    say(timeout_now{to(heir->first)}, out);
  out.facts.push_back({fact::weight::info, "event=step_down reason=removed"});
  become_follower(nobody, now, out);
}

} // namespace troupe::old
