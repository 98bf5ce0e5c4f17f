/// \file
/// Gives a log label to the actors that are no `on_loop`.
#pragma once

#include "actors/seam/seam.hpp"
#include "actors/support/log_scope.hpp"

#include <caf/all.hpp>

#include <cstddef>

namespace troupe {

/// `Actor`, which keeps the label that it was spawned under. Spawn it as `system.spawn<with_log_label<Actor>>(...)`.
template <class Actor>
class with_log_label final : public Actor {
public:
  using Actor::Actor;

  caf::resumable::resume_result resume(seam::context* unit, std::size_t most_messages) override {
    const log_scope scope{label_};
    return Actor::resume(unit, most_messages);
  }

private:
  log_label label_ = log_scope::label();
};

} // namespace troupe
