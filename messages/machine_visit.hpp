/// \file
/// How a node's program reaches the state machines of its own node, without shared state.
#pragma once

#include <cstdint>
#include <memory>

namespace troupe {

class state_machine;

/// Reads or sets what is local to a replica. It must not change replicated state.
/// It belongs to whoever holds the message.
class machine_visitor {
public:
  virtual ~machine_visitor() = default;
  virtual void visit(state_machine& machine) = 0;

  std::uint64_t applied_index = 0; ///< Of the replica that is being visited. Its applier sets it.
  std::uint64_t dropped_parts = 0; ///< Each applier adds the size of its `drop_queue`.
};

/// A state machine that is made of others.
class composite_machine {
public:
  virtual ~composite_machine() = default;
  virtual void visit_parts(machine_visitor& by) = 0;
};

/// Has `visitor` visit each state machine of a node in turn, behind the work that its applier has already.
/// The reply is this message.
struct visit_machines {
  std::shared_ptr<machine_visitor> visitor;
  bool sheds_log_window = false; ///< Memory is short, so each peer on the way keeps little of its log in memory.
};

} // namespace troupe
