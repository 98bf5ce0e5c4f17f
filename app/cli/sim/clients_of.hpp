/// \file
/// Who asks in a run of `troupe sim`.
#pragma once

#include "stage/cluster/knobs.hpp"
#include "troupe/workload.hpp"

#include <memory>

namespace troupe {

/// Of 100 runs with all faults, in so many clients use the whole data model.
inline constexpr unsigned data_percent = 25;

/// Where nodes have wall clocks, clients that use the whole data model; else those of strings.
[[nodiscard]] std::unique_ptr<workload> clients_of(const stage_knobs& knobs);

} // namespace troupe
