/// \file
/// Finds the server that is to be measured, and whether it will serve.
#pragma once

#include "app/cli/bench/connection.hpp"
#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"

#include <string>
#include <variant>

namespace troupe::bench {

/// Why there is nothing to measure.
struct no_server {
  exit_code code = exit_code::failed;
  std::string why;
};

struct found_server {
  server_address address;
  std::string remark; ///< What the user should know before reading figures; empty if there is nothing.
};

/// Connects to the first address of the host that accepts, gives the password if there is one, and asks whether it is a
/// Troupe node that has a leader, or another server that answers.
[[nodiscard]] std::variant<found_server, no_server> find_server(const bench_settings& settings);

} // namespace troupe::bench
