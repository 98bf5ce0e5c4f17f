/// \file
/// `troupe node --join`.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"

namespace troupe {

struct join_error {
  exit_code code;
  std::string words;
};

/// Shows the ticket at a member's client address, unless the node has joined, and returns it with today's members.
/// Returns it unchanged if that address takes only clients' certificates.
/// `credentials` is null without TLS. Throws `join_error`, and `storage_error` if the directory is damaged.
[[nodiscard]] join_ticket check_ticket(const node_settings& node, const tls::shared_credentials& credentials);

} // namespace troupe
