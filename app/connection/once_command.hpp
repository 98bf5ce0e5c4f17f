/// \file
/// TROUPE.ONCE. Its handler dispatches the wrapped command, whose row decides on permissions, pauses and statistics.
/// app/store/sessions.hpp has the entry that it becomes.
#pragma once

#include "app/connection/connection_call.hpp"

#include <string_view>

namespace troupe::resp {

/// Replaces the usual `UNCERTAIN`, whose advice is to read first.
inline constexpr std::string_view once_uncertain =
    "UNCERTAIN the outcome is not known; send the same TROUPE.ONCE again, unchanged, to any node";

/// Submits a command that has a `wrapper`, and has passed its own checks.
[[nodiscard]] dispatch_result submit_once(const connection_call& c);

} // namespace troupe::resp
