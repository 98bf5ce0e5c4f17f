/// \file
/// The page that shows a live cluster or a simulator run.
#pragma once

#include <string_view>

namespace troupe {

/// Returns the page as UTF-8 HTML, with its styles and scripts inline. The text is static.
/// It polls the relative URL `status`, and loads nothing else. `draw` puts a simulator run into it instead.
[[nodiscard]] std::string_view live_page();

} // namespace troupe
