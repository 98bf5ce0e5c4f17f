/// \file
/// Records a scripted run for its diagram.
#pragma once

#include "stage/cluster/timeline_recorder.hpp"
#include "stage/engine/trace_log.hpp"
#include "stage/network/packet_network.hpp"
#include "stage/scripted/group.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

/// It records messages by itself. The group's owner notes all else.
class script_recorder {
public:
  /// Unless a diagram `is_wanted`, it keeps nothing.
  script_recorder(scripted_group<packet_network>& group, bool is_wanted);

  /// The group has one more node.
  void add_node();
  /// Adds an event, which stays valid until the next one.
  trace_event& note(trace_event::kind what, peer_id node, const std::string& words, term_number term = {});
  /// Notes a fault of a peer, or of the network for `nobody`, in the place of its last one of that kind.
  /// The diagram lists the fault while it `lasts`.
  void note_fault(peer_id node, const std::string& kind, const std::string& words, bool lasts);
  /// The next change of faults no longer lists that one.
  void end_fault(peer_id node, const std::string& kind) { faults_.erase({node, kind}); }
  /// Returns the run so far, as a page for a browser.
  [[nodiscard]] std::string diagram(const std::string& title);

private:
  using fault_key = std::pair<peer_id, std::string>;

  void note_message(trace_event::kind what, std::uint64_t number, const peer_message& message);

  stage_runtime& runtime_;
  trace_log trace_{true};
  std::optional<timeline_recorder> changes_; ///< Empty unless a diagram is wanted.
  trace_event dropped_;
  std::set<term_number> led_terms_;
  std::map<fault_key, std::string> faults_; ///< Those in effect.
  std::vector<timeline::fault_change> fault_changes_;
};

} // namespace troupe
