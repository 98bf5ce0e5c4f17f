/// \file
/// Your part of a simulation: the state machine to replicate, and what clients ask of it.
#pragma once

#include "troupe/agenda.hpp"
#include "troupe/dice.hpp"
#include "troupe/raft_messages.hpp"
#include "troupe/state_machine.hpp"
#include "troupe/types.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// One run's workload. For every workload the simulator checks linearizability and determinism by positions in the
/// history. A workload may also check the meaning of answers. One thread makes all calls.
///
/// A run must be reproducible. Requests may depend only on `chance` and on what the workload was told in this run. Use
/// no clock, other randomness or addresses.
class workload {
public:
  virtual ~workload() = default;

  /// A fresh state machine, for each start of a node.
  [[nodiscard]] virtual std::shared_ptr<state_machine> machine() = 0;
  /// The same of the program before the upgrade, if `machine` has several versions. All nodes begin with it, and are
  /// upgraded one by one, with steps back. Null: `machine` stands in, held back by one version.
  [[nodiscard]] virtual std::shared_ptr<state_machine> older_machine() { return nullptr; }

  struct request {
    operation what = operation::command;
    std::string content; ///< As `apply` or `query` gets it.
    std::string words;   ///< One line, for a story.
  };
  /// What a client asks next; clients are numbered from 0. One that waits for an answer may be asked for more.
  [[nodiscard]] virtual request next(unsigned client, dice& chance) = 0;

  // What becomes of it, in order.
  virtual void asked(operation_id, unsigned /*client*/, const request&) {}
  /// Called once per command, in history order, when the first node applies it.
  virtual void applied(operation_id, std::string_view /*content*/, std::string_view /*answer*/) {}
  virtual void answered(operation_id, std::string_view /*answer*/) {}
  /// Certainly not carried out.
  virtual void refused(operation_id) {}
  /// Nobody knows.
  virtual void lost(operation_id) {}

  /// Called once for each timer that fires, in history order with `applied`.
  virtual void timer_fired(const command&) {}
  /// Called for each effect that a leader hands out, repeats included. The simulator is the receiver.
  virtual void effect_delivered(const effect&) {}

  /// The violation, if there is one. The simulator asks after each call above.
  [[nodiscard]] virtual std::optional<std::string> trouble() { return std::nullopt; }
  /// The final check, at the end of a run.
  [[nodiscard]] virtual std::optional<std::string> final_trouble() { return std::nullopt; }

  /// An answer as text, for the trace.
  [[nodiscard]] virtual std::string in_words(std::string_view answer) const { return std::string{answer}; }
};

} // namespace troupe
