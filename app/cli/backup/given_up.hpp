/// \file
/// How a restore ends early.
#pragma once

#include "app/cli/backup/patient_client.hpp"
#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/shown.hpp"

#include <string>

namespace troupe::backup {

/// Thrown with the exit code and the message.
struct given_up {
  exit_code code;
  std::string words;
};

/// Throws `given_up` if the node at `at` has replied with an error, or not at all. `about` may be empty.
inline void require_done(const endpoint_list& at, const resp_reply& answer, const std::string& about = {}) {
  if (answer.what == resp_reply::kind::error || answer.is_lost())
    throw given_up{answer.is_lost()           ? exit_code::unreachable
                       : is_no_leader(answer) ? exit_code::no_leader
                                              : exit_code::failed,
                   to_string(at) + ": " + (about.empty() ? "" : about + ": ") + server_error(answer.text)};
}

} // namespace troupe::backup
