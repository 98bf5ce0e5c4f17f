/// \file
/// The whole data model in the simulator: clients that use keys of every type, times to live and transactions.
#pragma once

#include "troupe/workload.hpp"

#include <cstddef>
#include <memory>

namespace troupe {

/// Clients of the program's own state machine, beside those of kv_workload.hpp. `data_oracle` holds each answer against
/// the committed log as it comes; at the end of a run `data_history` looks through what clients saw.
///
/// Of `keys` every few are tied together by commands and transactions. Nodes must have wall clocks.
[[nodiscard]] std::unique_ptr<workload> make_data_workload(unsigned keys, unsigned read_percent,
                                                           std::size_t value_bytes);

} // namespace troupe
