/// \file
/// Looks host names up where waiting hurts nobody.
#pragma once

#include "actors/link/dialer.hpp"

namespace troupe {

using lookup_asker = caf::typed_actor<reacts_to<addresses_resolved>>;

/// Resolves one name for one dialer, in a thread of its own that ends with the answer: a name service that does not
/// answer holds up this link and no other. The answer is an `addresses_resolved` with `attempt`. If no thread can
/// start, that is its `trouble`, and the dialer tries again later.
void spawn_resolver(caf::actor_system& system, const endpoint& where, std::uint64_t attempt, lookup_asker asker);

} // namespace troupe
