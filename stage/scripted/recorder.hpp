/// \file
/// Records a scripted run for its diagram.
#pragma once

#include "stage/cluster/timeline_recorder.hpp"
#include "stage/engine/log_listener.hpp"
#include "stage/engine/trace_log.hpp"
#include "stage/network/packet_network.hpp"
#include "stage/scripted/group.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

/// It records messages and the peers' log lines by itself. The group's owner notes all else.
class script_recorder {
public:
  explicit script_recorder(scripted_group<packet_network>& group);

  /// Adds an event, which stays valid until the next one.
  trace_event& note(trace_event::kind what, peer_id node, const std::string& words, term_number term = {});
  /// Notes a change of a peer's links. The diagram lists it while it `lasts`.
  void note_fault(peer_id node, const std::string& words, bool lasts) { note_change({node, {}}, words, lasts); }
  /// The same for the whole network. It replaces the last change of that kind.
  void note_network(const std::string& kind, const std::string& words, bool lasts) {
    note_change({nobody, kind}, words, lasts);
  }
  /// Returns the run so far, as a page for a browser.
  [[nodiscard]] std::string diagram(const std::string& title);

private:
  using fault_key = std::pair<peer_id, std::string>;

  void note_change(const fault_key& key, const std::string& words, bool lasts);
  void note_message(trace_event::kind what, std::uint64_t number, const peer_message& message);

  stage_runtime& runtime_;
  trace_log trace_{true};
  timeline_recorder changes_;
  log_listener listener_;
  std::set<term_number> led_terms_;
  std::map<fault_key, std::string> faults_; ///< Those in effect.
  std::vector<timeline::fault_change> fault_changes_;
};

} // namespace troupe
