#include "actors/logging.hpp"

#include "messages/library_names.hpp"
#include "persistence/host_process.hpp"

#include <spdlog/sinks/stdout_sinks.h>

#include <utility>

#if FMT_VERSION / 100 == 901
template void fmt::detail::vformat_to(buffer<char>&, string_view, format_args, locale_ref);
#endif

namespace troupe {

namespace {

class guarded_stderr_sink final : public spdlog::sinks::stderr_sink_mt {
public:
  void log(const spdlog::details::log_msg& message) override { // It also flushes.
    const write_signal_guard guard;
    spdlog::sinks::stderr_sink_mt::log(message);
  }
};

// Registered, so that spdlog's own functions find it; stderr, since stdout is its user's.
std::shared_ptr<spdlog::logger> make_default() {
  auto logger = spdlog::get("troupe");
  if (!logger) {
    logger = spdlog::create<guarded_stderr_sink>("troupe");
    logger->set_level(spdlog::level::warn);
  }
  return logger;
}

std::shared_ptr<spdlog::logger>& present() {
  // Never destroyed: a node may run after static objects have ended.
  static auto& logger = *new std::shared_ptr<spdlog::logger>{make_default()};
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
