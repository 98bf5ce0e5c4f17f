#include "actors/logging.hpp"

#include "messages/library_names.hpp"

#include <spdlog/sinks/stdout_sinks.h>

#include <utility>

#if FMT_VERSION / 100 == 901
template void fmt::detail::vformat_to(buffer<char>&, string_view, format_args, locale_ref);
#endif

namespace troupe {

namespace {

// Registered, so that spdlog's own functions find it; stderr, since stdout is its user's.
std::shared_ptr<spdlog::logger> make_default() {
  auto logger = spdlog::get("troupe");
  if (!logger) {
    logger = spdlog::stderr_logger_mt("troupe");
    logger->set_level(spdlog::level::warn);
  }
  return logger;
}

std::shared_ptr<spdlog::logger>& present() {
  static auto logger = make_default();
  return logger;
}

bool has_server_names = false;

} // namespace

void log_server_names() {
  has_server_names = true;
}

std::string for_log(std::string_view text) {
  return has_server_names ? std::string{text} : with_library_names(std::string{text});
}

spdlog::logger& logs() {
  return *present();
}

std::shared_ptr<spdlog::logger> exchange_logs(std::shared_ptr<spdlog::logger> logger) {
  return std::exchange(present(), std::move(logger));
}

void log_to(std::shared_ptr<spdlog::logger> logger) {
  present() = logger ? std::move(logger) : make_default();
}

} // namespace troupe
