#include "actors/logging.hpp"

#include "actors/log_quotes.hpp"
#include "persistence/host_process.hpp"

#include <spdlog/sinks/stdout_sinks.h>

#include <algorithm>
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

/// Returns `text` as the value of a pair: in quotes, unless it is a plain word.
std::string as_log_value(std::string_view text) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_'
        || c == '.';
  };
  return std::ranges::all_of(text, is_plain) ? std::string{text} : in_log_quotes(text);
}

/// Returns the pairs of `label` that `line` lacks. A line that begins with `peer=1 group=0` lacks only the cluster.
std::string_view missing_pairs(std::string_view line, std::string_view label) {
  if (!line.starts_with("peer=") || line.find(" group=") != line.find(' '))
    return label;
  return label.starts_with("self=") ? std::string_view{} : label.substr(0, label.rfind(" self="));
}

} // namespace

void labelled_logger::write(spdlog::level::level_enum level, fmt::string_view format, fmt::format_args args) const {
  auto line = fmt::vformat(format, args);
  if (const auto label = log_scope::label())
    if (const auto pairs = missing_pairs(line, *label); !pairs.empty())
      (line += ' ') += pairs;
  to_->log(level, spdlog::string_view_t{line});
}

log_label node_label(std::string_view cluster, peer_id self) {
  const auto first = cluster.empty() ? "" : "cluster=" + as_log_value(cluster) + ' ';
  return std::make_shared<const std::string>(first + "self=" + std::to_string(self.value()));
}

log_label group_label(group_id group) {
  const auto label = log_scope::label();
  return label ? std::make_shared<const std::string>(*label + " group=" + std::to_string(group.value())) : nullptr;
}

void print_fatal(const std::string& words, const log_label& label) {
  print_to_stderr("troupe: " + words + (label ? " (" + *label + ")\n" : "\n"));
}

labelled_logger logs() {
  return labelled_logger{*present()};
}

std::shared_ptr<spdlog::logger> exchange_logs(std::shared_ptr<spdlog::logger> logger) {
  return std::exchange(present(), std::move(logger));
}

void log_to(std::shared_ptr<spdlog::logger> logger) {
  present() = logger ? std::move(logger) : make_default();
}

} // namespace troupe
