/// \file
/// A cluster for your own tests, on virtual time: submit, cut the leader off, let ten seconds pass, and check.
/// Link to `troupe::stage`. It needs no test framework; docs/start/first-test.md has a doctest suite.
#pragma once

#include "troupe/actors.hpp"
#include "troupe/agenda.hpp"
#include "troupe/peer_options.hpp"
#include "troupe/replicated.hpp"
#include "troupe/state_machine.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <ostream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

/// Lets a test framework print ids, terms and indices.
template <class Tag, class Rep>
std::ostream& operator<<(std::ostream& out, number<Tag, Rep> shown) {
  return out << shown.value();
}

/// What a `scripted_cluster` is like.
struct scripted_options {
  unsigned peers = 3;            ///< 1 to 9. Their ids count from 1.
  std::uint64_t seed = 1;        ///< The same seed and the same calls give the same run.
  peer_options options = {};     ///< Of each peer. The cluster supplies the seed and the clocks.
  std::string diagram_file = {}; ///< Where `report` writes the run, as a page for a browser. Empty: nowhere.
};

/// A safety rule is broken, replicas differ, or your code has failed in a peer. The text includes the `report`.
class cluster_failure : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Real peers and logs on a simulated network and disk, all in the calling thread.
///
/// Calls throw `cluster_failure` once a checker has failed, and `std::logic_error` for a mistake such as an unknown id.
/// No other cluster, node or peer may run in the process meanwhile. Keep no actor handle beyond the cluster's end.
class scripted_cluster {
public:
  /// Returns a new state machine, at each start of a peer.
  using machine_factory = std::function<std::shared_ptr<state_machine>(peer_id)>;
  /// Spawns a new service, at each start of a peer. The service may send that peer `start` and `take_snapshot`.
  /// It must be event-based, not detached, and never block. Its end, or `stop_peer`, takes the peer down.
  using service_factory = std::function<service_actor(caf::actor_system&, peer_id, const peer_handle&)>;

  /// Starts all peers, and advances time until they have a leader.
  explicit scripted_cluster(machine_factory factory, const scripted_options& options = {});
  explicit scripted_cluster(service_factory factory, const scripted_options& options = {});
  ~scripted_cluster();
  scripted_cluster(const scripted_cluster&) = delete;
  scripted_cluster& operator=(const scripted_cluster&) = delete;

  /// Submits a command at a peer, and advances time until it has an outcome. A service's answers are empty.
  /// Without `at`, it waits for a leader, for ten election timeouts at most, and submits there.
  outcome submit(std::string command, peer_id at = nobody);
  /// The same for a linearizable read. A service answers none.
  [[nodiscard]] outcome read(std::string query, peer_id at = nobody);
  /// The course's Start(): no time passes, so a fault can hit the command on its way.
  start_reply start(std::string command, peer_id at);

  /// Cuts a peer off from all others, across restarts too. You can still submit there.
  void disconnect(peer_id id);
  /// Undoes `disconnect`.
  void reconnect(peer_id id);
  /// Cuts a peer's power, if it runs. Writes that were not synced may be lost or torn.
  void crash(peer_id id);
  /// Crashes a peer, and starts it from its disk.
  void restart(peer_id id);
  /// From now on, the network loses so many of 100 messages.
  void lose_messages(unsigned percent);
  /// Lets virtual time pass.
  void advance(duration span);

  /// Returns all ids, in order.
  [[nodiscard]] std::vector<peer_id> peers() const;
  /// Returns the connected peer that leads the highest term, or `nobody`.
  [[nodiscard]] peer_id leader();
  /// The course's GetState(). The peer must be running.
  [[nodiscard]] peer_state status(peer_id id);
  /// Returns the committed commands up to a peer's applied index, those that a snapshot covers included.
  /// A crashed peer has none. It does not look into your service or state machine, so check that state too.
  [[nodiscard]] std::vector<std::string> applied(peer_id id);
  /// Returns the state machine of a running peer. It is valid until that peer crashes.
  [[nodiscard]] const state_machine& machine(peer_id id) const;
  /// Returns the effects that leaders have delivered, repeats included. The cluster acknowledges each.
  [[nodiscard]] std::vector<effect> effects() const;
  /// Writes the diagram, and returns a line with its file, the seed and the virtual time.
  /// With doctest, `INFO(cluster.report())` calls it only when a check fails.
  [[nodiscard]] std::string report() const;

private:
  class impl;
  std::unique_ptr<impl> impl_;
};

/// A `scripted_cluster` of a replicated actor, with typed requests.
template <class State>
class replicated_cluster : public scripted_cluster {
  using machine_type = replicated_machine<State>;

public:
  explicit replicated_cluster(const scripted_options& options = {})
      : scripted_cluster{[](peer_id) { return std::make_shared<machine_type>(); }, options} {}

  /// Submits or reads, as the handler's constness decides. Errors are those of `replicated`.
  template <class Message>
  caf::expected<typename machine_type::template reply_to<Message>> request(const Message& message,
                                                                           peer_id at = nobody) {
    auto content = machine_type::encode(message);
    const bool is_read = machine_type::template operation_of<Message> == operation::query;
    const auto result = is_read ? read(std::move(content), at) : submit(std::move(content), at);
    if (result.refused)
      return typed_parts::error_of(*result.refused, result.answer);
    return machine_type::template decode_reply<Message>(result.answer);
  }

  /// Returns a running peer's own state, which may lag. It is valid until that peer crashes.
  [[nodiscard]] const State& state(peer_id id) const { return static_cast<const machine_type&>(machine(id)).state(); }
};

} // namespace troupe
