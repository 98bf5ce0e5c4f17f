/// \file
/// Each class that owns a node, behind one interface.
#pragma once

#include "tests/library/replicated/jobs.hpp"
#include "tests/library/replicated/nodes.hpp"
#include "troupe/durable_peer.hpp"
#include "troupe/shards.hpp"

namespace troupe::library {

enum class guest_kind : std::uint8_t { node_with_own_system, node, replicated, sharded_node, durable_peer };

inline constexpr std::array guest_kinds{guest_kind::node_with_own_system, guest_kind::node, guest_kind::replicated,
                                        guest_kind::sharded_node, guest_kind::durable_peer};

class guest {
public:
  guest(guest_kind kind, caf::actor_system& system, const node_config& config) {
    switch (kind) {
    case guest_kind::node_with_own_system: node_ = std::make_shared<node>(config, std::make_shared<counter>()); break;
    case guest_kind::node: node_ = std::make_shared<node>(system, config, std::make_shared<counter>()); break;
    case guest_kind::replicated:
      node_ = std::make_shared<replicated<jobs_1>>(system, config);
      command_ = replicated_machine<jobs_1>::encode(put_job{"job"});
      break;
    case guest_kind::sharded_node:
      node_ = sharded_ = std::make_shared<sharded_node>(config, shard_options{.shards = 2, .replicas = 1},
                                                        std::make_shared<counters>());
      break;
    case guest_kind::durable_peer:
      peer_ =
          make(system, config, [](caf::actor_system& own, peer_id, const peer_handle&) { return own.spawn(serve); });
      break;
    }
  }

  /// Calls `use` with the node or the durable peer.
  auto visit(const auto& use) { return node_ ? use(*node_) : use(peer_.value()); }

  [[nodiscard]] peer_state state() {
    return visit([](auto& one) { return one.state(); });
  }

  /// Returns why a command was refused, or nothing.
  [[nodiscard]] std::optional<refusal> submit() {
    if (peer_)
      return peer_->start(command_).refused;
    return (sharded_ ? sharded_->submit(0, command_) : node_->submit(command_)).get().refused;
  }

  /// Null for a sharded node and a durable peer.
  [[nodiscard]] node* unsharded() const { return sharded_ ? nullptr : node_.get(); }

private:
  struct counters final : shard_factory {
    std::shared_ptr<state_machine> make(shard_id /*shard*/) override { return std::make_shared<counter>(); }
  };

  static service_actor::behavior_type serve() {
    return {[](const applied_command&) {}, [](const installed_snapshot&) {}};
  }

  std::shared_ptr<node> node_;
  std::shared_ptr<sharded_node> sharded_;
  std::optional<durable_peer> peer_;
  std::string command_ = "1";
};

} // namespace troupe::library
