/// \file
/// What executes the commands that need Lua.
#pragma once

namespace troupe::commands {

class call;

/// The leader's runner runs Lua and records the effects. A replica's runner repeats them. See app/store/effects.hpp.
class script_runner {
public:
  virtual ~script_runner() = default;
  /// Executes a command whose row is `evaluated`, and writes its reply.
  virtual void run(call& c) = 0;
};

} // namespace troupe::commands
