/// \file
/// One use of each owning class of the public headers.
#pragma once

#include "troupe/node.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace troupe::lifetimes {

using call_list = std::vector<std::function<void()>>;

class owner {
public:
  virtual ~owner() = default;
  /// Returns calls that check their results. They may be made again, in their order.
  [[nodiscard]] virtual call_list calls() = 0;
  /// Returns the calls that end the object's work before its destructor.
  [[nodiscard]] virtual call_list last_calls() { return {}; }
};

/// Makes the owner that the variable `OWNER` names.
[[nodiscard]] std::unique_ptr<owner> make_owner();

/// Returns an environment variable, which must be set.
[[nodiscard]] std::string variable(const char* name);

/// Ends the process with the code 3 unless `holds`.
void require(bool holds, const char* what);

/// Returns the configuration of a lone node.
[[nodiscard]] node_config lone_config();

/// Returns a state machine that replies "ok". It throws at the command or query "throw".
[[nodiscard]] std::shared_ptr<state_machine> new_machine();

} // namespace troupe::lifetimes
