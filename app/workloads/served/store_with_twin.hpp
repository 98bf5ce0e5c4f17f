/// \file
/// Judges scripts by a twin of the store. The twin is never forked, and runs each script in place when it is committed.
#pragma once

#include "app/scripts/lua_engine.hpp"
#include "troupe/state_machine.hpp"

#include <functional>
#include <memory>
#include <string>

namespace troupe::served {

/// Returns options whose clock advances by a millisecond at each look. So an endless script ends alike in every run.
[[nodiscard]] scripts::engine_options simulated_engine(bool is_sharded);

/// I24: a script's entry and the state behind it equal the twin's. I25: no guard fails. I26: a speculative state
/// changes nothing in its store. I27: an aborted script has no effect. `store` is that of an unsharded node.
[[nodiscard]] std::shared_ptr<state_machine> with_twin(std::shared_ptr<state_machine> store,
                                                       std::function<void(const std::string&)> fail);

} // namespace troupe::served
