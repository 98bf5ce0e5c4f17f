#include "app/server/node_stores.hpp"

#include "app/connection/dispatch.hpp"
#include "app/store/shard_store.hpp"

namespace troupe::resp {

namespace {

/// Returns the calling thread's engine for the node that owns `lua`. In the simulator one thread serves many nodes.
commands::script_engine& engine_of_thread(const std::shared_ptr<const scripts::engine_options>& lua) {
  thread_local std::vector<std::pair<std::weak_ptr<const void>, std::shared_ptr<commands::script_engine>>> engines;
  std::erase_if(engines, [](const auto& each) { return each.first.expired(); });
  for (const auto& [owner, engine] : engines)
    if (owner.lock() == lua)
      return *engine;
  return *engines.emplace_back(lua, scripts::make_lua_engine(all_commands(true), *lua)).second;
}

} // namespace

node_stores::node_stores(caf::actor_system& system, placement gateway_at, scripts::engine_options lua,
                         const memory_gauge& memory_before, void (*return_free_pages)())
    : relay_{spawn_replica_relay(system, gateway_at)} {
  lua.on_limit = [notify = notifier_of(relay_)](std::string_view user, std::string_view script,
                                                std::string_view error) {
    notify({commands::script_limit_hit{std::string{user}, std::string{script}, std::string{error}}});
  };
  const auto role = lua.is_sharded ? kv::store_listeners::root : kv::store_listeners::whole;
  root_ = std::make_shared<kv::store>(kv::store_listeners{notifier_of(relay_), true,
                                                          scripts::make_lua_engine(all_commands(lua.is_sharded), lua),
                                                          role, memory_before, promised_, return_free_pages});
  if (!lua.is_sharded)
    return;
  const auto engine = [own = std::make_shared<const scripts::engine_options>(lua)]() -> commands::script_engine& {
    return engine_of_thread(own);
  };
  shards_ = kv::make_shard_factory({notifier_of(relay_), engine, memory_before, promised_, return_free_pages});
}

// Nobody else ends the relay, and a start that fails waits for all actors.
node_stores::~node_stores() {
  caf::anon_send_exit(relay_, caf::exit_reason::user_shutdown);
}

void node_stores::report_to(const gateway_actor& gateway) const {
  caf::anon_send(relay_, listen_to_replica{caf::actor_cast<replica_listener>(gateway)});
}

} // namespace troupe::resp
