#include "actors/tls/secrets.hpp"

#include "messages/membership.hpp"
#include "troupe/assert.hpp"

#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <array>
#include <span>
#include <vector>

namespace troupe::tls {

namespace {

std::string in_hexadecimal(std::span<const unsigned char> bytes) {
  return to_hex({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

} // namespace

void keep_openssl_at_exit() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

std::string hash_of(std::string_view password) {
  keep_openssl_at_exit();
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  const auto* done = SHA256(reinterpret_cast<const unsigned char*>(password.data()), password.size(), hash.data());
  TROUPE_ASSERT(done != nullptr, "OpenSSL has SHA-256");
  return in_hexadecimal(hash);
}

bool is_same_hash(std::string_view one, std::string_view other) {
  return one.size() == other.size() && CRYPTO_memcmp(one.data(), other.data(), one.size()) == 0;
}

std::string random_digits(std::size_t count) {
  keep_openssl_at_exit();
  std::vector<unsigned char> bytes((count + 1) / 2);
  const int done = RAND_bytes(bytes.data(), static_cast<int>(bytes.size()));
  TROUPE_ASSERT(done == 1, "the system gives random bytes");
  return in_hexadecimal(bytes).substr(0, count);
}

} // namespace troupe::tls
