#include "actors/tls/credentials.hpp"

#include "actors/tls/names.hpp"
#include "actors/tls/pem.hpp"
#include "actors/tls/secrets.hpp"
#include "messages/terms.hpp"

#include <algorithm>
#include <array>
#include <ctime>
#include <limits>
#include <set>

namespace troupe::tls {

namespace {

constexpr std::int64_t warning_seconds = std::int64_t{14} * 86'400;

/// Without resumption every connection shows its certificate, and the newest revocation list judges it.
owned<SSL_CTX> new_context() {
  keep_openssl_at_exit();
  owned<SSL_CTX> context{SSL_CTX_new(TLS_method())};
  if (!context || SSL_CTX_set_cipher_list(context.get(), "ECDHE+AESGCM:ECDHE+CHACHA20") != 1)
    throw tls_error{"OpenSSL cannot be set up: " + take_error()};
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(context.get(), 0);
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context.get(), SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  // An intermediate CA can be trusted without its root.
  X509_STORE_set_flags(SSL_CTX_get_cert_store(context.get()), X509_V_FLAG_PARTIAL_CHAIN);
  return context;
}

bool is_signed_by_one_of(X509_CRL& list, const std::vector<owned<X509>>& signers) {
  const bool is_signed = std::any_of(signers.begin(), signers.end(), [&](const auto& each) {
    return X509_CRL_verify(&list, X509_get0_pubkey(each.get())) == 1;
  });
  ERR_clear_error();
  return is_signed;
}

/// Returns the intermediate certificate among `candidates` that has signed `certificate`, or null.
/// It is valid now, or else only later if `is_early`.
X509* intermediate_above(X509& certificate, const std::vector<owned<X509>>& candidates, bool is_early) {
  const auto found = std::ranges::find_if(candidates, [&](const auto& each) {
    const int now_is = X509_cmp_timeframe(nullptr, X509_get0_notBefore(each.get()), X509_get0_notAfter(each.get()));
    return (is_early ? now_is < 0 : now_is == 0) && X509_self_signed(each.get(), 0) == 0
        && X509_check_issued(each.get(), &certificate) == X509_V_OK
        && X509_verify(&certificate, X509_get0_pubkey(each.get())) == 1;
  });
  ERR_clear_error();
  return found == candidates.end() ? nullptr : found->get();
}

} // namespace

struct credentials::parts {
  owned<SSL_CTX> context = new_context();
  std::string certificate_path;
  std::string ca_path;
  std::vector<owned<X509>> chain; ///< The own certificate first.
  std::vector<owned<X509>> authorities;
  std::vector<owned<X509_CRL>> lists;
  std::int64_t expires_at = std::numeric_limits<std::int64_t>::max();
  bool ca_expires_first = false;

  void use(const pem_file& certificate, const pem_file& key) {
    chain = certificates_in(certificate);
    for (const auto& each : chain) {
      const bool is_own = each == chain.front();
      if (1
          != (is_own ? SSL_CTX_use_certificate(context.get(), each.get())
                     : SSL_CTX_add1_chain_cert(context.get(), each.get())))
        throw tls_error{certificate.path + " cannot be used (" + take_error() + "); make another certificate"};
    }
    complete_chain();
    if (SSL_CTX_use_PrivateKey(context.get(), key_in(key).get()) != 1 || SSL_CTX_check_private_key(context.get()) != 1)
      throw tls_error{key.path + " is not the key of " + certificate.path + " (" + take_error()
                      + "); give the two files that were made together"};
    expires_at = expiry_of(*chain.front());
    const auto check = verify(X509_PURPOSE_SSL_SERVER);
    const auto* all = X509_STORE_CTX_get0_chain(check.get());
    for (int i = 0; i < sk_X509_num(all); ++i)
      expires_at = std::min(expires_at, expiry_of(*sk_X509_value(all, i)));
    ca_expires_first = expires_at < expiry_of(*chain.front());
  }

  /// An intermediate that is not valid yet is the last choice: the clock may be late at boot.
  [[nodiscard]] X509* next_above(X509& certificate) const {
    for (const bool is_early : {false, true})
      for (const auto* candidates : {&chain, &authorities})
        if (auto* found = intermediate_above(certificate, *candidates, is_early))
          return found;
    return nullptr;
  }

  /// Also sends the intermediates that only the CA file has, since the other end may trust just the root.
  /// OpenSSL's automatic chain would end at the first of them, and would be built for each handshake.
  void complete_chain() const {
    std::set<const X509*> visited; // Two CAs may have signed each other.
    for (auto* last = chain.front().get(); last != nullptr && visited.insert(last).second;) {
      last = next_above(*last);
      if (last != nullptr && !visited.contains(last)
          && !std::ranges::contains(chain, last, [](const auto& each) { return each.get(); })
          && SSL_CTX_add1_chain_cert(context.get(), last) != 1)
        throw tls_error{ca_path + " cannot be used: " + take_error()};
    }
  }

