#include "actors/requests/session_start.hpp"

#include "messages/features.hpp"

#include <algorithm>

namespace troupe {

namespace {

bool has_session_entry(const entry_batch& batch) {
  auto next = batch.begin();
  while (next != batch.end() && (*next).kind != entry_kind::session)
    ++next;
  return next != batch.end();
}

} // namespace

// Even an uncommitted session entry proves the level: its sender knew that the level was committed.
session_start::session_start(versioned_level promised, const recovered_group& log, duration timeout)
    : timeout_{timeout} {
  if (has_feature(level_in(promised), feature::node_sessions))
    phase_ = std::ranges::any_of(log.tail, has_session_entry) ? phase::numbered : phase::unknown;
}

// A promised level may never come into force, so the wait must end.
void session_start::step(feature_level in_force, bool has_leader, instant now) {
  if (has_feature(in_force, feature::node_sessions))
    phase_ = phase::numbered;
  if (phase_ != phase::unknown)
    return;
  waits_until_ = has_leader ? std::min(waits_until_, now + timeout_) : instant::max();
  if (now >= waits_until_)
    phase_ = phase::unnumbered;
}

} // namespace troupe
