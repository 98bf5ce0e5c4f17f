/// \file
/// How a tool gets into a server: its user, its password, and TLS.
#pragma once

#include "actors/tls/credentials.hpp"
#include "app/cli/options/shown.hpp"

#include <string>
#include <vector>

namespace troupe {

struct server_access {
  std::string user = {};     ///< Empty: `default`.
  std::string password = {}; ///< Empty: none is given.
  tls_files files = {};
  tls::shared_credentials credentials = {}; ///< Read from `files`. Null: the connection is plain.

  /// The AUTH command; empty if there is nothing to say.
  [[nodiscard]] std::vector<std::string> login() const {
    if (!user.empty())
      return {"AUTH", user, password};
    return password.empty() ? std::vector<std::string>{} : std::vector<std::string>{"AUTH", password};
  }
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
