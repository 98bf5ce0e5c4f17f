/// \file
/// Replies that need the peer's state: INFO, ROLE and TROUPE STATUS. And WAIT's errors.
#pragma once

#include "app/node/commands.hpp"
#include "app/node/node_records.hpp"
#include "app/node/status.hpp"
#include "app/protocol/reply_writer.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::resp {

[[nodiscard]] constexpr bool is_told_by_peer(verb what) {
  return what == verb::info || what == verb::role || what == verb::troupe;
}

/// Writes the reply of such a command. `words` are its other arguments, in lower case, each followed by a blank.
/// `now` is in milliseconds since 1970.
void tell_status(commands::reply_writer& reply, verb what, std::string_view words, const node_status& status,
                 const node_records& records, std::int64_t now);

/// Why a node in this state cannot hand leadership over to `to`, or, if that is `nobody`, to anybody: an error for its
/// client. Empty if it can.
[[nodiscard]] std::string why_no_handover(const peer_state& of, peer_id to);

/// What is wrong with the arguments of WAIT, of which one is no integer, or the time negative.
[[nodiscard]] std::string_view wrong_wait(const std::optional<std::int64_t>& followers,
                                          const std::optional<std::int64_t>& time);

void tell_troupe_help(commands::reply_writer& reply);

} // namespace troupe::resp
