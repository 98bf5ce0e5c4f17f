/// \file
/// `troupe recover`: what can be had back of a cluster, by the disks that are left, or copies of them.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"

namespace troupe {

/// Prints what was found to stdout. With `to` it then makes a new cluster of the best copy, if that has everything or a
/// loss is accepted, and ends with `ok` or says why not on stderr. Else it changes nothing: `ok` if the best copy has
/// everything that was acknowledged before a time that it names; `unreachable` if there is a best one, and too few
/// others for anybody to know; `bad_data` if there is none, or if the disks are of several clusters or of a newer
/// program. `usage` if one of the paths is no data directory, and `failed` if one cannot be read; both with words on
/// stderr, and nothing on stdout.
[[nodiscard]] exit_code run_recover(const recover_settings& settings);

} // namespace troupe
