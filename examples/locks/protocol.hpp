// What the lock service and its clients share.
#pragma once

#include <troupe/messages.hpp>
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

TROUPE_MESSAGES(locks, acquire, release, holder, lease_ended)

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
