/// \file
/// The files that stdout and stderr go to, as in `troupe node ... 2>>/var/log/troupe.log`.
#pragma once

#include <string>
#include <vector>

namespace troupe {

/// Opens these files anew once log rotation has moved them away. Make one at the start: it notes their names.
class output_files {
public:
  output_files();

  /// What became of the files.
  struct reopened {
    std::vector<std::string> paths; ///< Opened anew, or made if nothing was there.
    std::vector<std::string> wrong; ///< What could not be opened, and why: it goes on into the old file.
  };

  /// What goes to a terminal, a pipe or a socket stays as it is.
  [[nodiscard]] reopened reopen() const;

private:
  struct output {
    int descriptor;
    std::string path;
  };

  std::vector<output> outputs_;
};

} // namespace troupe
