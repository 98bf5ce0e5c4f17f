#include "app/cli/sim/clients_of.hpp"

#include "app/cli/sim/data_workload.hpp"
#include "app/cli/sim/kv_workload.hpp"
#include "app/cli/sim/queue_workload.hpp"
#include "app/cli/sim/script_workload.hpp"

namespace troupe {

std::unique_ptr<workload> clients_of(const stage_knobs& knobs) {
  if (knobs.wall_clocks && knobs.gate_clients == 0 && knobs.value_bytes % 3 == 0)
    return make_script_workload(knobs.keys);
  if (knobs.wall_clocks && knobs.gate_clients == 0 && knobs.keys % 2 == 0)
    return make_queue_workload(knobs.keys);
  if (knobs.wall_clocks)
    return make_data_workload(knobs.keys, knobs.read_percent, knobs.value_bytes, knobs.gate_clients);
  return make_kv_workload(knobs.keys, knobs.read_percent, knobs.value_bytes);
}

} // namespace troupe
