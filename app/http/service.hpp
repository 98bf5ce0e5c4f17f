/// \file
/// The HTTP server of a node, on a thread of its own.
#pragma once

#include "actors/link/endpoint.hpp"
#include "actors/tls/credentials.hpp"
#include "actors/tls/names.hpp"
#include "app/health/report.hpp"
#include "app/http/admin.hpp"
#include "app/http/messages.hpp"

#include <functional>
#include <memory>
#include <string>
#include <thread>

namespace troupe::http {

struct service_options {
  endpoint listen; ///< Port 0: any free one.
  tls_mode tls = tls_mode::off;
  tls::shared_credentials credentials; ///< Not null, unless `tls` is off.
  tls::peer_rule clients;              ///< Probes are served also without the certificate that this asks for.
  std::string page;                    ///< The HTML of `/`.
  std::string setting = "--http";      ///< Names the address in errors.
  /// Takes the node's place, on the service's thread. It gets all requests but those for `/`, POST included.
  /// The service then refuses every client that is not on loopback, or that names another host.
  std::function<response(const request&)> handler = {};
  bool other_hosts_need_tls = false; ///< With `tls_mode::allow`: only probes and loopback clients may be plain.
  admin_rule admins = {};
};

/// Serves `/`, `/status`, `/metrics` and the probes. Until `attach`, it reports that the node is starting.
///
/// Only the service's thread touches its state. Other threads post functions to it through Asio's queue, which orders
/// memory. So there is no lock or atomic of our own. An operator's call has a thread of its own, under the same rule.
class service {
public:
  /// Throws `listen_error` if it cannot listen.
  explicit service(service_options options);
  ~service() { stop(); }
  service(const service&) = delete;
  service& operator=(const service&) = delete;

  /// Returns the address that was asked for, with the port that was bound.
  [[nodiscard]] const endpoint& bound() const { return bound_; }

  /// `send` passes an order to the node, and must not wait. The service has one order under way at most.
  /// `execute` is needed if the options admit operators.
  void attach(std::function<void(resp::report_order)> send, admin_handler execute = {});
  /// Until `attach`, probes and metrics then report that the start waits for disk space.
  void report_full_disk();
  /// Closes the port and all connections, and waits for its threads. Only the owner calls it.
  void stop();
  /// Takes reloaded credentials, also for the connections that are open.
  void renew(tls::shared_credentials credentials);

private:
  class loop;

  endpoint bound_;
  std::shared_ptr<loop> loop_;
  std::thread thread_;
};

} // namespace troupe::http
