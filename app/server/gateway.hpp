/// \file
/// The RESP gateway: the actor that Redis clients connect to.
#pragma once

#include "actors/link/dialer.hpp"
#include "actors/peer/handover.hpp"
#include "actors/port/request_batcher.hpp"
#include "actors/shards/shard_actor.hpp"
#include "actors/tls/names.hpp"
#include "app/admin/reports.hpp"
#include "app/node/server_settings.hpp"
#include "app/protocol/limits.hpp"
#include "app/server/health_actor.hpp"
#include "app/server/replica_relay.hpp"
#include "app/server/server_events.hpp"
#include "app/store/store_statistics.hpp"
#include "messages/protocol.hpp"

#include <caf/all.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <variant>

namespace troupe::resp {

struct gateway_options {
  endpoint listen;         ///< Port 0: any free one.
  bool insecure = false;   ///< Turns protected mode off: other machines need neither password nor certificate.
  std::string unix_socket; ///< A path at which it listens, too, and which it removes at its end. May be empty.
  unsigned unix_socket_mode = 0600;
  tls_mode tls = tls_mode::off;
  tls_mode tls_of_nodes = tls_mode::off; ///< For INFO.
  tls::shared_credentials credentials;   ///< Not null, unless `tls` is off.
  tls::peer_rule clients;                ///< What TLS asks of them.
  client_limits limits;
  gateway_limits together;
  gather_limits gather;
  duration batch_wait = usual_batch_wait; ///< See `server_limits`.
  /// Connections at a time; one more gets Redis's error and is closed.
  std::size_t max_clients = 10000;
  /// What CONFIG SET may raise that to.
  std::size_t most_clients = 10000;
  /// Has the system make room for so many; may be empty.
  std::function<void(std::size_t)> make_room;
  std::string cluster; ///< Its name, for tickets.
  std::string sentinel_name = "mymaster";
  endpoint announced;   ///< Where Sentinel clients are sent. Without a host: the address that is bound.
  acceptor_actor links; ///< They exchange that address and health reports with the other members. May be null.
  /// See `node_state::listed_peers`.
  std::vector<peer_id> listed_peers;
  /// Redis's settings that differ from its defaults: `requirepass`, `dir`, `enable-debug-command`.
  server_settings::pairs settings;
  /// 40 hexadecimal digits, others each time the node starts.
  std::string run_id;
  /// A client whose host has not answered for this long is gone, and so is one that leaves answers unread that long.
  duration vanished_after = std::chrono::seconds{120};
  /// What clients that wait are called by in the log: this node, and a number drawn at its start.
  commands::node_start home;
  /// What the node's replica holds, for INFO.
  std::shared_ptr<const commands::store_statistics> replica;
  sharding::shard_handle shards; ///< Null unless the node is sharded.
  endpoint cluster_listen;       ///< Where it accepts clients of Redis Cluster. Without a host: nowhere.
};

/// A connection that was told its last word has had its time to read it.
struct linger_over {
  std::uint64_t line = 0;
};

/// A connection has had its time for a TLS handshake.
struct handshake_due {
  std::uint64_t line = 0;
};

/// Looks whether the peer has had its time to tell its state.
struct status_due {};

/// The node ends: nobody new is let in, and each connection ends behind the replies to what was read from it. Answered
/// when all have ended, or within a second.
struct part_from_clients {};

/// Looks whether they have.
struct parted_due {};

/// Hears what became of its submissions. An exit message stops it: it hangs up on everybody
/// and ends.
using gateway_actor =
    client_actor::extend<caf::reacts_to<linger_over>, caf::reacts_to<server_due>, caf::reacts_to<replica_report>,
                         caf::reacts_to<founding_news>, caf::reacts_to<handshake_due>,
                         caf::reacts_to<credentials_reloaded>, caf::reacts_to<members_committed>,
                         caf::reacts_to<level_state>, caf::reacts_to<leader_changed>, caf::reacts_to<announcements>,
                         caf::reacts_to<parted_due>, caf::reacts_to<status_due>, caf::reacts_to<health_updated>,
                         caf::reacts_to<report_order>, caf::reacts_to<sharding::shard_outcomes>,
                         caf::reacts_to<sharding::shard_news>, caf::replies_to<part_from_clients>::with<bool>>;

/// An open gateway.
struct open_gateway {
  gateway_actor gateway;
  endpoint bound;              ///< As asked for, with the port that was bound.
  endpoint cluster_bound = {}; ///< Likewise.
};

/// Listens for Redis clients and submits what they ask to `peer`. Says in words why it cannot listen. When `peer` dies,
/// writes on their way end as uncertain, and everything else with an error, at once.
[[nodiscard]] std::variant<open_gateway, std::string> spawn_gateway(caf::actor_system& system, const peer_actor& peer,
                                                                    const gateway_options& options);

} // namespace troupe::resp

TROUPE_LOCAL_MESSAGE(resp::linger_over)
TROUPE_LOCAL_MESSAGE(resp::handshake_due)
TROUPE_LOCAL_MESSAGE(resp::status_due)
TROUPE_LOCAL_MESSAGE(resp::server_due)
TROUPE_LOCAL_MESSAGE(resp::part_from_clients)
TROUPE_LOCAL_MESSAGE(resp::parted_due)
TROUPE_LOCAL_MESSAGE(resp::report_order)
