/// \file
/// Times the no-ops by which a leader finds out who can serve. See docs/decisions/0047-slow-parts.md.
#pragma once

#include "actors/members/change.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace troupe {

/// In an idle group, a member that hangs is not behind. So before a transfer or a removal, the leader appends a no-op,
/// and sees who applies it. It serves on meanwhile. The request is repeated, and a trial lasts only as long as that.
class apply_trials {
public:
  /// A trial ends so many minimum election timeouts after its entry has committed, and after it has begun.
  static constexpr int timeouts_to_apply = 4;
  static constexpr int most_timeouts = 10;

  struct trial {
    log_index index;
    instant began;
    instant due;
    instant asked_at;
  };

  /// `timeout` is the minimum election timeout.
  explicit apply_trials(duration timeout) : timeout_{timeout} {}

  /// Returns the request's trial. For a new one it calls `append`, which returns the index to be applied.
  [[nodiscard]] trial follow(const change_request& request, log_index commit, instant now, const auto& append) {
    std::erase_if(open_, [&](const auto& each) { return now - each.second.asked_at > timeout_; });
    const auto [found, is_new] = open_.try_emplace({request.what, request.id});
    auto& one = found->second;
    if (is_new)
      one = {append(), now, {}, {}};
    if (is_new || commit < one.index)
      one.due = std::min(now + timeouts_to_apply * timeout_, one.began + most_timeouts * timeout_);
    one.asked_at = now;
    return one;
  }

  void end(const change_request& request) { open_.erase({request.what, request.id}); }

private:
  duration timeout_;
  std::map<std::pair<change_request::kind, peer_id>, trial> open_;
};

} // namespace troupe
