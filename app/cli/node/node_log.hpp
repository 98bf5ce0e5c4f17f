/// \file
/// What a node writes to stderr and stdout, as text or as JSON.
#pragma once

#include "app/cli/options/program_options.hpp"

#include <string>
#include <string_view>

namespace troupe {

/// Directs `logs()` to stderr. Logging never blocks: lines wait in a queue for a thread that writes them. If that
/// thread is too slow, the oldest lines are overwritten.
void set_up_logging(const node_settings& settings);

/// Logs a script's `redis.log`. `level` is from LOG_DEBUG (0) to LOG_WARNING (3).
void log_for_script(int level, std::string_view text);

/// Writes `text` to stderr at once, past the log's queue. In JSON it becomes the `message` of a line of that `level`.
void write_message(log_format format, std::string_view level, const std::string& text);

/// Prints `ready` and the `key=value` pairs in `pairs` on stdout.
void print_ready(log_format format, const std::string& pairs);

} // namespace troupe
