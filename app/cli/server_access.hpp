/// \file
/// How a tool gets into a server: its user, its password, and TLS.
#pragma once

#include "actors/client/cluster_connection.hpp"
#include "actors/tls/credentials.hpp"
#include "app/cli/options/shown.hpp"

#include <string>
#include <vector>

namespace troupe {

/// The value of `--at`: client addresses of one cluster's nodes.
using endpoint_list = std::vector<endpoint>;

/// Returns the addresses with commas between them, as `--at` takes them.
[[nodiscard]] inline std::string to_string(const endpoint_list& addresses) {
  std::string text;
  for (const auto& each : addresses)
    text += (text.empty() ? "" : ",") + to_string(each);
  return text;
}

struct server_access {
  std::string user = {};     ///< Empty: `default`.
  std::string password = {}; ///< Empty: none is given.
  tls_files files = {};
  tls::shared_credentials credentials = {}; ///< Read from `files`. Null: the connection is plain.

  /// The AUTH command; empty if there is nothing to say.
  [[nodiscard]] std::vector<std::string> login() const { return login_command(user, password); }
};

/// A server's error as a terminal may show it; if it is about logging in, with the remedy.
[[nodiscard]] inline std::string server_error(std::string_view text) {
  auto error = in_plain(text, 400);
  if (!error.starts_with("NOAUTH") && !error.starts_with("WRONGPASS"))
    return error;
  if (error.ends_with('.'))
    error.pop_back();
  return error + "; give the password with --password-file or TROUPE_REQUIREPASS, and its user with --user";
}

} // namespace troupe
