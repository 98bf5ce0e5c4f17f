/// \file
/// The stores and the gateway of each simulated node. They are production's, but for the sockets.
#pragma once

#include "app/server/node_stores.hpp"
#include "app/workloads/served/simulated_memory.hpp"
#include "stage/engine/runtime.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::served {

/// What a socket or the health actor would report to the gateway.
struct line_event {
  enum kind : std::uint8_t {
    connected,
    received,
    written,
    input_ended,
    hung_up,
    memory_reported,
    limit_set
  } what = connected;
  std::uint64_t line = 0;
  std::string bytes = {}; ///< Those that were received, or written. Or the new limit.
  std::map<peer_id, resp::memory_report> reports = {};
};

/// What a gateway would do with its sockets.
class simulated_lines {
public:
  virtual ~simulated_lines() = default;
  virtual void write(std::uint64_t line, std::string_view bytes) = 0;
  virtual void read(std::uint64_t line, bool is_wanted) = 0;
  /// The client gets the end of its connection, behind what was written.
  virtual void end_output(std::uint64_t line) = 0;
  [[nodiscard]] virtual bool has_unread_input(std::uint64_t line) const = 0;
};

class simulated_nodes {
public:
  /// Both must outlive it.
  simulated_nodes(stage_runtime& runtime, simulated_lines& lines) : runtime_{runtime}, lines_{lines} {}

  /// Gives each node that starts from now on a memory limit.
  simulated_memory& limit_memory(simulated_memory memory) { return memory_.emplace(std::move(memory)); }
  /// Changes the limit of all nodes, also for their later lives.
  void set_limit(std::int64_t bytes);
  /// Makes the stores for a node's next life.
  const resp::node_stores& make_stores(peer_id node, bool is_sharded);
  [[nodiscard]] const resp::node_stores& stores_of(peer_id node) const { return *lives_.at(node).stores; }
  /// Starts the gateway, and connects the stores to it.
  void open(peer_id node, const peer_actor& peer, resp::gateway_options options,
            std::function<std::int64_t()> unix_microseconds);
  /// Ends the node's life, if it has one.
  void close(peer_id node);

  [[nodiscard]] bool is_open(peer_id node) const { return lives_.contains(node) && lives_.at(node).gateway; }
  /// Does nothing unless the node is open.
  void notify(peer_id node, line_event event);

private:
  struct life {
    std::unique_ptr<resp::node_stores> stores;
    resp::gateway_actor gateway;
    /// The gateway takes one for each `connection_due`.
    std::shared_ptr<std::deque<line_event>> events = std::make_shared<std::deque<line_event>>();
  };

  stage_runtime& runtime_;
  simulated_lines& lines_;
  std::map<peer_id, life> lives_;
  std::optional<simulated_memory> memory_;
  std::int64_t limit_ = simulated_memory::limit;
};

} // namespace troupe::served
