#include "app/cli/play/harm_watch.hpp"

#include "messages/phrases.hpp"
#include "messages/text.hpp"

namespace troupe::playing {

void harm_watch::look_at(const raft& peer) {
  if (found_ || !peer.is_leader())
    return;
  const auto& state = peer.state();
  if (const auto first = leaders_.emplace(state.term(), state.self).first->second; first != state.self)
    found_ = harm{"Two leaders: nodes " + text(first) + " and " + text(state.self) + " have both won term "
                      + text(state.term()) + ". That violates Election Safety (Figure 3).",
                  "second leader", state.self};
  for (const auto& [term, entry] : committed_)
    if (term < state.term() && !state.log.agrees_at(entry))
      found_ = harm{"A lost write: entry " + text(entry.index) + " of term " + text(entry.term)
                        + " was committed, and leader " + text(state.self)
                        + " lacks it. That violates Leader Completeness (Figure 3).",
                    "lacks the write", state.self, entry};
  if (state.commit >= state.log.base().index)
    committed_[state.term()] = {state.log.term_at(state.commit), state.commit};
}

void harm_watch::note_violation(const std::string& why) {
  is_answer_stale_ = is_answer_stale_ || why.find(phrases::is_stale) != std::string::npos;
}

void harm_watch::note_answer(peer_id node) {
  if (is_answer_stale_ && !found_)
    found_ = harm{"A stale read: the answer of node " + text(node)
                      + " misses a finished write. That violates linearizability (§8).",
                  "stale read", node};
}

} // namespace troupe::playing
