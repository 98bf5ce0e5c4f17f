#include "actors/link/identity_checks.hpp"

#include "messages/mutant_names.hpp"

namespace troupe {

void identity_checks::handle(const hello_heard& heard) {
  const auto& words = heard.words;
  if (brings_newer_members(*me_, words)) {
    if (!is_confirmed(heard) && !TROUPE_MUTANT(address_from_caller))
      return out_.verdicts.push_back(
          {heard, refusal_notice{link_refusal::unconfirmed, "its members are not confirmed yet"}});
    handle(words.members);
  }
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

// Clones may have moved their members, or added one. Their calls look like those of a real cluster that did so while
// this node was down. If this node followed them, their leader would overwrite entries that it has acknowledged.
bool identity_checks::is_confirmed(const hello_heard& heard) const {
  const auto before = known_.contains(heard.words.from) ? known_.at(heard.words.from) : std::nullopt;
  return !heard.is_inbound || before == met(before, heard.words);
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
