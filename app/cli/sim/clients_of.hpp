/// \file
/// Who asks in a run of `troupe sim`.
#pragma once

#include "stage/cluster/knobs.hpp"
#include "troupe/workload.hpp"

#include <memory>

namespace troupe {

/// Of 100 runs with all faults, in so many clients use the whole data model.
inline constexpr unsigned data_percent = 25;

/// Of 100 runs, in so many clients are Redis connections.
inline constexpr unsigned served_percent = 33;

/// Of 100 runs that are not served, so many end with a lasting condition.
inline constexpr unsigned lasting_percent = 75;

/// Returns Redis clients for a served run. Direct clients use the small store of `lab_workload` in a sharded cluster,
/// the whole data model where nodes have wall clocks, and else strings.
[[nodiscard]] std::unique_ptr<workload> clients_of(const stage_knobs& knobs);

} // namespace troupe
