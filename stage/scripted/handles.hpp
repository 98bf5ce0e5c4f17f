/// \file
/// A test's remote clients. Each runs the core of `troupe::connect`, with a simulated connection to every host's port.
#pragma once

#include "actors/connect/handle_core.hpp"
#include "stage/scripted/clients.hpp"

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace troupe {

class scripted_handle {
public:
  /// Returns null for a host that is down.
  using port_finder = std::function<node_port_actor(peer_id)>;

  scripted_handle(stage_runtime& runtime, scripted_clients& clients, const std::vector<peer_id>& hosts,
                  port_finder find_port, duration timeout);

  [[nodiscard]] std::shared_ptr<const scripted_call> call(std::string content);
  /// As when the last copy of a handle is dropped.
  void close();
  /// The client sends and receives nothing more.
  void crash() { is_usable_ = is_running_ = false; }
  /// While a host is cut off, the messages in both directions wait, as in TCP.
  void cut(peer_id host, bool is_cut);

  [[nodiscard]] bool is_usable() const { return is_usable_; }

private:
  struct connection {
    node_port_actor port;
    std::shared_ptr<const client_address> address = {}; ///< The client, as the port sees it.
    std::uint64_t closes = 0;                           ///< Nothing reaches the client over an earlier connection.
    instant last_arrival = {};
  };

  template <class Event>
  void step(Event event);
  void execute(handle_output out);
  void dial(std::size_t host);
  void travel(std::size_t host, std::function<void()> arrive);
  /// The same for what ends with the present connection.
  void travel_while_open(std::size_t host, std::function<void()> arrive);

  stage_runtime& runtime_;
  scripted_clients& clients_;
  std::vector<peer_id> hosts_;
  port_finder find_port_;
  handle_core core_;
  std::vector<connection> connections_;
  std::map<peer_id, std::deque<std::function<void()>>> held_; ///< Of each host that is cut off.
  std::map<std::uint64_t, std::shared_ptr<scripted_call>> calls_;
  bool is_usable_ = true;
  bool is_running_ = true;
};

} // namespace troupe
