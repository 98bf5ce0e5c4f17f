/// \file
/// Certificates, keys and revocation lists in PEM files. Whatever reads or parses throws `tls_error`.
#pragma once

#include "actors/tls/credentials.hpp"
#include "actors/tls/openssl.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::tls {

/// Returns the shell command after which only this process's user can read the file.
[[nodiscard]] std::string command_to_hide(const std::string& path);

/// All that the file holds of a kind: at least one.
[[nodiscard]] std::vector<owned<X509>> certificates_in(const pem_file& file);
[[nodiscard]] std::vector<owned<X509_CRL>> revocation_lists_in(const pem_file& file);
[[nodiscard]] owned<EVP_PKEY> key_in(const pem_file& file);

/// The URIs among its alternative names, byte for byte.
[[nodiscard]] std::vector<std::string> uris_of(const X509& certificate);

/// When it expires, in seconds since 1970.
[[nodiscard]] std::int64_t expiry_of(const X509& certificate);

} // namespace troupe::tls
