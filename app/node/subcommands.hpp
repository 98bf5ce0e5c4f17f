/// \file
/// The subcommands of commands that have some: `CONFIG GET` and its kin.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace troupe::resp {

struct subcommand {
  std::string_view container; ///< Lower case, like its own name.
  std::string_view name;
  int arity; ///< As Redis counts: both names included; negative for "at least".
  std::string_view flags;

  [[nodiscard]] bool takes(std::size_t arguments) const {
    return arity >= 0 ? arguments == static_cast<std::size_t>(arity) : arguments >= static_cast<std::size_t>(-arity);
  }
  /// `config|get`
  [[nodiscard]] std::string full_name() const { return std::string{container}.append("|").append(name); }
};

/// All of them; those of one command stand together.
[[nodiscard]] std::span<const subcommand> all_subcommands();

/// Those of one command; empty if it has none. `container` is lower case.
[[nodiscard]] std::span<const subcommand> subcommands_of(std::string_view container);

/// Finds one by its name, whatever its case; null if there is none. `container` is lower case.
[[nodiscard]] const subcommand* find_subcommand(std::string_view container, std::string_view name);

} // namespace troupe::resp
