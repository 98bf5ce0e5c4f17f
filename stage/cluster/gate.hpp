/// \file
/// The clients of a served run. They reach a node through its gate, which lives and dies with it.
#pragma once

#include "stage/cluster/client_surroundings.hpp"
#include "stage/cluster/node_workload.hpp"

#include <cstdint>
#include <set>

namespace troupe {

/// A workload whose gates write the entries themselves. So no entry carries the ledger's number, and the workload
/// judges by what its clients see. It reports the begin and the end of each operation to the ledger.
class client_gate : public node_workload {
public:
  /// Called first. `around` stays valid until `detach`.
  virtual void attach(const client_surroundings& around, dice chance) = 0;
  /// Called last, and drops all handles of actors.
  virtual void detach() = 0;

  /// A life of a node has begun.
  virtual void open(peer_id node) = 0;
  /// It has ended, and all its clients are cut off.
  virtual void close(peer_id node) = 0;

  /// A client sends `count` operations to a node that is alive.
  virtual void ask(unsigned client, peer_id node, std::uint64_t count) = 0;
  /// Sends one operation that group 0 has to commit.
  virtual void write_once(peer_id node) = 0;
  /// The cluster is about to be healed.
  virtual void end_faults() = 0;
  /// Runs the clock for the last checks. Every store can serve at these nodes.
  virtual void finish(const std::set<peer_id>& healed) = 0;

private:
  std::shared_ptr<state_machine> machine() final { return nullptr; }
  request next(unsigned /*client*/, dice& /*chance*/) final { return {}; }
};

} // namespace troupe
