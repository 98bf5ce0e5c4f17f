/// \file
/// Mutual TLS between nodes, and with remote clients.
/// `troupe cert` makes the files; docs/operate/secure.md shows their use and renewal.
#pragma once

#include <stdexcept>
#include <string>

namespace troupe {

/// Which connections a node takes.
enum class tls_mode {
  off,     ///< Plain ones only.
  allow,   ///< Both, and TLS wherever the other end speaks it. It keeps nobody out: it is for switching a cluster.
  require, ///< TLS only.
};

/// Paths of PEM files.
struct tls_files {
  /// This end's certificate, then any intermediate ones. A node's has the URI `troupe://CLUSTER/node/ID` as a name.
  /// A client's has `troupe://CLUSTER/client/NAME`.
  std::string certificate = {};
  /// Its private key, without a passphrase. A file that others can read is refused.
  std::string key = {};
  /// The certificate authorities to trust: one, or several while one replaces another.
  std::string ca = {};
  /// Lists of revoked certificates. May be empty.
  std::string crl = {};
};

/// A certificate, key or list cannot be used. `what()` names the file, the cause and the remedy.
struct tls_error : std::runtime_error {
  using std::runtime_error::runtime_error;
};

} // namespace troupe
