/// \file
/// What `troupe member` prints after a change: the operator's next steps. Pure.
#pragma once

#include "app/cli/options/program_options.hpp"

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe {

/// How the member at `--at` was started. A new node needs the same security.
struct member_setup {
  peer_id id;
  std::string tls = "off"; ///< The modes, as the flags take them.
  std::string tls_clients = "off";
  bool wants_client_certificates = false;
  std::optional<std::set<peer_id>> peers = {}; ///< Its `--peers`; empty if it has a ticket. Nothing if unknown.
  endpoint client = {};                        ///< The address in `--at` that led to it.
  bool is_sharded = false;
  std::vector<std::string> overridden_limits = {}; ///< A sentence for each member whose maxmemory is not its flag.
};

/// Returns the command that starts the invited node. Words in capitals are for the operator to fill in.
[[nodiscard]] std::string start_command(const member_settings& settings, const member_setup& asked,
                                        const membership& members);

/// Returns a line if a member would, or might, found a second cluster on an empty disk. Otherwise an empty string.
[[nodiscard]] std::string lone_founder_warning(const member_setup& asked, const membership& members);

/// Returns some lines if the members' flags would give the invited node another memory limit than they have.
[[nodiscard]] std::string overridden_limit_warning(const member_setup& asked);

} // namespace troupe
