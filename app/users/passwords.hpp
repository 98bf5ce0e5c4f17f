/// \file
/// Passwords are kept as Redis keeps them: by their SHA-256.
#pragma once

#include "actors/tls/secrets.hpp"

namespace troupe::users {

using tls::hash_of;
using tls::is_same_hash;
using tls::random_digits;

} // namespace troupe::users
