// What a node writes to the log by itself: that clients are gone, what time it is, and whether memory is full.
#include "app/server/server.hpp"

#include "app/kv/command.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

/// The log hears that a client is gone: what it was served with, and has not been given, goes back.
void server::say_farewell(std::uint64_t id, const std::string& entry) {
  batcher_.begin(operation::command, entry.size()) += entry;
  batcher_.end(operation::command, id, farewell_sequence);
}

void server::look_at_clock() {
  std::erase_if(alarms_, [](const auto& each) { return each.second == clock_alarm; });
  if (!has_peer_ || wants_role_)
    return;
  const auto left = clock_.time_left(unix_time());
  if (left.count() > 0) {
    alarms_.emplace(now() + left, clock_alarm);
    ask_for_alarm();
  } else if (left.count() == 0) {
    wants_role_ = true;
    if (!is_asking_)
      ask_state();
  }
}

void server::hear_role(bool is_leader) {
  is_leader_ = is_leader;
  if (!std::exchange(wants_role_, false))
    return;
  if (is_leader && clock_.is_due(unix_time())) {
    kv::append_opcode(batcher_.begin(operation::command, 1), kv::opcode::tick);
    batcher_.end(operation::command, 0, 0);
  }
  alarms_.emplace(now() + (is_leader ? duration{clock_entries::between_entries} : clock_entries::between_looks),
                  clock_alarm);
  ask_for_alarm();
}

void server::handle(event::watch_memory) {
  records_.memory.allow(records_.settings.now().max_memory);
  look_at_memory();
}

/// The peer says whether it leads, and what its log takes up. Another bound is looked at with what it said last, so
/// that it counts for the next command.
void server::look_at_memory() {
  std::erase_if(alarms_, [](const auto& each) { return each.second == memory_alarm; });
  if (!has_peer_)
    return;
  if (is_leader_ && records_.memory.is_new())
    tell_of_memory();
  wants_memory_ = true;
  if (!is_asking_)
    ask_state();
  const bool is_bounded = records_.memory.most() != 0 || (records_.figures && records_.figures->is_full());
  const duration usual = is_bounded ? duration{memory_watch::between_looks} : memory_watch::between_rare_looks;
  // To learn what is used takes longer the more of it there is: it must not take much of the node's time.
  const auto after = std::max(usual, 50 * memory_cost_);
  alarms_.emplace(now() + after, memory_alarm);
  emit(action::set_timer{{server_due::alarm}, after, {.late = after / 4}}); // Its own: other alarms have no slack.
}

void server::tell_of_memory() {
  auto& memory = records_.memory;
  const bool log_says = records_.figures && records_.figures->is_full();
  if (!is_leader_ || !knows_all_commands() || (memory.most() == 0 && !log_says && !memory.is_new()))
    return;
  const auto [all, took] = gauges_->memory_in_use(memory.most());
  memory_cost_ = took;
  // A large value counts once its command has run. Before that it is held twice, and would keep itself out.
  const auto under_way = input_bytes_ + (records_.figures ? records_.figures->upload_bytes() : 0);
  const auto used = all - std::min(all, records_.log_window_bytes + under_way + records_.dropped.bytes());
  const auto wanted = memory.look(used, log_says);
  if (!wanted)
    return;
  memory.say(*wanted);
  emit(action::log{*wanted ? action::log::warn : action::log::info,
                   std::string{*wanted ? "event=memory_full" : "event=memory_has_room"}
                       + " used_bytes=" + std::to_string(used) + " max_bytes=" + std::to_string(memory.most())});
  auto& entry = batcher_.begin(operation::command, 3);
  kv::append_opcode(entry, kv::opcode::memory);
  kv::append_argument(entry, *wanted ? std::string_view{"\1", 1} : std::string_view{"\0", 1});
  batcher_.end(operation::command, memory_teller, 0);
  submit_soon();
}

} // namespace troupe::resp
