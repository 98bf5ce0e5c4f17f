/// \file
/// Changes to a running node's settings and TLS files.
#pragma once

#include "actors/tls/credentials.hpp"
#include "app/cli/node_command.hpp"
#include "app/cli/output_files.hpp"

#include <functional>
#include <string>

namespace troupe {

/// Reads files on the calling thread, beside the event loop. If a file is wrong, it logs why, and nothing changes.
class reloader {
public:
  /// Loads the TLS files, hands them to all who use them, and returns them: null without TLS. Throws `tls_error`.
  using certificate_renewal = std::function<tls::shared_credentials()>;

  /// Make it before the TLS files are first loaded, so that no change is missed. `settings` must outlive it.
  reloader(node_settings& settings, configuration_reader read_again);

  /// Executes SIGHUP: reopens the log, and reads the configuration and the TLS files.
  void reload(const certificate_renewal& renew);

  /// Call once a second. Renews the certificates if their files have changed, and have since rested for one call.
  /// So files that are copied one by one count together. Refused files are retried once a minute.
  void check_certificates(const certificate_renewal& renew);

private:
  void reload_settings();
  void reload_certificates(const certificate_renewal& renew);

  node_settings& settings_;
  configuration_reader read_again_;
  output_files outputs_;
  std::string loaded_version_; ///< Of the TLS files, at the last attempt to load them.
  std::string seen_version_;   ///< The same at the last check.
  int checks_until_retry_ = 0; ///< 0 unless the last attempt failed.
};

} // namespace troupe
