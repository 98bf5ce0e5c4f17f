#include "app/cli/node/reloader.hpp"

#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "app/cli/options/reload.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

constexpr int checks_between_retries = 60;

std::string as_log_list(const std::vector<std::string>& words) {
  std::string all;
  for (const auto& each : words)
    all += (all.empty() ? "" : ",") + each;
  return all.empty() ? "none" : in_log_quotes(all);
}

/// Returns a text that changes when a file is written or replaced, or a symbolic link on its path is.
std::string version_of(const tls_files& files) {
  std::string version;
  for (const auto* path : {&files.certificate, &files.key, &files.ca, &files.crl})
    if (struct stat found{}; !path->empty() && ::stat(path->c_str(), &found) == 0)
      version += fmt::format("{} {} {} {} {};", found.st_dev, found.st_ino, found.st_size, found.st_ctim.tv_sec,
                             found.st_ctim.tv_nsec);
  return version;
}

} // namespace

reloader::reloader(node_settings& settings, configuration_reader read_again)
    : settings_{settings}, read_again_{std::move(read_again)}, loaded_version_{version_of(settings.certificates)},
      seen_version_{loaded_version_} {}

void reloader::reload(const certificate_renewal& renew) {
  reload_settings();
  reload_certificates(renew);
}

void reloader::check_certificates(const certificate_renewal& renew) {
  const auto before = std::exchange(seen_version_, version_of(settings_.certificates));
  if (seen_version_ != before)
    return;
  if (seen_version_ != loaded_version_ || (checks_until_retry_ > 0 && --checks_until_retry_ == 0))
    reload_certificates(renew);
}

void reloader::reload_settings() {
  const auto logs_now = outputs_.reopen();
  const auto read = read_again_();
  const auto* options = std::get_if<program_options>(&read);
  if (options == nullptr) {
    logs().error("event=reload_refused reopened={} not_reopened={} why={}", as_log_list(logs_now.paths),
                 as_log_list(logs_now.wrong), as_log_list(std::get<early_end>(read).wrong));
    return;
  }
  const auto change = take_over(settings_, std::get<node_settings>(*options));
  const auto level = spdlog::level::from_str(settings_.log_level);
  logs().set_level(std::min(level, logs().level())); // The next line appears if either level allows it.
  const bool is_complete = change.needs_restart.empty() && logs_now.wrong.empty();
  logs().log(is_complete ? spdlog::level::info : spdlog::level::warn,
             "event=reloaded reopened={} not_reopened={} taken={} needs_restart={} log_level={}",
             as_log_list(logs_now.paths), as_log_list(logs_now.wrong), as_log_list(change.taken),
             as_log_list(change.needs_restart), settings_.log_level);
  logs().set_level(level);
}

void reloader::reload_certificates(const certificate_renewal& renew) {
  loaded_version_ = version_of(settings_.certificates);
  checks_until_retry_ = 0;
  try {
    if (const auto loaded = renew())
      logs().info("event=certificates_reloaded expires={}", in_log_quotes(tls::date_of(loaded->expires_at())));
  } catch (const tls_error& wrong) {
    checks_until_retry_ = checks_between_retries; // A certificate may be ahead of this clock.
    logs().error("event=certificates_refused why={}", in_log_quotes(wrong.what()));
  }
}

} // namespace troupe
