/// \file
/// Records the timeline of a run.
#pragma once

#include "stage/engine/trace.hpp"
#include "stage/report/timeline.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

namespace troupe {

class durable_model;
class packet_network;
class safety_checker;
class stage_runtime;
class trace_log;
struct fault;

/// The parts of a run that a timeline shows.
struct timeline_source {
  stage_runtime& runtime;
  trace_log& trace; ///< It must keep its events.
  const packet_network& network;
  safety_checker& checker; ///< It has the disks.
  std::size_t nodes = 0;
  const std::map<std::uint64_t, fault>* faults = nullptr; ///< Those in effect, if the run has a plan.
};

/// Samples a run before each event, and before time passes. Logs come from the disks; roles and commit indices come
/// from what nodes log and send. A request to a peer would change the run, so the recorder sends none.
class timeline_recorder {
public:
  /// The parts must outlive the recorder. Several recorders of one runtime must end in reverse order.
  explicit timeline_recorder(const timeline_source& run);
  ~timeline_recorder();
  timeline_recorder(const timeline_recorder&) = delete;
  timeline_recorder& operator=(const timeline_recorder&) = delete;

  /// The run has one more node, with the next id.
  void add_node() { nodes_.emplace_back(); }
  /// Samples once more, and returns all changes so far.
  [[nodiscard]] const timeline& changes();

private:
  struct watched_node {
    node_frame now;
    node_frame recorded;
    term_number offering_term; ///< Of the last append that it received.
    log_index offered_commit;  ///< The highest commit index in that term's appends.
    bool has_restarted = false;
  };

  void sample();
  void sample_faults(timeline::moment when);
  static void follow_event(watched_node& node, const trace_event& event);
  static void follow_log_line(node_frame& frame, const trace_event& event);
  static void read_disk(watched_node& node, const durable_model& disk);

  timeline_source run_;
  std::vector<watched_node> nodes_;
  std::function<void()> earlier_sampler_;
  std::vector<std::uint64_t> faults_; ///< The numbers of those in effect.
  std::size_t events_read_ = 0;
  timeline changes_;
};

} // namespace troupe
