/// \file
/// What a handle knows of its hosts: when to dial or ping each, and which one gets the requests.
#pragma once

#include "troupe/types.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

/// A handle stays connected to all hosts. So it can move on at once, and any host passes its signs of life on.
/// Hosts are numbered in the order of their addresses.
class host_watch {
public:
  /// What the handle needs of its hosts.
  struct demand {
    bool has_requests = false;
    bool has_monitors = false;
    std::size_t sent_bytes = 0; ///< Of unanswered requests. A ping may wait behind them.
  };
  struct output {
    std::vector<std::size_t> dials;
    std::vector<std::size_t> pings;
    instant due = instant::max(); ///< Of the next step.
  };

  explicit host_watch(const std::vector<std::string>& addresses);

  void note_connected(std::size_t host);
  void note_disconnected(std::size_t host, std::string why);
  /// The host runs, but takes none of this handle's requests.
  void note_foreign(std::size_t host, std::string why);
  void note_status(std::size_t host, bool has_leader);
  /// Call it for each message of a host.
  void note_received(std::size_t host, instant now);
  /// The chosen host has failed a request. The next step chooses another, if one works.
  void move_on() { is_moving_on_ = true; }

  [[nodiscard]] output step(const demand& needs, instant now);

  /// Returns a host that replies and knows a leader, as of the last step. It is the same one while that works.
  [[nodiscard]] std::optional<std::size_t> chosen() const { return has_choice_ ? std::optional{last_} : std::nullopt; }
  /// Returns whether the host has replied to a ping on its present connection.
  [[nodiscard]] bool has_replied(std::size_t host) const { return all_.at(host).now_is == phase::serving; }
  /// Returns whether some host is foreign, and all others are out of reach.
  [[nodiscard]] bool are_all_foreign() const;
  /// Names each host's trouble.
  [[nodiscard]] std::string describe() const;

private:
  enum class phase : std::uint8_t { down, dialing, connected, foreign, serving };
  struct host_state {
    std::string address;
    phase now_is = phase::down;
    std::string trouble = {}; ///< Of the last connection or dial. Empty before the first has ended.
    bool has_leader = false;
    bool is_silent = false;
    std::optional<instant> tried_at = {};  ///< The last dial or ping.
    std::optional<instant> pinged_at = {}; ///< The first ping since its last message.
    instant received_at = {};
  };

  void choose(const demand& needs, instant now);
  [[nodiscard]] instant next_try(std::size_t host, const demand& needs, instant now) const;

  std::vector<host_state> all_;
  std::size_t last_ = 0;
  bool has_choice_ = false;
  bool is_moving_on_ = false;
};

} // namespace troupe
