/// \file
/// How monitors appear among a replicated actor's commands (docs/decisions/0044-monitors.md). Little-endian:
///
///     a request   00 ff ff fe | sender | the message
///     a notice    00 ff ff ff | sender | u8 reason | u64 silence | text
///     sender      u64 node | u64 start | u64 actor, or u64 0 | u64 session | u64 actor
///
/// No message begins with a zero byte, because no tag is empty.
#pragma once

#include "messages/wire.hpp"
#include "troupe/monitors.hpp"

namespace troupe {

void put_sender(std::string& out, const sender_id& sender);
[[nodiscard]] sender_id take_sender(wire_reader& in);

[[nodiscard]] std::string with_sender(const sender_id& sender, std::string_view message);
/// Removes the sender from the front of a command, if it has one.
std::optional<sender_id> strip_sender(std::string_view& content);

[[nodiscard]] std::string encode(const down_notice& notice);
/// Returns nothing for any other command.
[[nodiscard]] std::optional<down_notice> decode_down_notice(std::string_view content);

} // namespace troupe
