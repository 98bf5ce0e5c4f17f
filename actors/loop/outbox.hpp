/// \file
/// The jobs that a turn of a shared event loop has for other threads.
#pragma once

namespace troupe {

/// A shared loop wakes the actors of other threads only behind its turn's output. Otherwise a woken thread would
/// preempt it before its sends, and a burst of messages would wake their receiver again and again.
///
/// A user's code may wait for such an actor. So this wakes them now, and all later ones at once, until it is destroyed.
/// On other threads it changes nothing.
class outbox_bypass {
public:
  outbox_bypass();
  ~outbox_bypass();
  outbox_bypass(const outbox_bypass&) = delete;
  outbox_bypass& operator=(const outbox_bypass&) = delete;
};

} // namespace troupe
