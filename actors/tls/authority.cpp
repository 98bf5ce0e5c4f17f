#include "actors/tls/authority.hpp"

#include "actors/tls/pem.hpp"
#include "actors/tls/secrets.hpp"
#include "messages/terms.hpp"

#include <string_view>

namespace troupe::cert {

namespace {

using tls::owned;

constexpr std::string_view scheme = "troupe://";

void must(bool has_worked) {
  if (!has_worked)
    throw tls_error{"OpenSSL has failed: " + tls::take_error()};
}

template <class Write>
std::string pem_text(const Write& write) {
  const owned<BIO> to{BIO_new(BIO_s_mem())};
  must(to && write(to.get()) == 1);
  char* bytes = nullptr;
  const auto size = BIO_get_mem_data(to.get(), &bytes);
  return {bytes, static_cast<std::size_t>(size)};
}

struct signer {
  owned<X509> certificate;
  owned<EVP_PKEY> key;

  [[nodiscard]] X509_NAME* name() const { return X509_get_subject_name(certificate.get()); }
};

signer signer_of(const key_pair& authority) {
  signer read{std::move(tls::certificates_in(authority.certificate).front()), tls::key_in(authority.key)};
  if (X509_check_private_key(read.certificate.get(), read.key.get()) != 1)
    throw tls_error{authority.key.path + " is not the key of " + authority.certificate.path + " (" + tls::take_error()
                    + "); put back the two files that troupe cert init made"};
  return read;
}

using extensions = std::vector<std::pair<int, std::string>>;

/// Without an `issuer` it signs itself.
key_pair make(const std::string& file_name, const std::string& common_name, const validity& valid, extensions wanted,
              const signer* issuer) {
  const signer made{owned<X509>{X509_new()}, owned<EVP_PKEY>{EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")}};
  const auto& by = issuer != nullptr ? *issuer : made;
  auto* certificate = made.certificate.get();
  const owned<BIGNUM> serial{BN_new()};
  must(certificate != nullptr && made.key && serial
       && BN_rand(serial.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1);
  must(X509_set_version(certificate, X509_VERSION_3) == 1);
  must(BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate)) != nullptr);
  must(ASN1_TIME_set(X509_getm_notBefore(certificate), valid.from) != nullptr);
  must(ASN1_TIME_set(X509_getm_notAfter(certificate), valid.until) != nullptr);
  const auto* name = reinterpret_cast<const unsigned char*>(common_name.c_str());
  must(X509_NAME_add_entry_by_NID(made.name(), NID_commonName, MBSTRING_UTF8, name, -1, -1, 0) == 1);
  must(X509_set_issuer_name(certificate, by.name()) == 1 && X509_set_pubkey(certificate, made.key.get()) == 1);
  X509V3_CTX context{};
  X509V3_set_ctx(&context, by.certificate.get(), certificate, nullptr, nullptr, 0);
  wanted.emplace_back(NID_subject_key_identifier, "hash");
  if (issuer != nullptr)
    wanted.emplace_back(NID_authority_key_identifier, "keyid,issuer");
  for (const auto& [which, value] : wanted) {
    const owned<X509_EXTENSION> extension{X509V3_EXT_conf_nid(nullptr, &context, which, value.c_str())};
    must(extension && X509_add_ext(certificate, extension.get(), -1) == 1);
  }
  must(X509_sign(certificate, by.key.get(), nullptr) > 0);
  const auto write_key = [&](BIO* to) {
    return PEM_write_bio_PrivateKey(to, made.key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  };
  return {{file_name + ".crt", pem_text([&](BIO* to) { return PEM_write_bio_X509(to, certificate); })},
          {file_name + ".key", pem_text(write_key)}};
}

/// Adds what RFC 5280, 5.2, demands of a list: its signer's key identifier, and a number above that of the list before.
void identify(X509_CRL& list, const signer& issuer) {
  if (X509_CRL_get_ext_by_NID(&list, NID_authority_key_identifier, -1) < 0) {
    X509V3_CTX context{};
    X509V3_set_ctx(&context, issuer.certificate.get(), nullptr, nullptr, &list, 0);
    const owned<X509_EXTENSION> key{
        X509V3_EXT_conf_nid(nullptr, &context, NID_authority_key_identifier, "keyid,issuer")};
    must(key && X509_CRL_add_ext(&list, key.get(), -1) == 1);
  }
  const owned<ASN1_INTEGER> last{
      static_cast<ASN1_INTEGER*>(X509_CRL_get_ext_d2i(&list, NID_crl_number, nullptr, nullptr))};
  const owned<BIGNUM> number{last ? ASN1_INTEGER_to_BN(last.get(), nullptr) : BN_new()};
  must(number && BN_add_word(number.get(), 1) == 1);
  const owned<ASN1_INTEGER> next{BN_to_ASN1_INTEGER(number.get(), nullptr)};
  must(next && X509_CRL_add1_ext_i2d(&list, NID_crl_number, next.get(), 0, X509V3_ADD_REPLACE) == 1);
}

} // namespace

key_pair new_authority(const std::string& cluster, const validity& valid) {
  // Two authorities of one cluster differ by name, for revocation lists go by that.
  return make("ca", "Troupe CA " + tls::random_digits(16), valid,
              {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
               {NID_key_usage, "critical,keyCertSign,cRLSign"},
               {NID_subject_alt_name, "URI:" + std::string{scheme} + cluster}},
              nullptr);
}

std::string cluster_of(const key_pair& authority) {
  for (const auto& each : tls::uris_of(*tls::certificates_in(authority.certificate).front()))
    if (each.starts_with(scheme))
      return each.substr(scheme.size());
  return {};
}

key_pair issue(const key_pair& authority, const subject& whom, const validity& valid) {
  const auto issuer = signer_of(authority);
  auto names = "URI:" + whom.uri;
  for (const auto& each : whom.hosts)
    names += (owned<ASN1_STRING>{a2i_IPADDRESS(each.c_str())} ? ",IP:" : ",DNS:") + each;
  return make(whom.name, whom.name, valid,
              {{NID_basic_constraints, "critical,CA:FALSE"},
               {NID_key_usage, "critical,digitalSignature"},
               {NID_ext_key_usage, whom.hosts.empty() ? "clientAuth" : "serverAuth,clientAuth"},
               {NID_subject_alt_name, names}},
              &issuer);
}

tls::pem_file revoke(const key_pair& authority, const tls::pem_file& earlier, const tls::pem_file& certificate,
                     std::int64_t now) {
  const auto issuer = signer_of(authority);
  owned<X509_CRL> list{X509_CRL_new()};
  if (!earlier.path.empty()) {
    auto all = tls::revocation_lists_in(earlier);
    if (all.size() > 1 || X509_CRL_verify(all.front().get(), issuer.key.get()) != 1)
      throw tls_error{earlier.path + " has a list of another authority; join lists in a file of another name"};
    list = std::move(all.front());
  }
  const owned<ASN1_TIME> time{ASN1_TIME_set(nullptr, now)};
  must(list && time && X509_CRL_set_version(list.get(), X509_CRL_VERSION_2) == 1);
  must(X509_CRL_set_issuer_name(list.get(), issuer.name()) == 1
       && X509_CRL_set1_lastUpdate(list.get(), time.get()) == 1);
  must(X509_CRL_set1_nextUpdate(list.get(), X509_get0_notAfter(issuer.certificate.get())) == 1);
  if (!certificate.path.empty()) {
    const auto revoked = std::move(tls::certificates_in(certificate).front());
    if (X509_cmp(revoked.get(), issuer.certificate.get()) == 0)
      throw tls_error{certificate.path + " is the authority itself; to end it, take it out of every node's "
                      + terms().ca};
    if (X509_verify(revoked.get(), issuer.key.get()) != 1)
      throw tls_error{certificate.path + " was not made by " + authority.certificate.path + "; revoke it where it was"};
    if (X509_CRL_get0_by_cert(list.get(), nullptr, revoked.get()) == 0) {
      auto* entry = X509_REVOKED_new();
      must(entry != nullptr && X509_CRL_add0_revoked(list.get(), entry) == 1);
      must(X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(revoked.get())) == 1);
      must(X509_REVOKED_set_revocationDate(entry, time.get()) == 1);
    }
  }
  identify(*list, issuer);
  must(X509_CRL_sort(list.get()) == 1 && X509_CRL_sign(list.get(), issuer.key.get(), nullptr) > 0);
  return {"ca.crl", pem_text([&](BIO* to) { return PEM_write_bio_X509_CRL(to, list.get()); })};
}

} // namespace troupe::cert
