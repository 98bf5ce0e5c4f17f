#include "actors/members/pending_changes.hpp"

namespace troupe {

std::optional<change_outcome> answer_without_leader(const change_request& request, peer_id self,
                                                    const member_history& history) {
  using result = change_result::kind;
  if (request.what == change_request::kind::check_ticket) {
    const auto step = plan_change(history.committed(), request);
    return change_outcome{{step.what == change_step::kind::done ? result::done : result::not_done, step.why},
                          step.members};
  }
  if (request.what == change_request::kind::replace && request.id == self)
    return change_outcome{{result::not_done, "a node cannot replace itself; ask another member"}};
  return std::nullopt;
}

change_outcome pending_changes::pending::given_up() const {
  const bool may_have_effect = request.what != change_request::kind::catch_up && (has_begun || unanswered > 0);
  return {{may_have_effect ? change_result::kind::unknown : change_result::kind::not_done, why}};
}

pending_changes::output pending_changes::step(peer_id leader, const membership& committed, instant now) {
  output out;
  for (auto& [number, one] : all_) {
    // A node that has removed itself hears no leader any more.
    const bool is_removal = one.has_begun && one.request.what == change_request::kind::remove;
    if (is_removal && leader == nobody && !committed.is_joint() && committed.version >= one.request.begun_with
        && committed.find(one.request.id) == nullptr) {
      out.ended.push_back({number, {{change_result::kind::done}, committed}});
    } else if (now >= one.deadline) {
      out.ended.emplace_back(number, one.given_up());
    } else if (leader != nobody && (leader != one.asked || now >= one.asks_again)) {
      one.asks_again = now + std::chrono::seconds{1};
      one.asked = leader;
      if (!one.was_answered)
        one.why = "the leader, " + node_name(leader) + ", has not answered";
      ++one.unanswered;
      out.ask.push_back({number, one.request});
    }
  }
  for (const auto& each : out.ended)
    all_.erase(each.first);
  return out;
}

pending_changes::output pending_changes::step(std::uint64_t number, const change_step& answer) {
  auto& one = all_.at(number);
  --one.unanswered;
  one.asked = nobody;
  one.why = answer.why;
  one.was_answered = true;
  output out;
  if (answer.what == change_step::kind::next) {
    one.has_begun = true;
    one.request.begun_with = answer.members.version;
  } else if (answer.what != change_step::kind::later) {
    out.ended.emplace_back(number,
                           answer.what == change_step::kind::done
                               ? change_outcome{{change_result::kind::done}, answer.members}
                               : one.given_up());
    all_.erase(number);
  }
  return out;
}

} // namespace troupe
