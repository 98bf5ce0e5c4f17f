/// \file
/// The logger of all actors.
#pragma once

#include "troupe/logging.hpp"

#include <spdlog/spdlog.h>

#if FMT_VERSION / 100 == 901
// Otherwise each unit that logs compiles all of fmt. logging.cpp has the one copy.
extern template void fmt::detail::vformat_to(buffer<char>&, string_view, format_args, locale_ref);
#endif

namespace troupe {

/// Logs there from now on, and returns where it was until now.
std::shared_ptr<spdlog::logger> exchange_logs(std::shared_ptr<spdlog::logger> logger);

/// Where to log: what `log_to` was given last, or stderr.
[[nodiscard]] spdlog::logger& logs();

} // namespace troupe
