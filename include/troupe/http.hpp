/// \file
/// Lets an embedded node serve `/metrics`, `/livez`, `/readyz`, `/startupz`, `/status` and the live view at `/`.
/// It may also admit operators, for `troupe member`, `troupe transfer` and `troupe backup`. Link to `troupe::http`.
///
///     config.http = troupe::serve_http("127.0.0.1:9101");
///     config.http = troupe::serve_http("0.0.0.0:9101", {.admin_certificates = {"ops"}});
#pragma once

#include "troupe/node.hpp"

#include <string>
#include <vector>

namespace troupe {

/// Who may read more than the probes. Without a password, those are clients on loopback and clients with a
/// certificate. `node_config::insecure` then admits everybody.
///
/// Only the two `admin_` members admit operators, who may also read. Beyond loopback an operator always needs TLS.
struct http_access {
  std::string password = {}; ///< Of the user `default`, by Basic authentication.
  /// Uses `node_config::certificates`. By default the port follows `node_config::tls`, but probes and loopback clients
  /// may stay plain. `require` demands TLS of those too, and `allow` of nobody.
  tls_mode tls = tls_mode::off;
  bool wants_client_certificates = false; ///< Needs `tls_mode::require` in `tls`.
  /// Admits operators who give it with `--password-file`. It is one line of at least 16 bytes, and is not `password`.
  std::string admin_secret = {};
  /// Admits the holders of these certificates, each a NAME of `troupe cert client --name NAME`.
  /// They need `node_config::certificates`. With your own CA, give them the URI `troupe://CLUSTER/client/NAME`.
  std::vector<std::string> admin_certificates = {};
};

/// Returns the value for `node_config::http`. `listen` is `HOST:PORT`. Give it to all nodes, so that each reports to
/// the others. It adds two threads, and one during each call of an operator.
/// The node's constructor throws `listen_error` or `std::invalid_argument` for it.
[[nodiscard]] observer_maker serve_http(std::string listen, http_access access = {});

} // namespace troupe
