#include "actors/peer/vote.hpp"

#include "messages/mutant.hpp"

namespace troupe {

bool may_grant_vote(const hard_state& mine, log_position last_log, const request_vote& request) {
  if (request.about.term != mine.current_term)
    return false; // The term rule has run: what differs is of the past.
  if (mine.voted_for != nobody && (mine.voted_for != request.about.from || TROUPE_MUTANT(E16)))
    return false; // One vote per term.
  return request.last_log >= last_log;
}

bool may_grant_pre_vote(const hard_state& mine, log_position last_log, const request_vote& request) {
  if (request.about.term > mine.current_term)
    return request.last_log >= last_log;
  return may_grant_vote(mine, last_log, request);
}

std::string_view why_vote_is_refused(const hard_state& mine, log_position last_log, const request_vote& request) {
  if (request.about.term < mine.current_term)
    return "the candidate's term is older (§5.1)";
  if (request.last_log < last_log)
    return "the candidate's log is older (§5.4.1)";
  return mine.lost != 0 ? "its own log is damaged" : "it has already voted in this term (§5.2)";
}

} // namespace troupe
