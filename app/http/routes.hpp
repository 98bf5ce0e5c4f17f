/// \file
/// Decides what a request asks of the node, and how the node's report is sent. No sockets, no clock.
#pragma once

#include "actors/link/endpoint.hpp"
#include "app/health/report.hpp"
#include "app/http/admin.hpp"
#include "app/http/messages.hpp"

#include <string>
#include <string_view>
#include <variant>

namespace troupe::http {

/// What is known of a client beside its request.
struct caller {
  endpoint address;
  bool has_certificate = false;
  bool lacks_certificate = false; ///< It uses TLS without the certificate that this node asks for.
  bool lacks_tls = false;         ///< It uses no TLS, and this node asks other hosts for that.
  bool is_plain = true;           ///< It uses no TLS.
  tls::uri_list uris = {};        ///< Of its accepted certificate.
};

/// Returns the report of a node that has not opened its data yet. It knows no users, so anybody may read this.
[[nodiscard]] resp::report report_while_starting(resp::report_subject subject, bool is_disk_full);

using routed = std::variant<resp::report_request, admin_call, response>;

class routes {
public:
  /// `own_host` is the host in `--http`. `page` is the HTML of `/`.
  routes(std::string own_host, std::string page, admin_rule admins = {});

  /// Returns what to ask the node, or the response if the node is not needed for it.
  [[nodiscard]] routed route(const request& what, const caller& from) const;
  [[nodiscard]] response response_for(resp::report_subject subject, resp::report made) const;
  /// See `service_options::handler`.
  [[nodiscard]] response route_locally(const request& what, const endpoint& from,
                                       const std::function<response(const request&)>& handler) const;

private:
  [[nodiscard]] bool is_own_name(std::string_view host_header) const;
  [[nodiscard]] routed route_admin(const request& what, const caller& from) const;
  /// Returns `admin_call::user`; empty if the caller is no operator.
  [[nodiscard]] std::string operator_of(const caller& from, const std::optional<std::string>& secret) const;

  std::string own_host_;
  std::string page_;
  std::string page_policy_;
  admin_rule admins_;
};

} // namespace troupe::http
