/// \file
/// The clients of a run: when they ask and whom, what they hear of it, and how they lose their node. The ledger and the
/// workload are told of all of it, and judge.
#pragma once

#include "stage/cluster/client_surroundings.hpp"
#include "stage/cluster/gate.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe {

class awaited_outcome;
class stage_ports;

class stage_clients {
public:
  /// If the workload is a `client_gate`, all clients come through it.
  stage_clients(client_surroundings around, dice gate_chance);
  stage_clients(const stage_clients&) = delete;
  stage_clients& operator=(const stage_clients&) = delete;
  ~stage_clients();

  /// They begin to ask, each at a pace of its own, or stop.
  void let_ask(bool asking);
  /// Of `among` only; of everybody if empty.
  void let_ask_only(std::set<peer_id> among) { asked_nodes_ = std::move(among); }
  /// Operations of some client at a node, now.
  void ask_once(peer_id id);
  /// The same with an operation of the caller's own; nothing if the node is down.
  std::optional<operation_id> ask_once(peer_id id, const workload::request& request);
  /// One operation of the workload at a node, without a gate; nothing if the node is down.
  std::optional<direct_operation> ask_one(peer_id id);
  /// From now on, each operation goes through its node's port.
  void use_ports(stage_ports& ports) { ports_ = &ports; }
  /// A node has begun a life.
  void welcome(peer_id id);
  /// A node is gone: nobody will tell what became of what it was asked.
  void cut_off(peer_id id);
  /// The cluster is about to be healed.
  void end_faults();
  /// The run is about to end. Every store can serve at these nodes.
  void finish(const std::set<peer_id>& healed);

  /// Whether they come through gates: there operations wait for each other.
  [[nodiscard]] bool have_gates() const { return gate_ != nullptr; }

private:
  /// What a client is about to submit. A shard or port takes one operation at a time.
  struct batch_draft {
    operation what = operation::command;
    store_number store = 0;
    std::vector<operation_id> operations;
    entry_block_builder block;
  };

  struct batch {
    peer_id at;
    operation what = operation::command;
    store_number store = 0;
    instant asked_at{};
    std::vector<operation_id> operations;
    std::size_t ended = 0;

    [[nodiscard]] direct_operation direct(operation_id id) const { return {id, what, at, store, asked_at}; }
  };

  void take_turn(unsigned client, std::uint64_t epoch);
  [[nodiscard]] unsigned any_client() { return static_cast<unsigned>(around_.chance.below(clients_.size())); }
  void ask(unsigned client, peer_id id);
  [[nodiscard]] store_number store_of(const workload::request& request) const;
  operation_id add(batch_draft& draft, unsigned client, peer_id id, const workload::request& request);
  void submit(batch_draft draft, unsigned client, peer_id id);
  [[nodiscard]] std::shared_ptr<awaited_outcome> await(std::uint64_t number);
  void hear_answer(std::uint64_t number, std::uint32_t offset, const answer_list& answers);
  /// An operation that `is_early` for its version shows no lack of progress.
  void hear_refusal(std::uint64_t number, std::uint32_t offset, refusal why, bool is_early = false);

  client_surroundings around_;
  client_gate* gate_; ///< Null if they submit to peers themselves.
  stage_ports* ports_ = nullptr;
  std::vector<client_actor> clients_;
  std::map<std::uint64_t, batch> batches_;
  std::uint64_t batch_number_ = 0;
  std::set<peer_id> asked_nodes_;
  std::uint64_t asking_epoch_ = 0;
};

} // namespace troupe
