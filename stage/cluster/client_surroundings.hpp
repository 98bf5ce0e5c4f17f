/// \file
/// What clients of the simulator live among, and how their operations end: told to the ledger, the workload and the
/// story.
#pragma once

#include "actors/peer/handles.hpp"
#include "stage/checkers/coverage.hpp"
#include "stage/checkers/operation_ledger.hpp"
#include "stage/cluster/knobs.hpp"
#include "stage/engine/runtime.hpp"
#include "stage/engine/trace_log.hpp"
#include "troupe/workload.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace troupe {

/// An operation that a client submits to its node itself, without a gate.
struct direct_operation {
  operation_id id;
  operation what = operation::command;
  peer_id at;
  store_number store = 0;
  instant asked_at{};
};

/// All of it must outlive them.
struct client_surroundings {
  stage_runtime& runtime;
  dice& chance;
  const stage_knobs& knobs;
  workload& asked;
  operation_ledger& ledger;
  trace_log& trace;
  coverage& marks;
  /// Whom to ask at a node; null while it is not alive.
  std::function<const peer_actor*(peer_id)> peer_of;
  std::function<bool(peer_id)> is_full_leader;
  /// How often something that a node passed on to a leader was overtaken by what it passed on later.
  std::function<std::uint64_t(peer_id)> overtaken;
  /// Milliseconds since 1970, by a node's wall clock.
  std::function<std::int64_t(peer_id)> time_at;
  /// The sharded half of a node; null if it has none, or is not alive.
  std::function<const sharding::shard_node*(peer_id)> shards_of = {};
  /// Each is called, if set, for operations without a gate. One whose node crashes has no end.
  std::function<void(const direct_operation&)> on_submitted = {};
  std::function<void(const direct_operation&, std::uint64_t place)> on_answered = {};
  std::function<void(const direct_operation&, refusal)> on_refused = {};
  /// Kills a node, and starts it again after that time.
  std::function<void(peer_id, duration)> restart = {};
  /// Called, if set, with the numbered content of each query for group 0 that passes no gate.
  std::function<void(peer_id, operation_id, const std::string&)> on_query = {};

  /// What a client asks a node next.
  [[nodiscard]] workload::request next(unsigned client, peer_id node) const;
  /// Pairs what is said of an operation (stage/engine/trace.hpp), if it is one.
  trace_event* note(trace_event::kind what, peer_id node, const std::function<std::string()>& words,
                    operation_id of = {}) const;
  /// The ledger has been told that `id` is answered with `words`; now everybody else is.
  void spread_answer(operation_id id, std::string_view words) const;
  /// A client at `node` is told that `id` has no answer.
  void refuse(operation_id id, refusal why) const;
  /// Its client will never know.
  void lose(operation_id id) const;
  void count_refusal(peer_id node, refusal why) const;
  void look_at_workload() const;
};

[[nodiscard]] std::string_view words_for(refusal why);

} // namespace troupe
