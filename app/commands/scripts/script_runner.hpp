/// \file
/// What executes the commands that need Lua.
#pragma once

#include <string>

namespace troupe::commands {

class call;

/// The leader's runner runs Lua and records the effects. A replica's runner repeats them. See app/store/effects.hpp.
class script_runner {
public:
  virtual ~script_runner() = default;
  /// Executes a command whose row is `evaluated`, and writes its reply.
  virtual void run(call& c) = 0;
  /// The transaction has passed a limit. The leader's runner throws, which undoes it. A replica's does nothing.
  virtual void abort_at_leader(const std::string& /*error*/) {}
};

} // namespace troupe::commands
