/// \file
/// A run as a drawing.
#pragma once

#include "app/cli/bench/result.hpp"

#include <string>
#include <string_view>

namespace troupe::bench {

/// An SVG that stands alone, for light and dark pages: throughput and latency over time, and latency by percentile.
[[nodiscard]] std::string plot_of(const result& of);

/// Text as it may stand in XML. What is not ASCII, or no XML, becomes a question mark.
[[nodiscard]] std::string escaped(std::string_view text);

} // namespace troupe::bench
