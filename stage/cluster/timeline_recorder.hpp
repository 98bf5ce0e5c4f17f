/// \file
/// Records the timeline of a run.
#pragma once

#include "stage/engine/trace.hpp"
#include "stage/report/timeline.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe {

class durable_model;
class stage_world;

/// Samples a world before each event, and before time passes. Logs come from the disks; roles and commit indices come
/// from what nodes log and send. A request to a peer would change the run, so the recorder sends none.
class timeline_recorder {
public:
  /// The world must keep its events, and outlive the recorder.
  explicit timeline_recorder(stage_world& world);
  ~timeline_recorder();
  timeline_recorder(const timeline_recorder&) = delete;
  timeline_recorder& operator=(const timeline_recorder&) = delete;

  /// Samples once more, and returns all changes.
  [[nodiscard]] timeline finish();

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

  stage_world& world_;
  std::vector<watched_node> nodes_;
  std::vector<std::uint64_t> faults_; ///< The numbers of those in effect.
  std::size_t events_read_ = 0;
  timeline changes_;
};

} // namespace troupe
