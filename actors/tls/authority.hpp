/// \file
/// A certificate authority for one cluster. Keys are ECDSA P-256: every client speaks it, and handshakes are quick.
#pragma once

#include "actors/tls/credentials.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::cert {

/// A certificate and its key. New ones have paths without a directory.
struct key_pair {
  tls::pem_file certificate;
  tls::pem_file key;
};

/// In seconds since 1970.
struct validity {
  std::int64_t from = 0;
  std::int64_t until = 0;
};

struct subject {
  std::string name;
  std::string uri;
  std::vector<std::string> hosts = {}; ///< Without any, the certificate is good for a client only.
};

// All of these throw `tls_error`.

[[nodiscard]] key_pair new_authority(const std::string& cluster, const validity& valid);

/// The cluster that `new_authority` was given; empty for an authority from elsewhere.
[[nodiscard]] std::string cluster_of(const key_pair& authority);

[[nodiscard]] key_pair issue(const key_pair& authority, const subject& whom, const validity& valid);

/// A list of all that `earlier` revokes, and of `certificate`. Either may be empty.
[[nodiscard]] tls::pem_file revoke(const key_pair& authority, const tls::pem_file& earlier,
                                   const tls::pem_file& certificate, std::int64_t now);

} // namespace troupe::cert
