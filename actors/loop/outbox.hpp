/// \file
/// The jobs that a turn of a shared event loop has for other threads.
#pragma once

namespace troupe {

/// A shared loop wakes the actors of other threads only behind its turn's output. Otherwise a woken thread would
/// preempt it before its sends, and a burst of messages would wake their receiver again and again.
///
/// This wakes them now. Call it before code that may take long, or wait for an actor. On other threads it does nothing.
void empty_outbox();

} // namespace troupe
