#include "actors/link/identity_checks.hpp"

namespace troupe {

void identity_checks::handle(const hello_heard& heard) {
  const auto& words = heard.words;
  if (brings_newer_members(*me_, words) && !follow_members_of(heard))
    return out_.verdicts.push_back(
        {heard, refusal_notice{link_refusal::unconfirmed, "its members are not confirmed yet"}});
  auto notice = heard.is_inbound ? judge_caller(*me_, known_, words) : judge(*me_, known_, words);
  if (const auto place = known_.find(words.from); place != known_.end()) {
    auto& known = place->second;
    if (const auto after = notice ? refused(known, words, notice->reason) : met(known, words);
        after && known != after) {
      out_.is_first_meeting = !std::exchange(known, after);
      out_.records.push_back({words.from, *after});
    }
  }
  if (notice || is_recorded(words.from))
    out_.verdicts.push_back({heard, std::move(notice)});
  else
    waiting_[words.from][heard.is_inbound] = heard;
}

// Clones may have moved their members, and this node would then find them at the new addresses. So it believes an
// unconfirmed caller only once it has lost its cluster. Until then, real changes reach it through its log or its dials.
// For example, all others have moved while this node was down. Then only their calls can name the new addresses.
bool identity_checks::follow_members_of(const hello_heard& heard) {
  const auto& words = heard.words;
  std::vector<peer_id> moved;
  for (const auto& [id, one] : me_->members.members)
    if (words.members.has(id, one.disk) && words.members.find(id)->address != one.address)
      moved.push_back(id);
  const auto before = known_.contains(words.from) ? known_.at(words.from) : std::nullopt;
  const bool is_member = before && before->disk == words.disk;
  if (heard.is_inbound && (is_member ? met(before, words) != *before : !moved.empty())) {
    if (heard.is_in_contact || (is_member && words.boot <= before->boot))
      return false;
    out_.moved_by_caller = std::move(moved);
  }
  handle(words.members);
  return true;
}

// Hellos that have waited are judged again: the member may have restarted meanwhile.
void identity_checks::handle(const record& durable) {
  if (!durable_.contains(durable.peer))
    return; // It was removed meanwhile.
  durable_.at(durable.peer) = durable.met;
  if (is_recorded(durable.peer))
    for (const auto& [is_inbound, heard] : std::exchange(waiting_[durable.peer], {}))
      handle(heard);
}

void identity_checks::handle(const membership& committed) {
  if (committed.version <= me_->members.version)
    return;
  out_.former_members = me_->members;
  adopt_members(*me_, known_, committed);
  adopt_members(*me_, durable_, committed);
}

// That a copy was refused may still be on its way to the disk. The member itself does not wait for that.
bool identity_checks::is_recorded(peer_id peer) const {
  const auto& durable = durable_.at(peer);
  const auto& known = known_.at(peer);
  return durable && known && durable->disk == known->disk && durable->boot == known->boot
      && durable->start_id == known->start_id;
}

} // namespace troupe
