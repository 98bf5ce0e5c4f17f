/// \file
/// One HTTP connection, without its socket.
#pragma once

#include "actors/tls/session.hpp"
#include "app/http/messages.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::http {

/// Turns the bytes of a connection into requests, and responses into bytes. One request is open at a time.
class channel {
public:
  /// `credentials` may be null only if `mode` is off.
  channel(tls_mode mode, const tls::shared_credentials& credentials, const tls::peer_rule& rule);

  void receive(std::string_view bytes);
  /// Returns the next request, if it is complete. Responds to an invalid one itself, and ends the connection.
  [[nodiscard]] std::optional<request> next_request(bool allows_post = false);
  /// Responds to the last request.
  void respond(const response& what);
  /// Sends more of a chunked response. Its last part ends the connection.
  void go_on(std::string_view bytes, bool is_last);
  /// Takes reloaded credentials. Ends the connection if they refuse the client's certificate.
  void renew(const tls::shared_credentials& credentials);

  /// Returns the bytes that are to be sent, and forgets them.
  [[nodiscard]] std::vector<char> take_output() { return std::exchange(output_, {}); }
  /// Returns whether no further request will be taken.
  [[nodiscard]] bool is_over() const { return is_over_ || has_failed(); }
  /// Returns whether the client uses no TLS.
  [[nodiscard]] bool is_plain() const { return !tls_ || tls_->state() == tls::session::phase::plain; }
  [[nodiscard]] bool has_certificate() const { return tls_ && tls_->has_certificate(); }
  /// Returns the URIs of the client's accepted certificate.
  [[nodiscard]] tls::uri_list uris() const { return has_certificate() ? tls_->peer_uris() : tls::uri_list{}; }
  /// Returns why TLS has failed; empty if it has not.
  [[nodiscard]] std::string trouble() const { return has_failed() ? tls_->trouble() : ""; }

private:
  [[nodiscard]] bool has_failed() const { return tls_ && tls_->state() == tls::session::phase::failed; }
  void refuse(const response& why);

  tls_mode mode_;
  std::string input_;
  std::vector<char> output_;
  std::optional<tls::session> tls_;
  request last_;
  bool is_over_ = false;
};

} // namespace troupe::http
