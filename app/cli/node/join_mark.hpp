/// \file
/// The empty file `joining` of a data directory: the node has joined with a ticket, and has never served clients.
#pragma once

#include "app/cli/options/program_options.hpp"
#include "persistence/file_system.hpp"

#include <string>

namespace troupe {

class join_mark {
public:
  /// Construct it before the node opens its directory. `files` must outlive this object.
  join_mark(file_system& files, const node_settings& settings);

  /// Returns whether the node is a new member that has never served.
  [[nodiscard]] bool is_set() const { return is_set_; }
  /// Makes a mark that is set durable. The directory must be open: it takes no file before its identity.
  void store() const;
  /// Removes the file. If that fails, the next start only checks the logins again.
  void clear() const;

private:
  file_system& files_;
  std::string path_;
  bool is_set_;
};

} // namespace troupe
