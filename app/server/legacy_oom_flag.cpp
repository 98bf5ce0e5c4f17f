// Below `feature::memory_budget`, a leader logs one flag that marks its store as full.
#include "app/kv/command.hpp"
#include "app/server/store_upkeep.hpp"

namespace troupe::resp {

void store_upkeep::set_full(store_id store, bool is_full) {
  auto& own = record_of(store);
  if (!own.leads || (!own.is_doubtful && own.submitted_oom_flag.value_or(own.oom_flag) == is_full))
    return;
  if (std::exchange(own.is_doubtful, false))
    set_due(store, node_.store_time); // A store reports its next deadline after each tick.
  std::string entry;
  kv::append_opcode(entry, kv::opcode::memory);
  kv::append_argument(entry, std::string(1, is_full ? '\1' : '\0'));
  submit(store, {own_oom_flag, is_full ? 1U : 0U}, entry);
  own.submitted_oom_flag = is_full;
  publish_oom_flag(store);
}

void store_upkeep::note_mark(store_id store, bool is_full) {
  record_of(store).oom_flag = is_full;
  publish_oom_flag(store);
}

void store_upkeep::publish_oom_flag(store_id store) {
  if (const auto& own = record_of(store); store == root_store)
    node_.is_marked_full = own.submitted_oom_flag.value_or(own.oom_flag);
}

} // namespace troupe::resp
