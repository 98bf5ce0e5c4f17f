/// \file
/// What a client that said MONITOR hears of another one's command.
#pragma once

#include "app/node/session.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace troupe::resp {

/// `+1339518083.107412 [0 127.0.0.1:60866] "keys" "*"`, with the line end. `now` is in microseconds since 1970. Secrets
/// are left out.
[[nodiscard]] std::string monitor_line(const session& client, std::span<const std::string_view> arguments,
                                       std::int64_t now);

} // namespace troupe::resp
