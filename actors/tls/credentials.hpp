/// \file
/// What one end of TLS connections shows, and whom it trusts.
#pragma once

#include "troupe/tls.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

struct ssl_ctx_st;
struct x509_st;

namespace troupe::tls {

struct pem_file {
  std::string path = {}; ///< For errors. Empty: there is no such file.
  std::string text = {};
};

/// The certificate, or one that it rests on, becomes valid later. Unlike other errors, this one passes with time.
struct not_valid_yet : tls_error {
  using tls_error::tls_error;
};

/// Both throw `tls_error`, the second also if others can read the file. An empty path gives an empty result.
[[nodiscard]] pem_file read_pem_file(const std::string& path);
[[nodiscard]] pem_file read_key_file(const std::string& path);

/// Never changes, so any thread may use it.
class credentials {
public:
  /// Any part may be missing, but a certificate needs its key. Both throw `tls_error`.
  credentials(const pem_file& certificate, const pem_file& key, const pem_file& ca, const pem_file& crl = {});
  explicit credentials(const tls_files& files);
  ~credentials();

  /// Throws `tls_error` unless other nodes with the same CAs and lists would take the certificate for `uri` now.
  void require_valid_for(const std::string& uri) const;

  /// When the certificate expires, or one that it rests on, in seconds since 1970.
  [[nodiscard]] std::int64_t expires_at() const;
  /// A sentence for the operator from 14 days before that on; empty until then. `now` is in seconds since 1970.
  [[nodiscard]] std::string expiry_warning(std::int64_t now) const;

  [[nodiscard]] bool is_revoked(x509_st& certificate) const;
  [[nodiscard]] bool is_trusted_ca(const x509_st& certificate) const;
  [[nodiscard]] ssl_ctx_st* context() const;

private:
  struct parts;
  std::unique_ptr<parts> parts_;
};

using shared_credentials = std::shared_ptr<const credentials>;

/// `2027-01-31 12:00 UTC`, of seconds since 1970.
[[nodiscard]] std::string date_of(std::int64_t seconds);

/// `off`, `allow` or `require`.
[[nodiscard]] std::string_view name_of(tls_mode mode);

} // namespace troupe::tls
