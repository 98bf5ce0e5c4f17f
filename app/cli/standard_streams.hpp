/// \file
/// Checks on stdout, so that no verb reports success for output that is lost or damaged.
#pragma once

#include <string_view>

namespace troupe {

/// Flushes stdout. Returns false if any write through `std::cout` or `printf` has failed.
[[nodiscard]] bool flush_stdout();

/// Returns why a binary file on stdout would be damaged, with a remedy. Empty if it would not.
[[nodiscard]] std::string_view why_stdout_damages_files();

/// Gives stdout mode 600 if it is a regular file, before a secret is written. Warns on stderr if others keep access.
void make_stdout_private();

/// Returns whether stdout is /dev/null.
[[nodiscard]] bool is_stdout_discarded();

} // namespace troupe
