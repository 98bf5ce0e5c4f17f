/// \file
/// Starts the programs of this folder, and checks how they end.
#pragma once

#include "tests/server/process/real_cluster.hpp"

namespace troupe {

/// Where CMakeLists.txt puts what is started here.
inline const auto place = std::filesystem::path{TROUPE_PROGRAM}.parent_path() / "programs";

/// How a program of this folder is started: its words before the port.
struct user_program {
  std::string name;
  std::vector<std::string> words;
};

inline user_program script(const std::string& interpreter, const std::string& file) {
  return {file, {interpreter, place / "source" / file}};
}

inline bool has_npm_packages() {
  return std::filesystem::exists(place / "node_modules/installed.json");
}

#define NEEDS_NPM_PACKAGES()                                                                                           \
  if (!has_npm_packages()) {                                                                                           \
    std::puts(                                                                                                         \
        "skipped: this test needs packages from npm; tests/server/programs/install_packages.sh says what is wrong");   \
    return;                                                                                                            \
  }

/// A program at work, connected to one node.
class running_program {
public:
  running_program(const user_program& program, real_cluster& cluster, peer_id at,
                  const std::vector<std::string>& more = {})
      : running_program{program, cluster, cluster.cluster.at(at).client, more} {}
  running_program(const user_program& program, real_cluster& cluster, const endpoint& at,
                  const std::vector<std::string>& more = {})
      : cluster_{cluster}, name_{program.name}, errors_{cluster.scratch / (program.name + ".log")} {
    ::setenv("NODE_PATH", (place / "node_modules").c_str(), 1);
    auto words = program.words;
    words.push_back(std::to_string(at.port));
    words.insert(words.end(), more.begin(), more.end());
    std::string why;
    process_ = child_process::start("/usr/bin/env", words, errors_, {}, why);
    REQUIRE_MESSAGE(process_, why);
  }

  void await_opening() {
    const auto line = process_->read_line(fault_patience);
    REQUIRE_MESSAGE((line && *line == "open"), name_, " does not open:\n", contents(errors_));
  }

  void close() { process_->send_signal(SIGTERM); }

  /// It has checked its own results: they were right if it says so at its end. (Node.js ends with 0 if nothing is left
  /// to wait for, wherever the program stands.)
  void await_success() {
    const auto said = process_->read_rest(fault_patience);
    const auto end = process_->wait(std::chrono::seconds{20});
    CHECK_MESSAGE((end && end->code == 0 && end->signal == 0 && !said.empty()), name_, " ended with ",
                  end ? end->words() : "nothing: it still runs", "\n", said, contents(errors_), cluster_.log_tails());
    std::fputs((name_ + ": " + said).c_str(), stdout);
  }

private:
  real_cluster& cluster_;
  std::string name_;
  std::string errors_;
  std::optional<child_process> process_;
};

} // namespace troupe
