/// \file
/// Where one reply ends and the next begins.
#pragma once

#include <cstddef>
#include <string_view>

namespace troupe::resp {

/// How many bytes the first reply takes, whatever it holds; RESP2 or RESP3. All of `replies` if it is none.
[[nodiscard]] std::size_t first_reply_bytes(std::string_view replies);

} // namespace troupe::resp
