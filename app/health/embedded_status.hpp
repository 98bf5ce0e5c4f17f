/// \file
/// An embedded node has no flags and no client port. So its status advises the library's settings and calls.
#pragma once

#include <string>

namespace troupe::resp {

/// Returns `advice` with the library's names. It drops each clause with a flag or command that the library lacks.
[[nodiscard]] std::string advice_for_embedder(std::string advice);

/// Returns the JSON of a status with such advice, and with the field `embedded`.
[[nodiscard]] std::string embedded_status(const std::string& status);

} // namespace troupe::resp
