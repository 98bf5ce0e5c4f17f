/// \file
/// What a node reports outside RESP: its probes, its status and its metrics. The node decides who may read each.
#pragma once

#include "app/node/access_control.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace troupe::resp {

struct node_state;
struct node_status;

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
  client_origin origin = {};
  std::string address = {}; ///< The client's `host:port`, for ACL LOG.
  std::string user{users::default_user};
  std::optional<std::string> password = {};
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

/// Asks the gateway for reports. It calls `reply` once, on the event loop, with one report for each request.
struct report_order {
  std::vector<report_request> requests;
  std::function<void(std::vector<report>)> reply;
};

/// Returns one report for each request, and adds refused ones to ACL LOG. `status` is null if the peer has stopped.
/// `can_read`: a linearizable read at this node has just succeeded.
[[nodiscard]] std::vector<report> make_reports(node_state& node, const node_status* status, bool can_read,
                                               std::span<const report_request> requests);

} // namespace troupe::resp
