/// \file
/// Translates the exceptions that leave the library. See messages/library_names.hpp.
#pragma once

namespace troupe {

/// Throws the present exception again, with the library's names in its advice. A lack of threads gains advice.
[[noreturn]] void rethrow_renamed();

} // namespace troupe
