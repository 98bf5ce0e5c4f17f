/// \file
/// Clients that wait for elements, in the simulator: each element reaches one of them.
#pragma once

#include "troupe/workload.hpp"

#include <memory>

namespace troupe {

/// Clients push elements, each with a name of its own, and wait for them as the server has them wait. Some go without a
/// word, as those of a dead node do. Judged: no element is given to two of them, and at the end each is given to one or
/// still there.
[[nodiscard]] std::unique_ptr<workload> make_queue_workload(unsigned queues);

} // namespace troupe
