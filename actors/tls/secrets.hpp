/// \file
/// Makes and compares secrets: passwords, and tickets to join.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::tls {

/// Initialises OpenSSL without its cleanup at exit, since a node may run after that. Call it before any use of OpenSSL.
/// It changes nothing if the program has used OpenSSL before.
void keep_openssl_at_exit();

/// SHA-256, as 64 hexadecimal digits in lower case. It is quick, so passwords have to be long and random.
[[nodiscard]] std::string hash_of(std::string_view password);

/// Takes the same time wherever two hashes differ.
[[nodiscard]] bool is_same_hash(std::string_view one, std::string_view other);

/// Hexadecimal digits that nobody can guess. They come from the system, never from a seed.
[[nodiscard]] std::string random_digits(std::size_t count);

} // namespace troupe::tls
