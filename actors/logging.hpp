/// \file
/// The logger of all actors.
#pragma once

#include "troupe/logging.hpp"

#include <spdlog/spdlog.h>

#include <string>
#include <string_view>

#if FMT_VERSION / 100 == 901
// Otherwise each unit that logs compiles all of fmt. logging.cpp has the one copy.
extern template void fmt::detail::vformat_to(buffer<char>&, string_view, format_args, locale_ref);
#endif

namespace troupe {

/// Logs there from now on, and returns where it was until now.
std::shared_ptr<spdlog::logger> exchange_logs(std::shared_ptr<spdlog::logger> logger);

/// Where to log: what `log_to` was given last, or stderr.
[[nodiscard]] spdlog::logger& logs();

/// Keeps the server's flags and verbs in the log. The server calls it before it makes its node.
void log_server_names();

/// Returns text that may hold advice, with the names that the log's reader has.
[[nodiscard]] std::string for_log(std::string_view text);

} // namespace troupe
