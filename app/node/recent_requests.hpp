/// \file
/// Whether other clients are busy, so that one client's large value has to leave them time.
#pragma once

#include "troupe/types.hpp"

#include <chrono>
#include <cstdint>
#include <optional>

namespace troupe::resp {

/// Records when a node's clients last sent a request to the state machine.
class recent_requests {
public:
  void note(std::uint64_t client, instant now) {
    if (client != last_client_)
      before_ = last_;
    last_client_ = client;
    last_ = now;
  }

  /// Returns whether any other client has sent a request within the last second.
  [[nodiscard]] bool has_others_than(std::uint64_t client, instant now) const {
    const auto& at = client == last_client_ ? before_ : last_;
    return at && now - *at < std::chrono::seconds{1};
  }

private:
  std::uint64_t last_client_ = 0;
  std::optional<instant> last_;
  std::optional<instant> before_; ///< The last request of any client but `last_client_`.
};

} // namespace troupe::resp
