/// \file
/// The workload of a served run: Redis clients of several kinds, at the real gateways and stores.
#pragma once

#include "troupe/workload.hpp"

#include <cstdint>
#include <memory>
#include <optional>

namespace troupe::served {

/// Every run has the clients of `journals`. Those of `memory` and `eviction` bring a limit. See README.md.
enum class client_kind : std::uint8_t { journals, data, queues, channels, scripts, caches, memory, eviction, limits };

/// Returns a `client_gate`. Without `only`, each run draws its other kinds of clients.
[[nodiscard]] std::unique_ptr<workload> make_workload(std::optional<client_kind> only = {});

} // namespace troupe::served
