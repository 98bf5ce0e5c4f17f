/// \file
/// The requests of a test, and the way of their replies.
#pragma once

#include "actors/port/port.hpp"
#include "stage/scripted/recorder.hpp"
#include "troupe/scripted_cluster.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace troupe {

class scripted_clients {
public:
  scripted_clients(stage_runtime& runtime, script_recorder& recorder, std::uint64_t seed)
      : runtime_{runtime}, recorder_{recorder}, chance_{seed} {}

  /// Submits at the port of the peer `at`, as `sender`. Without a port the outcome is `stopped`.
  [[nodiscard]] std::shared_ptr<const scripted_call>
  call_port(peer_id at, const node_port_actor& port, const caf::actor& sender, operation what, std::string content);
  /// Sends a request over the network. `find_service` returns the receiver when it arrives, or null.
  [[nodiscard]] std::shared_ptr<const scripted_call> call_service(peer_id at, caf::message request,
                                                                  std::function<caf::actor()> find_service);

  /// These record a request, and its outcome.
  [[nodiscard]] std::shared_ptr<scripted_call> begin_call(peer_id at, const std::string& words);
  void end_call(peer_id at, scripted_call& call, const outcome& how);
  void end_call(peer_id at, scripted_call& call, caf::message reply, const std::string& words);
  /// Returns how long a message takes, or nothing if it is lost.
  [[nodiscard]] std::optional<duration> draw_delay();

  way_quality quality; ///< Of the ways between clients and services.

private:
  /// Calls `arrive` after a random delay, unless the message is lost.
  void travel(std::function<void()> arrive);

  stage_runtime& runtime_;
  script_recorder& recorder_;
  dice chance_;
  std::uint64_t events_ = 0;
};

} // namespace troupe
