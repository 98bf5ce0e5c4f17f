/// \file
/// Where values come from, and which one counts: flag > environment > file > default.
/// With `--as-defaults`, a node's flags rank below the file.
///
/// Each source is only collected; `resolve` alone decides.
#pragma once

#include "app/cli/options/plain_text.hpp"
#include "app/cli/options/settings.hpp"

#include <map>
#include <string>
#include <vector>

namespace troupe {

/// Values as written, by the name they were given under.
using written_values = std::map<std::string, std::string, std::less<>>;

/// What there is at a path.
enum class path_state {
  absent,
  empty, ///< A directory with nothing in it, or no more than the `lost+found` of a new file system.
  in_use,
};

/// The world outside, as far as options look at it.
struct surroundings {
  /// The value of an environment variable, if there is one.
  std::function<std::optional<std::string>(const std::string&)> variable;
  /// The names of all environment variables.
  std::function<std::vector<std::string>()> variable_names;
  std::function<file_contents(const std::string&)> read_file;
  /// Tells the user, in one line, something that does not keep the program from running.
  std::function<void(const std::string&)> warn;
  std::function<path_state(const std::string&)> look_at;
  /// The home directory of a user, or one's own if the name is empty. Nothing if there is none.
  std::function<std::optional<std::string>(const std::string&)> home_of;
  /// If a file's mode lets other users read it, the shell command that stops this. Otherwise nothing.
  std::function<std::optional<std::string>(const std::string&)> remedy_if_exposed;
  std::string host_name = {};
  /// Whether two paths lead to the same file or directory, also through links and mounts.
  std::function<bool(const std::string&, const std::string&)> is_same_file = {};
};

/// The process's own environment and file system.
[[nodiscard]] surroundings real_surroundings();

/// What stood on the command line after the verb.
struct collected_flags {
  written_values values;
  std::vector<std::pair<const setting*, std::string>> repeats; ///< The further values of repeatable settings.
  std::string config; ///< Path given with --config; empty if none.
  bool print_config = false;
  bool are_defaults = false; ///< `--as-defaults`.
  bool help = false;
  bool help_all = false;
  std::vector<std::string> wrong;
};

/// A flag may be given once, unless it is repeatable; one that is unknown is told with the one it may have meant.
[[nodiscard]] collected_flags collect_flags(verb which, const std::vector<std::string>& arguments);

/// What the variables say.
struct collected_variables {
  written_values values;
  /// Names that begin with TROUPE_ and look like a setting misspelt.
  std::vector<std::string> wrong;
  /// Names that begin with TROUPE_ and mean nothing here. Not those that orchestrators set for a service called troupe,
  /// such as TROUPE_SERVICE_HOST and TROUPE_PORT_7001_TCP.
  std::vector<std::string> doubtful;
};

/// An empty variable counts as not set, and so does one with nothing but quotes or blanks. Settings of other verbs are
/// left alone: a demo's nodes inherit theirs. Returns nothing for a verb that takes only flags.
[[nodiscard]] collected_variables collect_variables(verb which, const surroundings& world);

/// What a file says.
struct collected_file {
  written_values values;
  std::vector<std::string> wrong;
};

/// Reads a TOML file of `name = value` lines. A key that is no setting of this verb is an error, told with the one it
/// may have meant.
[[nodiscard]] collected_file collect_file(verb which, const std::string& path, const surroundings& world);

/// A `default_flag` replaces a setting's own default. It yields to a `fallback` that follows from another setting, such
/// as a ticket's id.
enum class source { flag, environment, file, fallback, default_flag, none };

/// The value that counts for one setting.
struct resolved_value {
  const setting* of;
  source from = source::none;
  std::string text; ///< As it is meant.
  std::string file; ///< Path, if it came from one.
  std::string written; ///< As it was found there.

  /// "flag --id", "environment variable TROUPE_ID", "file node.toml", "default", "default flag --id", "not set".
  [[nodiscard]] std::string source_words() const;
};

/// Decides for every setting of the verb which source counts. Pure.
[[nodiscard]] std::vector<resolved_value> resolve(verb which, const written_values& flags,
                                                  const written_values& variables, const written_values& file,
                                                  const std::string& file_path,
                                                  const written_values& default_flags = {});

} // namespace troupe
