/// \file
/// How a node's links are identified, timed and bounded, and what they report. No CAF.
#pragma once

#include "actors/link/announcement.hpp"
#include "actors/link/endpoint.hpp"
#include "actors/link/hello.hpp"
#include "actors/tls/credentials.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace troupe {

/// Options of all links of one node.
struct link_options {
  link_identity me;
  std::optional<announcement> announced; ///< Nothing until the node's program sends `announce`.
  /// Where the node listens; the address others are told may differ.
  endpoint listen;
  /// Allows `listen` to be an address that other machines reach; see `check_exposure`.
  bool insecure = false;
  tls_mode tls = tls_mode::off;
  tls::shared_credentials credentials; ///< Not null, unless `tls` is off.

  /// False: the cluster is to be founded first. Until then no peer is listened to, and none is linked.
  bool is_founded = true;

  /// From the start of a connection attempt, per address, until our hello has left; and again until the reply is there.
  duration connect_deadline = std::chrono::seconds{1};
  /// How long an accepted connection may take to introduce itself.
  duration hello_deadline = std::chrono::seconds{1};
  /// First and longest wait between attempts.
  duration retry_least = std::chrono::milliseconds{50};
  duration retry_most = std::chrono::seconds{1};
  /// How long a node waits before it asks another again how far that is with founding the cluster.
  duration ask_every = std::chrono::milliseconds{100};
  /// How often the dialing end sends a ping. An idle node may wait a quarter longer.
  duration ping_every = std::chrono::milliseconds{500};
  /// A link is dead when nothing was heard, and no waiting bytes moved, for this long. At least three pings, and far
  /// more than any handler takes.
  duration dead_after = std::chrono::milliseconds{1500};

  /// How long the links of a removed member stay, for the answers that are still on their way.
  duration removal_grace = std::chrono::milliseconds{500};

  /// Bytes waiting in one link. What exceeds them is dropped and counted; messages without payload (heartbeats, votes,
  /// replies) have another eighth to themselves.
  std::size_t queue_bytes = std::size_t{8} << 20;
  /// Bytes of one link that the kernel holds and has not sent yet. A heartbeat cannot overtake them. The kernel itself
  /// sizes the buffer for bytes in flight, which a long link needs more of.
  std::size_t kernel_unsent_bytes = std::size_t{256} << 10;
  /// Accepted connections that have not introduced themselves; beyond, the oldest is closed.
  std::size_t pending_hellos = 64;

  bool has_many_groups = false; ///< The node is a `group_host`.

  /// Seeds the jitter of the back-off.
  std::uint64_t seed = 1;
};

/// Lengthens the deadlines so that links outlast elections, and work at any round trip below `election_min`.
inline void fit_deadlines(link_options& link, duration election_min, duration election_max) {
  link.connect_deadline = std::max(link.connect_deadline, 2 * election_min); // The handshakes of TCP and TLS.
  link.hello_deadline = std::max(link.hello_deadline, 2 * election_min);
  link.dead_after = std::max({link.dead_after, election_max, election_min + 2 * link.ping_every});
}

/// The certificate files were read again. New connections use these, and those that they no longer trust end.
struct credentials_reloaded {
  tls::shared_credentials credentials;
};

/// The link to `peer` carries messages: its hello was accepted.
struct link_up {
  peer_id peer;
  uuid disk;
  std::uint64_t boot = 0;
};

/// The link to `peer` does not carry messages any more. It is tried again without end.
/// It also ends a `link_refused`, once an attempt fails for another cause.
struct link_down {
  peer_id peer;
  std::string why;
};

/// `peer` refuses this node, with its own text. Reported at once and for each new text; the dialer keeps retrying.
/// `link_refusal::changed_disk` and `old_disk` mean that this node has lost its votes and must not take part. These two
/// are reported only if the hello of `peer` was accepted, and then once a minute.
struct link_refused {
  peer_id peer;
  link_refusal reason = link_refusal::other;
  std::string words;
};

} // namespace troupe
