/// \file
/// The name of a cluster of `group_host`s, as identities, hellos and tickets hold it: "troupe with groups".
/// So a plain node and an older release refuse such a host, its directory and its tickets.
#pragma once

#include <string_view>

namespace troupe {

inline constexpr std::string_view groups_suffix = " with groups";

[[nodiscard]] inline bool has_groups_in_name(std::string_view cluster) {
  return cluster.ends_with(groups_suffix);
}

} // namespace troupe
