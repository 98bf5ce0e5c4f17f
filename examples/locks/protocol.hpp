// What the lock service and its clients share.
#pragma once

#include <troupe/compat.hpp>
#include <troupe/tls.hpp>

#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

/// Takes a lock, or renews the owner's lease. The reply is the fencing token, which rises with each new holder.
struct acquire {
  std::string name;
  std::string owner;
  std::uint32_t lease_ms = 0;
};

/// Frees the lock if it still has that token.
struct release {
  std::string name;
  std::uint64_t token = 0;
};

/// The reply is the owner, or empty.
struct holder {
  std::string name;
};

/// An effect.
struct lease_ended {
  std::string name;
  std::string owner;
};

auto inspect(auto& f, acquire& x) {
  return troupe::compat::fields(f, x, x.name, x.owner, x.lease_ms);
}
auto inspect(auto& f, release& x) {
  return troupe::compat::fields(f, x, x.name, x.token);
}
auto inspect(auto& f, holder& x) {
  return troupe::compat::fields(f, x, x.name);
}
auto inspect(auto& f, lease_ended& x) {
  return troupe::compat::fields(f, x, x.name, x.owner);
}

CAF_BEGIN_TYPE_ID_BLOCK(locks, first_custom_type_id)
CAF_ADD_TYPE_ID(locks, (acquire))
CAF_ADD_TYPE_ID(locks, (release))
CAF_ADD_TYPE_ID(locks, (holder))
CAF_ADD_TYPE_ID(locks, (lease_ended))
CAF_END_TYPE_ID_BLOCK(locks)

using lock_actor = caf::typed_actor<troupe::replies_to<acquire>::with<std::uint64_t>, troupe::reacts_to<release>,
                                    troupe::replies_to<holder>::with<std::string>>;

/// The category of the error "another owner holds it". Its context is that owner.
inline constexpr std::string_view lock_is_held = "held";

/// Returns the files that `troupe cert` has made for `name` in the folder `LOCKS_CERTS`. Without that, there are none.
inline troupe::tls_files certificates_of(const std::string& name) {
  const auto* value = std::getenv("LOCKS_CERTS");
  const std::string folder = value != nullptr ? value : "";
  if (folder.empty())
    return {};
  return {folder + '/' + name + ".crt", folder + '/' + name + ".key", folder + "/ca.crt", folder + "/ca.crl"};
}
