/// \file
/// Composes a node's health reports, gathers those of the other members, and decides what to log about disks.
#pragma once

#include "app/health/health_report.hpp"
#include "app/health/hold_watch.hpp"

#include <memory>

namespace troupe::resp {

class health_monitor {
public:
  /// The time between two reports while the log or the leader changes, and otherwise.
  static constexpr duration busy_interval = std::chrono::milliseconds{250};
  static constexpr duration idle_interval = std::chrono::seconds{1};
  /// An older report counts as missing.
  static constexpr duration report_lifetime = std::chrono::seconds{5};

  struct log_line {
    bool is_warning = false;
    std::string text;
  };

  struct output {
    std::string report; ///< For all other members.
    std::vector<log_line> lines;
    duration next_in{}; ///< When the next step is due.
  };

  void note(const link_traffic& link) { members_[link.peer].outbound = link; }
  void note(const inbound_links& links);
  /// Returns whether the sender wants a report at once. Ignores a malformed report.
  bool note(const health_frame& frame, instant now);
  /// Makes the next report ask for those of all others.
  void want_reports() { own_.wants_reports = true; }
  void note_disk_space(std::optional<std::uint64_t> free_bytes) { own_.disk_free_bytes = free_bytes; }
  void note_http_address(std::string address) { own_.http_address = std::move(address); }
  void note_memory(const memory_report& report) { own_.memory = report; }
  void note(const service_state& service);

  /// Composes the next report. `wall_time` is in microseconds since 1970.
  [[nodiscard]] output step(const peer_state& peer, std::int64_t wall_time, instant now);
  [[nodiscard]] std::shared_ptr<const health_records> records(instant now) const;

private:
  enum class disk_pace { normal, slow, hanging };

  struct member {
    link_traffic outbound;
    std::optional<inbound_link> inbound;
    instant links_changed_at{};
    std::uint64_t breaks = 0; ///< `link_traffic::breaks` at the last step.
    instant broke_at{};       ///< When that last rose.
    std::optional<health_report> report;
    instant reported_at{};
    std::optional<std::int64_t> clock_base; ///< Its wall clock minus this node's monotonic clock, in microseconds.
    std::optional<instant> reported_after;  ///< See `member_record`.
    log_index must_reach;                   ///< The commit index when it last had all that was asked of it.
    instant reached_at{};
    std::map<std::pair<std::int64_t, std::string>, instant> events; ///< Those of `report`, by this node's clock.
    disk_pace logged_pace = disk_pace::normal;
    bool is_logged_full = false;
    bool is_at_resource_limit = false; ///< When it was last logged as full.

    [[nodiscard]] const health_report* recent_report(instant now) const;
  };

  [[nodiscard]] link_report report_links(peer_id id, member& one, instant now) const;
  void log_disks(std::vector<log_line>& lines, instant now);
  static void log_pace(std::vector<log_line>& lines, peer_id id, const health_report& report, disk_pace& logged);

  peer_id self_;
  health_report own_;
  hold_watch holds_;
  std::map<peer_id, member> members_; ///< Without this node.
  disk_pace logged_pace_ = disk_pace::normal;
  instant stepped_at_{};
};

} // namespace troupe::resp
