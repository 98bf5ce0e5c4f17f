/// \file
/// Collects the library's log lines for a test.
#pragma once

#include "actors/logging.hpp"

#include <spdlog/sinks/ringbuffer_sink.h>

#include <algorithm>

namespace troupe::library {

/// Make it after a `quiet_config`, which replaces the logger.
class log_lines {
public:
  log_lines() = default;
  log_lines(const log_lines&) = delete;
  log_lines& operator=(const log_lines&) = delete;
  ~log_lines() { log_to(former_); }

  [[nodiscard]] auto count(std::string_view words) const {
    return std::ranges::count_if(lines_->last_formatted(),
                                 [words](const std::string& line) { return line.find(words) != std::string::npos; });
  }

private:
  std::shared_ptr<spdlog::sinks::ringbuffer_sink_mt> lines_ = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(1000);
  std::shared_ptr<spdlog::logger> former_ = exchange_logs(std::make_shared<spdlog::logger>("test", lines_));
};

} // namespace troupe::library
