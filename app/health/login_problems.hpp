/// \file
/// Names the members that are open beside others, and those whose own password has no effect.
#pragma once

#include "app/health/diagnosis.hpp"

#include <string_view>
#include <vector>

namespace troupe::resp {

/// The remedy for `login_state::ignored_password`.
inline constexpr std::string_view ignored_password_remedy =
    "to make it the password of default, log in with the present one, and run CONFIG SET requirepass PASSWORD; "
    "otherwise put the present one into the node's settings, and restart it";

/// Returns at most one problem of each kind, which names all its nodes.
[[nodiscard]] std::vector<cluster_problem> login_problems(const std::vector<member_health>& members);

} // namespace troupe::resp
