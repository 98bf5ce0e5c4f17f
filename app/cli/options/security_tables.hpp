/// \file
/// The settings for passwords and TLS: of a node, and of every tool that talks to one.
#pragma once

#include "app/cli/options/sources.hpp"

namespace troupe {

void add_node_security(std::vector<setting>& table);
void add_server_access(std::vector<setting>& table);
/// Adds the same settings for the source of an import, each behind `from-`.
void add_source_access(std::vector<setting>& table);

/// Reads the password file, fills in the TLS modes, and reads a tool's certificates. Says what is wrong.
[[nodiscard]] std::vector<std::string> complete_security(program_options& options, std::vector<resolved_value>& values,
                                                         const surroundings& world);

} // namespace troupe
