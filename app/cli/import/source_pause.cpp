#include "app/cli/import/source_pause.hpp"

#include "app/cli/import/replication_link.hpp"
#include "app/cli/real_time.hpp"
#include "app/protocol/integer.hpp"

#include <utility>

namespace troupe::importing {

namespace {

/// Before Redis 6.2, a pause holds back INFO too. So it cannot be part of a switch.
bool can_pause_writes(const std::string& info) {
  const auto version = field_of_info(info, "redis_version");
  const auto major = strict_integer(version.substr(0, version.find('.'))).value_or(0);
  return major > 6 || version.starts_with("6.2.");
}

/// Returns a key that the master owns, and that does not exist.
std::string probed_key(const source_master& master) {
  for (unsigned number = 0;; ++number)
    if (auto key = "troupe-import:probe:" + std::to_string(number); master.slots.none() || master.slots[slot_of(key)])
      return key;
}

} // namespace

pause_probe::pause_probe(const import_settings& settings, const source_master& master)
    : connection_{connection_to({master.address}, settings.source_access, settings.timeout)}, key_{probed_key(master)} {
}

pause_state pause_probe::check(const std::string& info) {
  if (field_of_info(info, "role") != "master" || !can_pause_writes(info))
    return pause_state::hidden;
  const auto own_clients = connection_.present_connection().is_open() ? 2 : 1;
  const auto actions = field_of_info(info, "paused_actions");
  const auto found = actions.empty() ? probe() : actions == "none" ? pause_state::serving : pause_state::paused;
  const auto clients = strict_integer(field_of_info(info, "connected_clients"));
  return found == pause_state::serving && clients && *clients <= own_clients ? pause_state::without_clients : found;
}

// A busy master delays INFO as well. Only a pause leaves a probe without a reply while later commands get theirs.
pause_state pause_probe::probe() {
  using namespace std::chrono_literals;
  auto& socket = connection_.present_connection();
  const auto reply = socket.receive_bytes({});
  const bool is_overdue = sent_at_ && now() - *sent_at_ >= 1s;
  if (sent_at_ && socket.is_open() && reply.empty())
    return std::exchange(was_overdue_, is_overdue) ? pause_state::paused : pause_state::pending;
  sent_at_.reset();
  was_overdue_ = false;
  if (is_overdue) // A firewall may have dropped the idle connection. That would look like a pause.
    socket.close();
  if (const auto deadline = now() + 2s;
      !socket.is_open() && connection_.try_once({{"INFO", "server"}}, {deadline, deadline}).replies.front().is_error())
    return pause_state::hidden;
  if (socket.is_open()) {
    socket.send({"PFCOUNT", key_}, 2s);
    sent_at_ = now();
  }
  return reply.empty() ? pause_state::pending : reply.starts_with(':') ? pause_state::serving : pause_state::hidden;
}

} // namespace troupe::importing
