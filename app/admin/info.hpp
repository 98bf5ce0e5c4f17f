/// \file
/// The text of INFO.
#pragma once

#include "app/node/node_state.hpp"
#include "app/node/status.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::resp {

/// `sections` are lower-case names, each followed by a blank; empty means `default`: all but what is told of single
/// commands. `all` and `everything` are all there are. Unknown ones give nothing. `now` is in milliseconds since 1970.
[[nodiscard]] std::string info_text(const node_status& status, const node_state& node, std::string_view sections,
                                    std::int64_t now);

} // namespace troupe::resp
