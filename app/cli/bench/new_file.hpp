/// \file
/// Files that must not be there yet.
#pragma once

#include <string>
#include <string_view>

namespace troupe::bench {

/// Why a file could not be made at that path, and what to do; empty if it could. Leaves nothing there.
[[nodiscard]] std::string why_no_new_file(const std::string& path);

/// Makes it. Says what went wrong; empty if nothing did.
[[nodiscard]] std::string write_new_file(const std::string& path, std::string_view text);

} // namespace troupe::bench
