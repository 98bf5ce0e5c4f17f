/// \file
/// Certificates for tests, and two TLS ends without a network between them.
#pragma once

#include "actors/tls/authority.hpp"
#include "actors/tls/session.hpp"

#include <ctime>
#include <filesystem>
#include <fstream>
#include <utility>

namespace troupe::testing {

inline constexpr std::int64_t day_seconds = 86'400;

/// Until so many seconds from now; negative: it has expired.
[[nodiscard]] inline cert::validity valid_for(std::int64_t seconds = 100 * day_seconds) {
  const auto now = std::time(nullptr);
  return {now - 10 * day_seconds, now + seconds};
}

struct test_authority {
  cert::key_pair pair = cert::new_authority("troupe", valid_for(1000 * day_seconds));

  /// For both ends of a connection, on loopback and on the hosts of tests/server/namespaces.
  [[nodiscard]] cert::key_pair named(const std::string& uri, const cert::validity& valid = valid_for()) const {
    return cert::issue(pair, {"test", uri, {"127.0.0.1", "10.77.1.2", "10.77.2.2", "10.77.3.2"}}, valid);
  }
  [[nodiscard]] cert::key_pair node(std::uint64_t id, const cert::validity& valid = valid_for()) const {
    return named(tls::node_uri("troupe", peer_id{id}), valid);
  }
  [[nodiscard]] cert::key_pair client() const {
    return cert::issue(pair, {"app", tls::client_uri("troupe", "app")}, valid_for());
  }
  [[nodiscard]] tls::pem_file revoking(const cert::key_pair& whom) const {
    return cert::revoke(pair, {}, whom.certificate, std::time(nullptr));
  }

  /// Of one who trusts this authority, and shows `own`.
  [[nodiscard]] tls::shared_credentials trusted_by(const cert::key_pair& own, const tls::pem_file& crl = {}) const {
    return std::make_shared<const tls::credentials>(own.certificate, own.key, pair.certificate, crl);
  }

  /// The same as files, whose paths begin with `stem`.
  tls_files write(const std::string& stem, const cert::key_pair& own, const cert::key_pair& revoked = {}) const {
    tls_files files{stem + ".crt", stem + ".key", stem + ".ca", stem + ".crl"};
    std::ofstream{files.certificate} << own.certificate.text;
    std::ofstream{files.key} << own.key.text;
    std::ofstream{files.ca} << pair.certificate.text;
    std::ofstream{files.crl} << revoking(revoked).text;
    std::filesystem::permissions(files.key, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
    return files;
  }
};

[[nodiscard]] inline std::vector<std::string> flags_of(const tls_files& files, std::vector<std::string> more = {}) {
  more.insert(more.end(),
              {"--tls-cert", files.certificate, "--tls-key", files.key, "--tls-ca", files.ca, "--tls-crl", files.crl});
  return more;
}

struct tls_end {
  tls_end(tls::shared_credentials mine, tls::peer_rule rule) : session{std::move(mine), std::move(rule), wire} {}

  /// What it has sent since the last call.
  [[nodiscard]] std::string take() {
    const auto bytes = std::exchange(wire, {});
    return {bytes.begin(), bytes.end()};
  }
  void hear(std::string_view bytes, std::size_t piece = std::string::npos) {
    for (; !bytes.empty(); bytes.remove_prefix(std::min(piece, bytes.size())))
      session.receive(std::string{bytes.substr(0, piece)}, heard, wire);
  }
  void say(std::string_view plain) { session.send(plain, wire); }

  std::vector<char> wire;
  std::string heard;
  tls::session session;
};

/// Until neither has anything to send.
inline void exchange_all(tls_end& one, tls_end& other, std::size_t piece = std::string::npos) {
  while (!one.wire.empty() || !other.wire.empty()) {
    other.hear(one.take(), piece);
    one.hear(other.take(), piece);
  }
}

} // namespace troupe::testing
