/// \file
/// Puts into words what members report about their service: holds, limits and certificates.
#pragma once

#include "app/health/diagnosis.hpp"

#include <vector>

namespace troupe::resp {

/// Returns each member's problems. One that all nodes share appears once.
[[nodiscard]] std::vector<cluster_problem> service_problems(const std::vector<member_health>& members);

} // namespace troupe::resp
