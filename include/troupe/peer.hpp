/// \file
/// The bare interface: one Raft peer in your actor system (the course's Make, Start, GetState and Kill). You may supply
/// the transport and the store. docs/develop/bare-peer.md has examples.
/// "Choose an interface" in docs/develop/library.md tells who needs this header, and who needs another.
#pragma once

#include "troupe/actors.hpp"
#include "troupe/configuration.hpp"
#include "troupe/peer_options.hpp"
#include "troupe/state_machine.hpp"
#include "troupe/storage.hpp"

#include <caf/all.hpp>

#include <functional>
#include <map>
#include <memory>
#include <string>

namespace troupe {

/// Where an actor runs.
enum class placement {
  scheduled, ///< On CAF's worker threads.
  detached,  ///< On a thread of its own: for actors that block on a disk.
  io,        ///< On the node's event loop, beside the links: a hop there costs less than a microsecond where a sleeping
             ///< worker costs fifty.
};

/// Where each actor of a peer runs.
struct placements {
  placement peer = placement::scheduled;
  placement replicator = placement::scheduled;
  placement persister = placement::detached;
  placement archivist = placement::detached; ///< The disk worker: old entries, segments and snapshots.
  placement applier = placement::scheduled;

  /// Workers for everything, but a thread each for the two that touch the disk.
  [[nodiscard]] static placements workers() { return {}; }
  /// Everything on workers, no thread of its own: for a store that does not block.
  [[nodiscard]] static placements all_scheduled();
  /// Peer, replicators and applier beside the links on the event loop; the disk on threads of its own. A hop on the
  /// loop wakes no thread: see docs/decisions/0005-what-runs-where.md.
  [[nodiscard]] static placements beside_links();
};

/// Called once, from any thread, with the text of a fatal failure: a store failed, a state machine threw, or an actor
/// died. The handler must end the process, or at least never serve from this peer again. It must not throw.
using fatal_handler = std::function<void(const std::string&)>;

/// A persister and a disk worker over one store, shared by any number of peers of different groups. A thousand peers
/// then need two threads, and waiting writes of all groups share one sync.
struct shared_disk {
  caf::actor persister;
  caf::actor archivist; ///< The disk worker.

  explicit operator bool() const { return persister && archivist; }
};

/// Opens a shared disk. `store` is the persister's alone from now on. `on_fatal` as for `make`.
[[nodiscard]] shared_disk open_disk(caf::actor_system& system, std::shared_ptr<storage> store,
                                    placement persister = placement::detached,
                                    placement archivist = placement::detached, fatal_handler on_fatal = {});

/// Ends a shared disk and closes its store, soon after this returns. Stop its peers first: one that still runs stops by
/// itself.
void close_disk(const shared_disk& disk);

/// What one peer is made of.
struct peer_parts {
  peer_id self;
  /// Peers of one cluster have the same group; one process may hold peers of many groups. A shared disk refuses a
  /// second peer of a group while the first runs.
  group_id group;
  /// Who votes; names `self`.
  configuration members;
  peer_options options;
  /// Handles of the other members: links, a transport of yours, or the peers themselves. May be named in `begin`.
  std::map<peer_id, raft_actor> others;

  /// Where the peer keeps its durable state: a store of its own,
  std::shared_ptr<storage> store;
  /// or one that it shares.
  shared_disk disk;

  /// What committed commands go to: a state machine that answers,
  std::shared_ptr<state_machine> machine;
  /// or an actor that receives them in order, and gets more only as it catches up. The peer stops when its service
  /// ends. A service that ends by an exception is a fatal failure.
  service_actor service;

  placements where = placements::workers();
  /// If empty, the reason goes to stderr and the process aborts.
  fatal_handler on_fatal;

  /// In place of `machine` and `service`: a service that takes its commands in batches.
  batch_service_actor batch_service = {};
};

/// Makes a peer from the state in its store. The peer is fully built, but sends nothing until it gets `begin`.
///
/// Equal seeds do no harm: `self` and `group` are mixed into the seed.
///
/// You may send the handle `begin`, `submit`, `stop_peer` and other peers' messages. You may request `ask_state` and
/// `start`. `start` answers at once, in every role, with index, term and whether the peer leads. End a peer only with
/// `stop_peer`; it sends nothing afterwards. When monitors learn of its end, its actors, threads and files are gone,
/// except for a shared disk.
///
/// With a shared disk this blocks on the persister. So do not call it from an actor on the only worker that the
/// persister can use. Throws `std::invalid_argument` if the parts do not fit together, and the store's exception if
/// recovery fails. Never throws later.
[[nodiscard]] peer_handle make(caf::actor_system& system, peer_parts parts);

/// For a transport that detects failed calls: tells `sender` that its request, or the reply, was lost. A leader then
/// resends entries and snapshot pieces at once. After a second loss in a row it first waits for a heartbeat's reply.
/// Vote requests are resent at each heartbeat anyway.
///
/// Optional, and harmless if wrong: a reply that still arrives counts. Call it from any thread.
void report_lost(const peer_handle& sender, const lost_request& what);

/// Makes a port, which batches operations that arrive together. When the peer ends, the port answers all open
/// operations and ends too. What exceeds `limits` is refused as `busy` at once.
[[nodiscard]] port_actor open_port(caf::actor_system& system, const peer_handle& peer, placement where,
                                   const gather_limits& limits = {});

} // namespace troupe