  /// Checks the own certificate as another end would.
  [[nodiscard]] owned<X509_STORE_CTX> verify(int purpose) const {
    STACK_OF(X509)* intermediates = nullptr;
    SSL_CTX_get0_chain_certs(context.get(), &intermediates);
    owned<X509_STORE_CTX> check{X509_STORE_CTX_new()};
    if (!check
        || X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context.get()), chain.front().get(), intermediates)
            != 1)
      throw tls_error{"OpenSSL cannot be set up: " + take_error()};
    X509_STORE_CTX_set_purpose(check.get(), purpose);
    X509_verify_cert(check.get());
    ERR_clear_error();
    return check;
  }
};

credentials::credentials(const pem_file& certificate, const pem_file& key, const pem_file& ca, const pem_file& crl)
    : parts_{std::make_unique<parts>()} {
  if (certificate.path.empty() != key.path.empty())
    throw tls_error{certificate.path + key.path + " is of no use alone; give a certificate and its key"};
  parts_->certificate_path = certificate.path;
  parts_->ca_path = ca.path;
  if (!ca.path.empty())
    parts_->authorities = certificates_in(ca);
  for (const auto& each : parts_->authorities)
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context()), each.get()) != 1)
      throw tls_error{ca.path + " cannot be used: " + take_error()};
  if (!crl.path.empty())
    parts_->lists = revocation_lists_in(crl);
  if (!certificate.path.empty())
    parts_->use(certificate, key);
  // The wrong file would silently let in whom the right one revokes.
  for (const auto& list : parts_->lists)
    if (!is_signed_by_one_of(*list, parts_->authorities) && !is_signed_by_one_of(*list, parts_->chain))
      throw tls_error{crl.path + " has a list of a CA that is not in " + (ca.path.empty() ? terms().ca : ca.path)
                      + "; give the lists of the trusted CAs"};
}

credentials::credentials(const tls_files& files)
    : credentials{read_pem_file(files.certificate), read_key_file(files.key), read_pem_file(files.ca),
                  read_pem_file(files.crl)} {}

credentials::~credentials() = default;

void credentials::require_valid_for(const std::string& uri) const {
  if (parts_->chain.empty() || parts_->authorities.empty())
    throw tls_error{"TLS between nodes needs a certificate, its key and a CA; troupe cert makes them"};
  const auto& path = parts_->certificate_path;
  if (const auto wrong = unless_named(uris_of(*parts_->chain.front()), uri); !wrong.empty())
    throw tls_error{path + ": " + wrong + "; give this node's own, or make one with troupe cert node"};
  if (parts_->authorities.size() == 1 && X509_check_ca(parts_->authorities.front().get()) == 0)
    throw tls_error{parts_->ca_path + " is no CA's certificate; give the ca.crt that troupe cert init has made"};
  if (is_revoked(*parts_->chain.front()))
    throw tls_error{path + " is revoked; make a new one with troupe cert node and a new --name"};
  for (const int purpose : {X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT}) {
    const int fault = X509_STORE_CTX_get_error(parts_->verify(purpose).get());
    if (fault == X509_V_OK)
      continue;
    const auto words = path + " would be refused by other nodes: " + X509_verify_cert_error_string(fault) + "; ";
    if (fault == X509_V_ERR_CERT_NOT_YET_VALID)
      throw not_valid_yet{words + "check the clocks of this machine and of the one that made it"};
    throw tls_error{words
                    + (fault == X509_V_ERR_CERT_HAS_EXPIRED
                           ? "check the clock, or make a new one with troupe cert node and a new --name"
                           : fault == X509_V_ERR_INVALID_PURPOSE
                           ? "it must allow both serverAuth and clientAuth"
                           : "the CA that signed it must be in " + parts_->ca_path)};
  }
}

std::int64_t credentials::expires_at() const {
  return parts_->expires_at;
}

std::string credentials::expiry_warning(std::int64_t now) const {
  if (now < expires_at() - warning_seconds)
    return {};
  return std::string{parts_->ca_expires_first ? "the CA of " : ""} + "this node's certificate "
      + (now < expires_at() ? "expires on " : "has expired on ") + date_of(expires_at())
      + ", and new connections fail from then on; replace it and " + terms().reload_certificates;
}

/// The age of a list does not count: one that is overdue still revokes, and stops no cluster.
bool credentials::is_revoked(X509& certificate) const {
  return std::any_of(parts_->lists.begin(), parts_->lists.end(),
                     [&](const auto& list) { return X509_CRL_get0_by_cert(list.get(), nullptr, &certificate) == 1; });
}

bool credentials::is_trusted_ca(const X509& certificate) const {
  return std::any_of(parts_->authorities.begin(), parts_->authorities.end(),
                     [&](const auto& each) { return X509_cmp(each.get(), &certificate) == 0; });
}

SSL_CTX* credentials::context() const {
  return parts_->context.get();
}

std::string date_of(std::int64_t seconds) {
  const std::time_t time = seconds;
  std::tm parts{};
  ::gmtime_r(&time, &parts);
  std::array<char, 64> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%F %R UTC", &parts)};
}

std::string_view name_of(tls_mode mode) {
  return mode == tls_mode::off ? "off" : mode == tls_mode::allow ? "allow" : "require";
}

} // namespace troupe::tls
