#include "actors/groups/host_node.hpp"

#include "actors/answering.hpp"
#include "actors/port/port.hpp"

namespace troupe::groups {

void host_node::prepare(peer_parts& root, level_parts& levels) {
  const auto tail_bytes = root.options.limits.log_window_bytes;
  levels.recovered = std::make_shared<recovered_replica>(recover_replica(*root.store, group_id{}, tail_bytes));
  levels.host = parts_.shared;
  root.disk = disk_ = open_disk(system_, std::exchange(root.store, nullptr), parts_.where.persister,
                                parts_.where.archivist, parts_.on_fatal);
  switch_ = spawn_host_switch(system_, parts_);
  keeper_ = spawn_host_keeper(system_, parts_, disk_, switch_);
  parts_.list = nullptr; // Only the keeper's thread uses it from now on.
  root.machine = make_catalog_machine([to = keeper_](catalog_update update) { caf::anon_send(to, std::move(update)); });
}

void host_node::attach(const peer_actor& root) {
  port_ =
      untyped(spawn_port(system_, parts_.where.peer, root, {}, {.options = parts_.options, .calls_users_code = false}));
  caf::anon_send(root, keep_operations{.for_first_leader = true});
  caf::anon_send(switch_, host_attached{root, keeper_});
  caf::anon_send(keeper_, host_attached{root, port_});
}

// The keeper closes the disk behind the last peer.
std::vector<caf::actor> host_node::stop() const {
  if (switch_)
    caf::anon_send_exit(switch_, caf::exit_reason::user_shutdown);
  if (keeper_)
    caf::anon_send(keeper_, stop_peer{});
  else if (disk_)
    close_disk(disk_);
  std::vector ending{switch_, keeper_, port_, disk_.persister, disk_.archivist};
  std::erase(ending, caf::actor{});
  return ending;
}

} // namespace troupe::groups
