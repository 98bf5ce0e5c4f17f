// A node frees the large strings that its replica has dropped.
#include "app/node/process_memory.hpp"
#include "app/server/server.hpp"

namespace troupe::resp {

void server::release_later(const std::vector<kv::dropped_string>& strings) {
  const bool has_alarm = records_.dropped.due().has_value();
  for (const auto& each : strings)
    records_.dropped.add(each, now());
  if (const auto due = records_.dropped.due(); due && !has_alarm) {
    alarms_.emplace(*due, release_alarm);
    ask_for_alarm();
  }
}

void server::release_pages() {
  give_back_pages(records_.dropped.step(now()));
  if (const auto due = records_.dropped.due())
    alarms_.emplace(*due, release_alarm); // `wake` ends by asking for it.
}

} // namespace troupe::resp
