/// \file
/// What a node reports over HTTP: its probes, its status and its metrics.
#pragma once

#include "app/health/status.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace troupe::resp {

enum class report_subject : std::uint8_t {
  liveness,  ///< Needs no login.
  readiness, ///< Needs no login.
  startup,   ///< Needs no login.
  page,      ///< Has no text. Needs what `status` needs.
  status,    ///< Needs the permission for TROUPE STATUS.
  metrics,   ///< Needs the permission for INFO.
};

[[nodiscard]] constexpr bool is_probe(report_subject subject) {
  return subject == report_subject::liveness || subject == report_subject::readiness
      || subject == report_subject::startup;
}

struct report_request {
  report_subject subject = report_subject::liveness;
  bool is_loopback = true;
  bool has_certificate = false;
  std::string address = {}; ///< The client's `host:port`, for ACL LOG.
  std::string user = "default";
  std::optional<std::string> password = {};
  bool is_admin = false; ///< An embedded node's operator. The HTTP service has checked that.
};

struct report {
  enum kind : std::uint8_t {
    ok,
    undecided, ///< Not ready so far, but a read is under way that may change this.
    unavailable,
    needs_login,
    wrong_password,
    forbidden,
  } outcome = ok;
  std::string text; ///< The report. Unless `outcome` is `ok`: the reason, in one line.
};

/// Asks the node for reports. It calls `reply` once, on the event loop, with one report for each request.
struct report_order {
  std::vector<report_request> requests;
  std::function<void(std::vector<report>)> reply;
};

/// What the server, or an embedded node, adds to its status.
struct report_source {
  const node_status* status = nullptr; ///< Null if the peer has stopped.
  bool is_sharded = false;
  bool is_stopping = false;
  bool can_read = false;      ///< A leader has just confirmed this node's state.
  std::uint64_t commands = 0; ///< Executed so far.
  std::function<std::string()> metrics;
  /// Returns nothing if the request is allowed. Probes always are.
  std::function<std::optional<report>(const report_request&)> refusal_of;
  std::string why_behind = {}; ///< An embedded node's reason against `can_read`: see `why_not_up_to_date`.
};

/// A server whose reads wait behind a long script is ready only with at most so many committed entries to apply.
inline constexpr std::uint64_t most_unapplied = 1000;
/// An embedded node is not ready once a committed entry has waited this long. /readyz waits as long for a server's
/// read.
inline constexpr duration longest_apply_wait = std::chrono::seconds{2};

/// Returns why an embedded node is not ready; empty if it is up to date. It may go `most_silence` without a leader.
[[nodiscard]] std::string why_not_up_to_date(const peer_state& peer, duration most_silence);

/// Returns one report for each request.
[[nodiscard]] std::vector<report> make_reports(const report_source& node, std::span<const report_request> requests);

} // namespace troupe::resp
