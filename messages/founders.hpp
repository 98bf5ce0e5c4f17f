/// \file
/// Members as a host stores them. Unlike an entry or a ticket, they may still be the founders, of version 0.
#pragma once

#include "messages/membership.hpp"

#include <optional>
#include <string_view>

namespace troupe {

/// As `decode_membership`, which refuses founders.
[[nodiscard]] std::optional<membership> decode_founders_or_members(std::string_view bytes);

} // namespace troupe
