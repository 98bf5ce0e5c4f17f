#include "actors/founding/founding.hpp"

#include "messages/phrases.hpp"
#include "messages/shard_map.hpp"
#include "messages/terms.hpp"
#include "troupe/assert.hpp"

#include <algorithm>

namespace troupe {

namespace {

/// Strangers' claims that are remembered at a time.
constexpr std::size_t most_callers = 64;

std::string node_in_words(peer_id id) {
  return "node " + std::to_string(id.value());
}

template <class Map>
std::string ids_of(const Map& map) {
  std::string text;
  for (const auto& [id, value] : map)
    text += (text.empty() ? "" : ",") + std::to_string(id.value());
  return text;
}

template <class A, class B>
bool same_ids(const A& a, const B& b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](const auto& one, const auto& other) { return one.first == other.first; });
}

void add(std::string& list, std::string_view separator, const std::string& words) {
  if (!words.empty())
    list.append(list.empty() ? "" : separator).append(words);
}

/// Its cluster was founded before that was noted.
bool is_of_old(const hello& words) {
  return words.standing.step == founding_step::founded && words.cluster_id == 0;
}

} // namespace

founding::founding(link_identity me, std::map<peer_id, std::string> members, founding_standing noted)
    : me_{std::move(me)}, members_{std::move(members)}, standing_{std::move(noted)} {
  TROUPE_ASSERT(members_.contains(me_.self), "a node is among its own members");
  TROUPE_ASSERT(standing_.step != founding_step::founded, "a cluster is founded once");
  if (standing_.step == founding_step::fresh)
    for (const auto& [id, address] : members_)
      standing_.disks[id] = id == me_.self ? me_.disk : uuid{};
}

founding_output founding::step(const founding_event& event, instant now) {
  founding_output out;
  if (is_over_)
    return out;
  if (const auto* answer = std::get_if<founding_answer>(&event))
    hear(*answer, now, out);
  else if (const auto* call = std::get_if<founding_call>(&event))
    hear(*call, now, out);
  else if (std::holds_alternative<founding_noted>(event)) {
    standing_ = std::exchange(noting_, std::nullopt).value();
    out.tell = true;
    out.begin = is_over_ = standing_.step == founding_step::founded;
  }
  const auto is_past = [now](const auto& each) { return now - each.second.at > heard_for; };
  std::erase_if(answers_, is_past);
  std::erase_if(callers_, is_past);
  if (!is_over_ && !noting_)
    look(out);
  if (is_over_)
    waits_for_.clear();
  return out;
}

void founding::hear(const founding_answer& answer, instant now, founding_output& out) {
  const auto& words = answer.words;
  answers_[answer.asked] = {now, answer.refused ? answer.refused->words : "", words};
  const bool is_member =
      words.from == answer.asked && words.cluster == me_.cluster && same_ids(words.standing.disks, members_);
  if (!is_member)
    return;
  if (answer.refused && ends_node(answer.refused->reason)) {
    out.end = answer.refused->words;
    is_over_ = true;
  } else if (is_founded_on_mine(words) && !noting_) {
    note(founding_step::founded, standing_.disks, out);
  }
}

void founding::hear(const founding_call& call, instant now, founding_output& out) {
  const auto& words = call.words;
  if (words.cluster != me_.cluster || !members_.contains(words.from))
    return;
  if (callers_.size() < most_callers || callers_.contains({words.from, words.disk}))
    callers_[{words.from, words.disk}] = {now, call.address, words};
  if (is_founded_on_mine(words) && !noting_)
    note(founding_step::founded, standing_.disks, out);
}

bool founding::is_founded_on_mine(const hello& words) const {
  return standing_.step == founding_step::agreed && words.cluster_id != 0
      && words.cluster_id == cluster_id_of(me_.cluster, standing_.disks);
}

void founding::note(founding_step step, const member_disks& disks, founding_output& out) {
  noting_ = out.note = founding_standing{step, disks};
}

/// Looks at what is known now: says whom the node waits for, and takes the next step if nobody is left.
void founding::look(founding_output& out) {
  member_disks view;
  std::string silent;
  std::string troubles;
  for (const auto& [id, address] : members_) {
    view[id] = id == me_.self ? me_.disk : uuid{};
    if (id == me_.self) {
      add(troubles, "; ", doubled(id, me_.disk));
    } else if (!answers_.contains(id)) {
      add(silent, ", ", name_of(id));
    } else if (const auto trouble = trouble_with(id); !trouble.empty()) {
      add(troubles, "; ", trouble);
    } else {
      view[id] = answers_.at(id).words.disk;
    }
  }
  const bool reaches_all = silent.empty() && troubles.empty();
  if (standing_.step == founding_step::fresh && standing_.disks != view) {
    standing_.disks = view;
    out.tell = true;
  }
  add(troubles, "; ", lost_disk());
  waits_for_ = troubles;
  add(waits_for_, "; ", silent.empty() ? "" : "no answer yet from " + silent);
  standing_.step == founding_step::fresh ? look_fresh(reaches_all, out) : look_agreed(out);
  if (waits_for_.empty())
    waits_for_ = "the members are agreeing with each other";
}

