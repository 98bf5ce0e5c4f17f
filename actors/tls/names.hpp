/// \file
/// The URIs by which certificates name nodes and clients, and whom each kind of connection accepts.
#pragma once

#include "troupe/types.hpp"

#include <functional>
#include <string>
#include <vector>

namespace troupe::tls {

using uri_list = std::vector<std::string>;

/// `troupe://CLUSTER/node/ID`.
[[nodiscard]] std::string node_uri(const std::string& cluster, peer_id id);
/// `troupe://CLUSTER/client/NAME`.
[[nodiscard]] std::string client_uri(const std::string& cluster, const std::string& name);

/// Empty if `wanted` is among `uris`, byte for byte. Else it says what the certificate names instead.
[[nodiscard]] std::string unless_named(const uri_list& uris, const std::string& wanted);

/// What a connection asks of its other end.
struct peer_rule {
  bool is_dialing = false;
  bool is_between_nodes = false; ///< Then TLS 1.3 only. Redis clients may also speak 1.2.
  bool needs_certificate = true; ///< Of a trusted CA, valid now, and not revoked.
  std::string host = {};         ///< A name or address that the certificate must have, if not empty.
  /// Says why a certificate with these URIs is refused; empty if it is not. May be null.
  std::function<std::string(const uri_list&)> objection = {};
  /// With `needs_certificate`: a client may also show none. The owner then asks `session::has_certificate`.
  bool allows_anonymous = false;
};

/// A node dials another.
[[nodiscard]] peer_rule to_node(const std::string& cluster, peer_id id);
/// Any node of the cluster may dial. The acceptor then compares the id in the hello with the certificate.
[[nodiscard]] peer_rule from_node(const std::string& cluster);
/// A remote client dials any node of the cluster, at whatever address.
[[nodiscard]] peer_rule to_any_node(const std::string& cluster);
/// A Redis client comes. Its certificate need not have a URI, but it is neither a node's nor another cluster's.
[[nodiscard]] peer_rule from_client(const std::string& cluster, bool needs_certificate);
/// A tool dials a server.
[[nodiscard]] peer_rule to_host(const std::string& host);

} // namespace troupe::tls
