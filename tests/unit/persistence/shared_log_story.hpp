/// \file
/// A random life of a log with one busy group and several quiet ones. The tests and the program `mutants` play it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace troupe {

/// What a life came to. The counts show that it has met what it is meant to test.
struct shared_log_outcome {
  std::optional<std::string> violation;
  std::uint64_t power_cuts = 0;
  std::uint64_t held_copies = 0;
  std::uint64_t skipped_damages = 0;
  std::uint64_t declared_losses = 0;
};

/// The groups vote, append, truncate and compact, also within the steps of copying. Meanwhile the power fails, bits
/// flip and the disk lacks room. No acknowledged write may go missing unnoticed, and the log must stay small.
[[nodiscard]] shared_log_outcome play_shared_log(std::uint64_t seed);

} // namespace troupe
