#include "app/cli/sim/clients_of.hpp"

#include "app/cli/sim/kv_workload.hpp"
#include "app/workloads/data_workload.hpp"
#include "app/workloads/served/served_workload.hpp"
#include "stage/shards/lab_workload.hpp"

namespace troupe {

std::unique_ptr<workload> clients_of(const stage_knobs& knobs) {
  if (knobs.is_served)
    return served::make_workload();
  if (knobs.shards)
    return make_lab_workload(knobs);
  if (knobs.wall_clocks)
    return make_data_workload(knobs.keys, knobs.read_percent, knobs.value_bytes);
  return make_kv_workload(knobs.keys, knobs.read_percent, knobs.value_bytes);
}

} // namespace troupe
