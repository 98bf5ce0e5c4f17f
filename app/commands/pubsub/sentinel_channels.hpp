/// \file
/// The channels of Sentinel's events. Each node feeds them itself, so the log neither counts nor carries them.
#pragma once

#include "app/kv/message_feed.hpp"

#include <string_view>

namespace troupe::commands {

/// Returns whether a subscription can match nothing but channels of Sentinel, as `+sdown` and `[-+]sdown` do.
[[nodiscard]] bool is_for_sentinel(kv::channel_kind kind, std::string_view name);

} // namespace troupe::commands
