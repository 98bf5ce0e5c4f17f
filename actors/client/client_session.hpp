/// \file
/// A client's side of `TROUPE.ONCE`. Pure: the time and the ids come in as arguments.
#pragma once

#include "troupe/resp_reply.hpp"
#include "troupe/uuid.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe {

class client_session {
public:
  using wall_time = std::chrono::system_clock::time_point;

  /// `id` must be random. The session ends ten minutes after `now`.
  client_session(const uuid& id, wall_time now) : id_{id}, begun_{now} {}

  /// Returns whether new writes may use this session. That holds for five minutes; the rest is left for retries.
  [[nodiscard]] bool is_fresh(wall_time now) const;

  /// Returns `command` inside `TROUPE.ONCE`, with the next number. Each retry sends these very words.
  [[nodiscard]] std::vector<std::string> wrap(const std::vector<std::string>& command);

private:
  uuid id_;
  wall_time begun_;
  std::uint64_t number_ = 0;
};

/// Returns `last`, the reply of the node at `address`. If no reply came, returns a `CLUSTERDOWN` error.
[[nodiscard]] resp_reply reply_to_read(resp_reply last, const std::string& address);

/// The same for a write. A refusal describes only its own try. So it becomes `UNCERTAIN` if any try `may_have_run`.
[[nodiscard]] resp_reply reply_to_write(resp_reply last, const std::string& address, bool may_have_run);

} // namespace troupe
