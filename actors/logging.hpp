/// \file
/// The logger of all actors.
#pragma once

#include "actors/support/log_scope.hpp"
#include "troupe/logging.hpp"
#include "troupe/types.hpp"

#include <spdlog/formatter.h>
#include <spdlog/spdlog.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#if FMT_VERSION / 100 == 901
// Otherwise each unit that logs compiles all of fmt. logging.cpp has the one copy.
extern template void fmt::detail::vformat_to(buffer<char>&, string_view, format_args, locale_ref);
#endif

namespace troupe {

/// Passes each line to a logger, with the calling thread's label at its end. See `log_scope`.
class labelled_logger {
public:
  explicit labelled_logger(spdlog::logger& to) : to_{&to} {}

  template <class... Args>
  void log(spdlog::level::level_enum level, fmt::format_string<Args...> format, Args&&... args) const {
    if (to_->should_log(level) || to_->should_backtrace())
      write(level, format, fmt::make_format_args(args...));
  }
  template <class... Args>
  void trace(fmt::format_string<Args...> format, Args&&... args) const {
    log(spdlog::level::trace, format, std::forward<Args>(args)...);
  }
  template <class... Args>
  void debug(fmt::format_string<Args...> format, Args&&... args) const {
    log(spdlog::level::debug, format, std::forward<Args>(args)...);
  }
  template <class... Args>
  void info(fmt::format_string<Args...> format, Args&&... args) const {
    log(spdlog::level::info, format, std::forward<Args>(args)...);
  }
  template <class... Args>
  void warn(fmt::format_string<Args...> format, Args&&... args) const {
    log(spdlog::level::warn, format, std::forward<Args>(args)...);
  }
  template <class... Args>
  void error(fmt::format_string<Args...> format, Args&&... args) const {
    log(spdlog::level::err, format, std::forward<Args>(args)...);
  }
  template <class... Args>
  void critical(fmt::format_string<Args...> format, Args&&... args) const {
    log(spdlog::level::critical, format, std::forward<Args>(args)...);
  }

  [[nodiscard]] bool should_log(spdlog::level::level_enum level) const { return to_->should_log(level); }
  [[nodiscard]] spdlog::level::level_enum level() const { return to_->level(); }
  void set_level(spdlog::level::level_enum level) const { to_->set_level(level); }
  void set_formatter(std::unique_ptr<spdlog::formatter> formatter) const { to_->set_formatter(std::move(formatter)); }
  void set_pattern(std::string pattern) const { to_->set_pattern(std::move(pattern)); }

private:
  void write(spdlog::level::level_enum level, fmt::string_view format, fmt::format_args args) const;

  spdlog::logger* to_;
};

/// Returns the label of an embedded node, such as `cluster=orders self=2`. A bare peer has no cluster.
[[nodiscard]] log_label node_label(std::string_view cluster, peer_id self);

/// Returns the calling thread's label with `group`. Returns null without a label, as in the server and the simulator.
[[nodiscard]] log_label group_label(group_id group);

/// Prints why the process ends to stderr, with `label` unless that is null.
void print_fatal(const std::string& words, const log_label& label);

/// Logs there from now on, and returns where it was until now.
std::shared_ptr<spdlog::logger> exchange_logs(std::shared_ptr<spdlog::logger> logger);

/// Where to log: what `log_to` was given last, or stderr.
[[nodiscard]] labelled_logger logs();

} // namespace troupe
