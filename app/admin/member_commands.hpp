/// \file
/// TROUPE MEMBER, JOIN and WAIT, RAFT.NODE and RAFT.CLUSTER: from their words to a request, and from its end to a
/// reply.
#pragma once

#include "actors/members/tickets.hpp"
#include "app/node/commands.hpp"
#include "app/node/node_records.hpp"

#include <span>

namespace troupe::resp {

struct member_command {
  std::string reply = {}; ///< If the peer need not be asked.
  prepared_change asks = {};
};

[[nodiscard]] bool is_member_command(const command_description& command, std::span<const std::string_view> arguments);

/// The number of `arguments` fits the subcommand.
[[nodiscard]] member_command read_member_command(std::span<const std::string_view> arguments, const node_records& node,
                                                 bool resp3);

/// OK or a ticket if it is done; else an error that begins with `ERR not done:` or `UNCERTAIN unknown:`.
[[nodiscard]] std::string member_reply(const change_result& result);

} // namespace troupe::resp
