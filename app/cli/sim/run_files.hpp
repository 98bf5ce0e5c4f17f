/// \file
/// The files that `troupe sim` writes for one run.
#pragma once

#include <string>

namespace troupe {

/// Writes a file. Returns false after a failure, whose cause it prints to standard error.
bool write_run_file(const std::string& path, const std::string& text);

/// Writes a run's page likewise. Prints its path unless `is_quiet`.
bool write_run_page(const std::string& path, const std::string& page, bool is_quiet);

} // namespace troupe
