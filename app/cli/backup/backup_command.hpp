/// \file
/// `troupe backup` and `troupe restore`.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"

namespace troupe {

/// Writes a copy of a serving cluster's databases into a file.
[[nodiscard]] exit_code run_backup(const backup_settings& settings);

/// Restores such a file into memory, and reports what it holds. Contacts no cluster.
[[nodiscard]] exit_code verify_backup(const std::string& path);

/// Writes the keys of such a file into a running cluster.
[[nodiscard]] exit_code run_restore(const restore_settings& settings);

/// Writes them into the data directories of a new cluster's members. They are durable when this returns.
[[nodiscard]] exit_code restore_new_cluster(const restore_settings& settings);

} // namespace troupe
