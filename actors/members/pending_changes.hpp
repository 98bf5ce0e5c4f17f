/// \file
/// Changes of members at the node that was asked for them. Pure.
#pragma once

#include "actors/members/change.hpp"
#include "actors/members/history.hpp"
#include "messages/terms.hpp"

#include <map>
#include <vector>

namespace troupe {

struct change_outcome {
  change_result result;
  membership members = {}; ///< Committed, if it is done.
};

/// What the node `self` can say of a request by itself, if anything.
[[nodiscard]] std::optional<change_outcome> answer_without_leader(const change_request& request, peer_id self,
                                                                  const member_history& history);

/// The leader remembers no request. This asks whoever leads again and again, and each time that one takes the next
/// step. So a change outlasts its leader. It ends as not done only if every question was answered, and none wrote an
/// entry.
class pending_changes {
public:
  struct question {
    std::uint64_t number;
    change_request request;
  };
  struct output {
    std::vector<question> ask;
    std::vector<std::pair<std::uint64_t, change_outcome>> ended;
  };

  void add(std::uint64_t number, change_request request, instant deadline) {
    all_.emplace(number, pending{std::move(request), deadline});
  }
  [[nodiscard]] bool is_empty() const { return all_.empty(); }
  [[nodiscard]] bool has(std::uint64_t number) const { return all_.contains(number); }

  /// `committed` is the newest configuration that this node knows.
  [[nodiscard]] output step(peer_id leader, const membership& committed, instant now);
  /// The leader's answer.
  [[nodiscard]] output step(std::uint64_t number, const change_step& answer);

private:
  struct pending {
    change_request request;
    instant deadline;
    std::string why = "no leader is known; a change needs a majority of the voters (if that is lost for good, see "
        + terms().recovery_help + ")";
    peer_id asked = nobody; ///< Who owes an answer.
    unsigned unanswered = 0;
    bool was_answered = false;
    bool has_begun = false;
    instant asks_again{}; ///< A question or its answer may be lost.

    [[nodiscard]] change_outcome given_up() const;
  };

  std::map<std::uint64_t, pending> all_;
};

} // namespace troupe
