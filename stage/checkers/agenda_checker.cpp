#include "stage/checkers/agenda_checker.hpp"

#include "messages/text.hpp"

namespace troupe {

namespace {

std::optional<std::int64_t> earliest_timer(const agenda& of) {
  std::optional<std::int64_t> earliest;
  for (const auto& [name, each] : of.timers())
    earliest = std::min(each.due, earliest.value_or(each.due));
  return earliest;
}

} // namespace

bool agenda_checker::applies(peer_id node, const command& what, unsigned earlier, const agenda& after, instant now) {
  const auto who = "node " + text(node) + " at entry " + text(what.index);
  const auto due = earliest_timer(after);
  if (!what.is_timer && (after.now() != what.leader_time || (due && *due <= what.leader_time)))
    judge_.fail("G5: " + who + " runs a command before the timers of its time");
  if (after.last_effect() - after.effects().size() > acknowledged_)
    judge_.fail("G1: " + who + " has lost effect " + text(acknowledged_ + 1) + ", which nobody has acknowledged");
  const auto hash = std::hash<std::string>{}(after.encode());
  const auto [known, is_first] = hashes_.emplace(std::pair{what.index, earlier}, hash);
  if (known->second != hash)
    judge_.fail("G4: " + who + " has other effects or timers than the first node there");
  if (!is_first)
    return false;
  for (const auto& each : after.effects())
    if (each.id > emitted_.size())
      emitted_.emplace_back(each.content.view());
  next_due_ = due;
  last_ = {what.term, what.leader_time, now};
  return true;
}

// Within a term, a leader's log time runs at most 1 % slow. A follower may not know it, so only leaders are judged.
void agenda_checker::answers(peer_id node, const agenda& its_agenda, instant asked_at, term_number latest_term) {
  if (last_.term != latest_term || asked_at <= last_.applied_at)
    return;
  const auto passed = (asked_at - last_.applied_at) / std::chrono::microseconds{1};
  if (const auto due = earliest_timer(its_agenda); due && *due < last_.time + passed * 98 / 100)
    judge_.fail("G6: node " + text(node) + " answers a read although a timer was due before it was asked");
}

void agenda_checker::delivers(const effect& one) {
  if (one.id == 0 || one.id > emitted_.size() || emitted_[one.id - 1] != one.content.view())
    judge_.fail("G2: effect " + text(one.id) + " is delivered, and no command has emitted it so");
  else if (one.id > acknowledged_ + 1)
    judge_.fail("G3: effect " + text(one.id) + " is delivered before effect " + text(acknowledged_ + 1)
                + " is acknowledged");
}

void agenda_checker::watches(peer_id node, const effect& one) {
  const auto who = "the watcher of node " + text(node) + " gets effect " + text(one.id);
  if (one.id == 0 || one.id > emitted_.size() || emitted_[one.id - 1] != one.content.view())
    judge_.fail("G9: " + who + ", and no command has emitted it so");
  else if (!watched_.contains(node) || one.id != watched(node) + 1)
    judge_.fail("G9: " + who + " after " + text(watched(node)) + ", without a notice");
  watched_[node] = one.id;
}

void agenda_checker::misses(peer_id node, std::uint64_t up_to) {
  if (up_to < watched(node) || up_to > emitted())
    judge_.fail("G10: the watcher of node " + text(node) + " gets a notice for effect " + text(up_to) + " after "
                + text(watched(node)) + " of " + text(emitted()));
  watched_[node] = up_to;
}

} // namespace troupe
