#include "actors/client/retries.hpp"

#include "messages/phrases.hpp"

#include <algorithm>

namespace troupe {

try_outcome outcome_of(const resp_reply& reply) {
  if (!reply.is_error())
    return reply.is_lost() ? try_outcome::lost : try_outcome::replied;
  if (reply.is_error("UNCERTAIN"))
    return try_outcome::uncertain;
  for (const auto* code : {"CLUSTERDOWN", "BUSY", "LOADING", "MASTERDOWN", "TRYAGAIN"})
    if (reply.is_error(code))
      return try_outcome::refused;
  return reply.text == phrases::too_many_clients ? try_outcome::refused : try_outcome::replied;
}

retries::deadlines retries::begin_try(instant now) {
  try_deadline_ = now + std::min(try_timeout_, deadline_ - now);
  return {try_deadline_, policy_.leaves_slow_nodes ? try_deadline_ : deadline_};
}

std::optional<duration> retries::end_try(try_outcome outcome, instant now) {
  using namespace std::chrono_literals;
  may_have_run_ = may_have_run_ || outcome == try_outcome::lost || outcome == try_outcome::uncertain;
  untrusted_in_a_row_ = outcome == try_outcome::untrusted ? untrusted_in_a_row_ + 1 : 0;
  if (outcome != try_outcome::unreachable && outcome != try_outcome::untrusted)
    policy_.waits_for_nodes = true;
  if (outcome == try_outcome::replied || (may_have_run_ && !policy_.repeats) || untrusted_in_a_row_ == addresses_
      || now >= deadline_)
    return std::nullopt;
  if (now >= try_deadline_) // The command may simply need longer, on every node.
    try_timeout_ *= 2;
  if (++tries_ % addresses_ != 0)
    return duration::zero();
  pause_ = std::min<duration>(2 * pause_, 100ms);
  if (!policy_.waits_for_nodes || now + pause_ >= deadline_)
    return std::nullopt;
  return pause_;
}

} // namespace troupe
