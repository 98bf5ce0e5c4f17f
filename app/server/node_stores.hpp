/// \file
/// The state machines of a node, and their way to its gateway.
#pragma once

#include "app/scripts/lua_engine.hpp"
#include "app/server/gateway.hpp"
#include "app/store/store.hpp"
#include "troupe/shards.hpp"

#include <memory>

namespace troupe::resp {

/// Wires the stores for one life of a node, be it real or simulated. Its end stops their events.
class node_stores {
public:
  /// Fills in `lua.on_limit` itself. `lua.is_sharded` says whether the node is sharded.
  /// For `memory_before` and `return_free_pages`, see `kv::store_listeners`.
  node_stores(caf::actor_system& system, placement gateway_at, scripts::engine_options lua,
              const memory_gauge& memory_before = {}, void (*return_free_pages)() = nullptr);
  node_stores(const node_stores&) = delete;
  node_stores& operator=(const node_stores&) = delete;
  ~node_stores();

  /// Returns group 0's state machine.
  [[nodiscard]] const std::shared_ptr<kv::store>& root() const { return root_; }
  /// Returns null unless the node is sharded.
  [[nodiscard]] const std::shared_ptr<shard_factory>& shards() const { return shards_; }
  [[nodiscard]] const replica_relay& relay() const { return relay_; }
  /// For `gateway_options::promised`.
  [[nodiscard]] const std::shared_ptr<kv::promised_level>& promised() const { return promised_; }
  /// Sends the events of all stores to `gateway` from now on.
  void report_to(const gateway_actor& gateway) const;

private:
  replica_relay relay_;
  std::shared_ptr<kv::promised_level> promised_ = std::make_shared<kv::promised_level>();
  std::shared_ptr<kv::store> root_;
  std::shared_ptr<shard_factory> shards_;
};

} // namespace troupe::resp