void founding::look_fresh(bool reaches_all, founding_output& out) {
  if (!reaches_all)
    return;
  const auto is_founded = [](const auto& each) { return each.second.words.cluster_id != 0; };
  if (const auto at = std::find_if(answers_.begin(), answers_.end(), is_founded); at != answers_.end()) {
    // It knows this disk, and took its word for what is forgotten here.
    out.end = name_of(at->first) + " says that the cluster was founded with this node's disk, " + to_string(me_.disk)
        + ", which knows nothing of it: its data directory is an older copy; put back the newest one";
    is_over_ = true;
    return;
  }
  if (std::any_of(answers_.begin(), answers_.end(), [](const auto& each) { return is_of_old(each.second.words); })) {
    standing_.step = founding_step::founded;
    out.begin = is_over_ = true;
    return;
  }
  std::string deaf;
  for (const auto& [id, answer] : answers_)
    for (const auto& [other, disk] : answer.words.standing.disks)
      if (disk != standing_.disks.at(other) && answer.words.standing.step == founding_step::fresh)
        add(deaf, "; ", name_of(id) + " does not hear " + name_of(other) + " yet");
  if (!deaf.empty())
    waits_for_ = deaf;
  else if (waits_for_.empty()) // No disk was lost.
    note(founding_step::agreed, standing_.disks, out);
}

void founding::look_agreed(founding_output& out) {
  for (const auto& [id, disk] : standing_.disks)
    if (id != me_.self) {
      const auto at = answers_.find(id);
      if (at == answers_.end() || at->second.words.disk != disk || at->second.words.standing != standing_)
        return;
    }
  note(founding_step::founded, standing_.disks, out);
}

std::string founding::name_of(peer_id member) const {
  const auto at = members_.find(member);
  return node_in_words(member) + (at == members_.end() ? "" : " (" + at->second + ")");
}

/// Why whoever answers at the address of `member` is not the one that the node means; empty if it is.
std::string founding::trouble_with(peer_id member) const {
  const auto& [at, refusal, words] = answers_.at(member);
  const auto name = name_of(member);
  if (!refusal.empty() && (words.from == nobody || words.cluster != me_.cluster))
    return name + " refuses this node: " + refusal;
  if (words.cluster != me_.cluster)
    return name + " belongs to cluster \"" + without_controls(words.cluster) + "\", this node to \"" + me_.cluster
        + (shards_in_name(words.cluster) != shards_in_name(me_.cluster) ? "\": " + terms().same_shards
                                                                        : "\": give both the same name of the cluster");
  if (words.from != member)
    return "at " + members_.at(member) + " answers " + node_in_words(words.from) + ", where " + node_in_words(member)
        + " is expected: give each node an id of its own, and the same list of peers everywhere";
  if (!same_ids(words.standing.disks, members_)) {
    const bool is_founded = words.standing.step == founding_step::founded;
    const auto lists = name + (is_founded ? " has founded a cluster" : " was started") + " with the nodes "
        + ids_of(words.standing.disks) + ", this node with " + ids_of(members_);
    if (!is_founded)
      return lists + ": give the same list of peers everywhere";
    if (words.standing.disks.contains(me_.self))
      return lists + ": give this node that cluster's list of peers";
    return lists + ": keep that cluster's data. To join it, stop this node, " + terms().add_node + " "
        + std::to_string(me_.self.value()) + ' ' + members_.at(me_.self) + terms().add_member_flags
        + ", and start this node with the ticket. "
          "If it has a ticket already, only "
        + terms().ticket + " is missing";
  }
  if (!refusal.empty())
    return name + " refuses this node: " + refusal;
  if (words.disk == me_.disk)
    return name + " runs on a copy of this node's data directory: start it on an empty one";
  for (const auto& [id, other] : answers_)
    if (id < member && other.words.disk == words.disk)
      return name + " and " + name_of(id) + " run on copies of one data directory: start one of them on an empty one";
  return doubled(member, words.disk);
}

/// Whether another disk than that one claims the id, too.
std::string founding::doubled(peer_id id, const uuid& disk) const {
  for (const auto& [claim, caller] : callers_)
    if (claim.first == id && claim.second != disk)
      return "two nodes claim to be " + node_in_words(id) + ", the one at " + members_.at(id)
          + " and one that calls from " + caller.address + ": give each node an id of its own";
  return {};
}

/// Whether a disk is not there any more that some member, or this node, has agreed on.
std::string founding::lost_disk() const {
  const auto* agreed = standing_.step == founding_step::agreed ? &standing_.disks : nullptr;
  bool is_founded = false;
  for (const auto& [id, answer] : answers_) {
    const auto& theirs = answer.words.standing;
    is_founded = is_founded || theirs.step == founding_step::founded;
    if (agreed == nullptr && theirs.step == founding_step::agreed && same_ids(theirs.disks, members_))
      agreed = &theirs.disks;
  }
  if (agreed == nullptr || is_founded)
    return {};
  std::string lost;
  std::size_t count = 0;
  for (const auto& [id, disk] : *agreed) {
    const auto at = answers_.find(id);
    const auto* present = id == me_.self                      ? &me_.disk
        : at != answers_.end() && at->second.words.from == id ? &at->second.words.disk
                                                              : nullptr;
    if (present != nullptr && *present != disk) {
      add(lost, " and ", name_of(id));
      ++count;
    }
  }
  if (count == 0)
    return {};
  const auto what = lost + " came back with another disk than the members had agreed on to found the cluster";
  // Whoever served had a quorum of founded members with it. Of those that answer none is founded.
  const bool all_answer =
      answers_.size() + 1 == members_.size() && std::all_of(answers_.begin(), answers_.end(), [this](const auto& each) {
        return each.second.words.from == each.first && each.second.words.cluster == me_.cluster;
      });
  const bool was_never_served = all_answer && count < members_.size() / 2 + 1;
  return what
      + (was_never_served ? std::string{". "} + phrases::never_served
                 + ": stop all nodes, empty all their data directories, and start them again"
                          : ": put back the disk it had");
}

} // namespace troupe
