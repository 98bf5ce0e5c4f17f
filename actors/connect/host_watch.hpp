/// \file
/// What a handle knows of its hosts: when to dial, ping or close each, and which one gets the requests.
#pragma once

#include "actors/link/backoff.hpp"
#include "messages/handle_protocol.hpp"
#include "troupe/types.hpp"

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

/// Why a dial or a connection has ended.
struct host_trouble {
  enum class kind : std::uint8_t {
    out_of_reach,
    wrong_host,     ///< That host will not serve this handle, but another may.
    refuses_client, ///< It refuses the client's certificate, or the lack of one. Its cluster's other hosts will, too.
  };
  kind what = kind::out_of_reach;
  std::string words = {};
};

/// A handle stays connected to all hosts. So it can move on at once, and any host passes its signs of life on.
/// A *name* is an address that the user has given. Each numeric address behind it is a host.
/// Both are numbered from 0. A new host may get the number of one that has gone.
class host_watch {
public:
  /// A connection is closed so long after its host has begun to count as silent.
  static constexpr std::chrono::seconds closes_after{4};
  /// For TCP, TLS and the hello. A host takes some seconds for the handshakes of thousands of returning clients.
  /// Each dial draws up to half as much again. Otherwise a host that is behind serves each just as it gives up.
  static constexpr std::chrono::seconds dial_deadline{10};
  static constexpr std::chrono::seconds idle_ping_interval{10};

  /// What the handle needs of its hosts.
  struct demand {
    bool has_requests = false;
    bool has_monitors = false;
    std::size_t sent_bytes = 0; ///< Of unanswered requests. A ping may wait behind them.
  };
  /// To be executed in this order.
  struct output {
    std::vector<std::size_t> closes;
    std::vector<std::size_t> lookups; ///< Of names.
    std::vector<std::pair<std::size_t, std::string>> dials;
    std::vector<std::size_t> pings;
    instant due = instant::max(); ///< Of the next step.
  };

  host_watch(const std::vector<std::string>& names, std::uint64_t seed);

  void note_addresses(std::size_t name, const std::expected<std::vector<std::string>, std::string>& found, instant now);
  void note_connected(std::size_t host, instant now);
  void note_disconnected(std::size_t host, host_trouble why, instant now);
  void note_status(std::size_t host, const host_status& status, instant now);
  /// Call it whenever bytes of the host arrive, or its backlog shrinks.
  void note_life(std::size_t host, instant now);
  /// The chosen host has failed a request. The next step chooses another, if one works.
  void move_on() { is_moving_on_ = true; }

  /// Takes the cluster that the hosts show, for the handle's first request or after a restore.
  /// Returns whether that replaces an earlier cluster.
  [[nodiscard]] bool choose_cluster(bool has_requests, instant now);
  [[nodiscard]] output step(const demand& needs, instant now);

  /// Returns a host that replies and knows a leader, as of the last step. It is the same one while that works.
  [[nodiscard]] std::optional<std::size_t> chosen() const { return has_choice_ ? std::optional{last_} : std::nullopt; }
  /// Returns whether the host has replied to a ping on its present connection.
  [[nodiscard]] bool has_replied(std::size_t host) const { return all_.at(host).now_is == phase::serving; }
  /// These two return whether the host shows the handle's cluster, or another one.
  [[nodiscard]] bool is_own(std::size_t host) const { return own_.id != 0 && shown_by(all_.at(host)) == own_.id; }
  [[nodiscard]] bool is_foreign(std::size_t host) const { return is_foreign(all_.at(host)); }
  /// Returns whether the dials after `since` show that waiting will not help a request.
  [[nodiscard]] bool refuses(instant since, instant now) const;
  /// Names each host's trouble.
  [[nodiscard]] std::string describe() const;

private:
  enum class phase : std::uint8_t { gone, down, dialing, connected, serving };
  struct name_state {
    std::string text;
    bool is_looking_up = false;
    bool is_fresh = false;                    ///< Its lookup has just ended, so its hosts may be dialled.
    std::optional<instant> looked_up_at = {}; ///< When the last lookup has ended.
    std::string trouble = {};                 ///< Of that lookup.
  };
  struct host_state {
    std::size_t name = 0;
    std::string address;
    phase now_is = phase::down;
    host_trouble trouble = {}; ///< Of the last connection or dial. Empty before the first has ended.
    cluster_mark cluster = {};
    unsigned sightings = 0; ///< So many connections in a row have shown that id.
    bool has_leader = false;
    bool is_silent = false;
    duration waits_for = {}; ///< From `tried_at`: until a dial is given up, or at least until the next one.
    duration dial_time = {}; ///< At least two round trips.
    instant changed_at = {}; ///< When a dial or connection has last ended, or `has_leader` has changed.
    std::optional<instant> tried_at = {};  ///< The last dial or ping.
    std::optional<instant> pinged_at = {}; ///< The first ping since its last sign of life.
    instant received_at = {};
  };

  [[nodiscard]] static std::uint64_t shown_by(const host_state& host) {
    return host.now_is == phase::serving ? host.cluster.id : 0;
  }
  [[nodiscard]] bool is_foreign(const host_state& host) const {
    return own_.id != 0 && shown_by(host) != 0 && shown_by(host) != own_.id;
  }
  /// Returns what all hosts show that show anything, with the highest floor. Returns nothing if they differ.
  [[nodiscard]] std::optional<cluster_mark> common_cluster() const;
  [[nodiscard]] bool has_enough_witnesses() const;
  void choose(const demand& needs, instant now);
  [[nodiscard]] instant closes_at(const host_state& host, const demand& needs) const;
  [[nodiscard]] instant next_try(std::size_t host, const demand& needs, instant now) const;
  [[nodiscard]] instant next_try(std::optional<instant> tried_at, const demand& needs, instant now) const;
  [[nodiscard]] std::string describe(const host_state& host) const;

  std::vector<name_state> names_;
  std::vector<host_state> all_;
  cluster_mark own_;                      ///< Empty until the handle's first request leaves.
  std::optional<instant> first_shown_at_; ///< Of any cluster.
  backoff redials_;
  std::minstd_rand random_;
  std::size_t last_ = 0;
  bool has_choice_ = false;
  bool is_moving_on_ = false;
};

} // namespace troupe
