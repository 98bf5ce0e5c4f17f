/// \file
/// Checks `node_config::reads` (G11). It repeats some of the clients' queries at ports with local and stale reads.
/// No workload receives these answers, because workloads expect linearizable ones.
#pragma once

#include "actors/port/port.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace troupe {

class stage_world;

class stage_host_reads {
public:
  explicit stage_host_reads(stage_world& world) : world_{world} {}

  /// A life of the node has begun. Only a state machine with an agenda gets the ports.
  void open(peer_id id);
  /// A client asks a query. `numbered` is its content behind the ledger's number.
  void repeat(peer_id id, operation_id number, const std::string& numbered);
  /// A linearizable answer has come from that place of the history.
  void note_answer(std::uint64_t place);

private:
  struct reader {
    read_policy reads;
    node_port_actor port;
  };

  stage_world& world_;
  std::map<peer_id, std::vector<reader>> readers_;
  std::uint64_t furthest_ = 0; ///< The last place that a linearizable answer has come from.
};

} // namespace troupe
