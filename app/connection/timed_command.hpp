/// \file
/// WAIT and DEBUG SLEEP: commands that end when their time is over, or enough followers are there.
#pragma once

#include "troupe/client_messages.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

namespace troupe::resp {

class timed_command {
public:
  /// How often the peer is asked how far its followers are.
  static constexpr auto between_looks = std::chrono::milliseconds{10};

  /// DEBUG SLEEP.
  explicit timed_command(instant ends_at) : ends_at_{ends_at} {}
  /// WAIT for so many followers; without a time for ever. All writes of the client are answered: in a cluster of
  /// `members` that many have them on their disks at least.
  timed_command(std::uint64_t followers, std::optional<instant> ends_at, std::size_t members)
      : ends_at_{ends_at}, wanted_{followers}, found_{members / 2}, is_wait_{true} {}

  [[nodiscard]] bool is_wait() const { return is_wait_; }
  [[nodiscard]] std::uint64_t found() const { return found_; }
  [[nodiscard]] bool is_over(instant now) const {
    return (ends_at_ && *ends_at_ <= now) || (is_wait_ && found_ >= wanted_);
  }
  [[nodiscard]] std::optional<instant> wakes_at() const { return looks_at_ ? looks_at_ : ends_at_; }

  /// Only a leader knows its followers. What was committed when it was first asked includes the client's writes.
  void hear(const peer_state& peer, instant now) {
    if (!committed_)
      committed_ = peer.commit;
    const auto has_it = [this](const follower_state& each) { return each.match >= *committed_; };
    found_ = std::max(found_,
                      static_cast<std::uint64_t>(std::count_if(peer.followers.begin(), peer.followers.end(), has_it)));
    looks_at_ = now + between_looks;
    if (ends_at_)
      looks_at_ = std::min(*looks_at_, *ends_at_);
  }

private:
  std::optional<instant> ends_at_;
  std::optional<instant> looks_at_;
  std::optional<log_index> committed_;
  std::uint64_t wanted_ = 0;
  std::uint64_t found_ = 0;
  bool is_wait_ = false;
};

} // namespace troupe::resp
