/// \file
/// What each node reports to all other members about itself, and what a node has gathered of such reports.
#pragma once

#include "actors/link/traffic.hpp"
#include "app/health/hold.hpp"
#include "app/health/login_report.hpp"
#include "app/health/memory_report.hpp"
#include "troupe/client_messages.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::resp {

/// A disk is slow if its recent syncs take this long.
inline constexpr duration slow_sync = std::chrono::milliseconds{100};
/// A disk hangs if one sync has been under way for this long, and for far longer than its recent ones.
inline constexpr duration hanging_sync = std::chrono::seconds{1};

/// A link that has held for this long is stable again.
inline constexpr duration breaks_recur_within = std::chrono::seconds{20};

/// The reporter's two links with one member.
struct link_report {
  peer_id peer;
  bool is_outbound_up = false;
  bool is_inbound_up = false;
  duration unchanged_for{};   ///< Since one of the two last came up or went down.
  std::uint64_t messages = 0; ///< See `link_traffic`.
  std::uint64_t bytes = 0;
  std::string trouble = {};
  /// That member's last `stamp`, plus the time that the reporter has held it. The member derives the round trip.
  std::optional<std::int64_t> echo = {};
  std::uint64_t recent_breaks = 0; ///< Of the outbound link, while each follows the last within `breaks_recur_within`.
  std::string last_break = {};
};

/// One follower, as its leader sees it.
struct follower_report {
  peer_id id;
  log_index match;
  bool is_connected = false;
  duration behind_for{}; ///< For so long it has lacked some committed entry.
};

/// The members are as in `peer_state`, where that has them.
struct health_report {
  std::string release;
  std::string role;
  term_number term;
  peer_id leader;
  log_index log_start;
  log_index last;
  log_index durable;
  log_index commit;
  log_index applied;
  bool can_vote = true;
  std::optional<std::uint64_t> disk_free_bytes;
  std::vector<peer_id> full_disks;
  bool lacks_room = false;
  std::optional<duration> recent_sync;
  bool is_disk_slow = false;
  duration sync_pending_for{};
  std::uint64_t commit_count = 0;
  duration commit_sum{};
  std::int64_t stamp = 0;     ///< The monotonic clock, in microseconds.
  std::int64_t wall_time = 0; ///< At `stamp`, in microseconds since 1970.
  std::int64_t time_ahead = 0;
  std::vector<std::pair<peer_id, std::int64_t>> clock_errors;
  std::vector<link_report> links;
  std::vector<follower_report> followers;
  bool is_at_client_limit = false;
  std::uint64_t supported_level = 0;
  bool wants_reports = false; ///< Each receiver is to report at once.
  std::vector<replica_progress> replicas;
  std::uint64_t supported_version = 1; ///< Of an embedding program.
  std::optional<memory_report> memory;
  std::vector<std::pair<log_index, term_number>> terms;
  std::vector<std::pair<std::int64_t, std::string>> events; ///< Log lines, with times like `stamp`.
  disk_fault full_disk_cause = disk_fault::none;
  std::string missing_file;
  bool snapshot_lacks_memory = false;
  std::optional<std::int64_t> certificate_ends_at; ///< See `service_state`.
  std::vector<lasting_hold> holds;
  std::uint64_t skipped_scripts = 0; ///< See `service_state`.
  std::vector<peer_id> rolled_back;  ///< In any group that it leads.
  login_report login;
  std::string http_address; ///< HOST:PORT as it is bound. Empty without HTTP.

  /// Replaces all that the peer knows. The rest stays.
  void update(const peer_state& peer);
  [[nodiscard]] bool has_full_disk(peer_id id) const;
  [[nodiscard]] bool is_disk_hanging() const;
  /// Returns null if there is no entry for that member.
  [[nodiscard]] const link_report* link_to(peer_id id) const;
  [[nodiscard]] const follower_report* follower(peer_id id) const;
};

[[nodiscard]] std::string encode(const health_report& report);
/// Returns nothing for malformed input. Ignores further bytes, so that a later release can append members.
[[nodiscard]] std::optional<health_report> decode_health_report(std::string_view bytes);

/// What a node knows of another member.
struct member_record {
  std::optional<health_report> report;                      ///< Nothing unless it is recent, and its link is still up.
  std::string release;                                      ///< The last one known, or empty.
  std::optional<duration> silent_for;                       ///< Nothing without contact since this node started.
  std::optional<std::int64_t> clock_ahead;                  ///< Of this node's wall clock, in microseconds.
  std::optional<instant> reported_after;                    ///< `report` is at least that new, by this node's clock.
  std::vector<std::pair<instant, std::string>> events = {}; ///< Of its last report, however old, by this node's clock.
};

/// What a node knows of its cluster's health, at one instant.
struct health_records {
  health_report own;
  std::vector<link_traffic> links;
  std::map<peer_id, member_record> others;
};

} // namespace troupe::resp
