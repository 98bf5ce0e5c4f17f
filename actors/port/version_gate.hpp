/// \file
/// Keeps an operation out of the log until the program version that it needs is in force.
#pragma once

#include "messages/feature_level.hpp"
#include "messages/features.hpp"
#include "troupe/client_messages.hpp"

#include <functional>
#include <optional>
#include <set>
#include <vector>

namespace troupe {

/// A new or restarted node lags behind its version for a moment. So an operation waits for the peer's `level_outcome`,
/// and its sender's later operations wait behind it. Once a member has prevented the switch, none waits any more.
class version_gate {
public:
  struct held_operation {
    program_version needed = 1;
    const void* sender = nullptr; ///< Only compared.
    std::size_t bytes = 0;
    /// Submits the operation, or ends it with that refusal. The refusal's `answer` has the cause in words.
    std::function<void(std::optional<outcome> refused)> resume;
  };
  struct output {
    std::optional<want_level> ask; ///< A request to the peer. Its `level_outcome` is to come back.
    std::vector<std::pair<held_operation, std::optional<outcome>>> released;
  };

  /// With `awaits_level`, all operations wait for `feature::program_versions`, unless a member prevents that level.
  version_gate(bool awaits_level, std::size_t most_bytes) : awaits_level_{awaits_level}, most_bytes_{most_bytes} {}

  void note(const level_state& levels);
  /// Returns whether an operation may be submitted at once. Otherwise it goes through `step`.
  [[nodiscard]] bool admits(program_version needed, const void* sender) const;
  [[nodiscard]] output step(held_operation next);
  [[nodiscard]] output step(const level_outcome& reply);
  /// Refuses all that wait.
  [[nodiscard]] output step(stop_peer);

  [[nodiscard]] versioned_level in_force() const { return in_force_; }
  [[nodiscard]] bool has_level() const { return covers(in_force_, feature::program_versions); }

private:
  [[nodiscard]] bool is_prevented(program_version needed) const;
  [[nodiscard]] std::vector<held_operation> take_held();
  void judge(held_operation next, output& out);

  bool awaits_level_;
  std::size_t most_bytes_;
  versioned_level in_force_ = 1;
  versioned_level promised_ = 1;
  std::optional<versioned_level> asked_;
  std::optional<versioned_level> prevented_; ///< The lowest that a member has prevented.
  std::vector<held_operation> held_;
  std::set<const void*> senders_; ///< Of `held_`.
  std::size_t held_bytes_ = 0;
};

} // namespace troupe
