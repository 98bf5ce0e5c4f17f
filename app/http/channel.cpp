#include "app/http/channel.hpp"

namespace troupe::http {

channel::channel(tls_mode mode, const tls::shared_credentials& credentials, const tls::peer_rule& rule) : mode_{mode} {
  if (mode != tls_mode::off)
    tls_.emplace(credentials, rule, output_);
}

void channel::receive(std::string_view bytes) {
  if (is_over())
    return;
  if (tls_)
    tls_->receive(bytes, input_, output_);
  else
    input_ += bytes;
}

std::optional<request> channel::next_request(bool allows_post) {
  if (is_over())
    return std::nullopt;
  if (is_plain() && mode_ == tls_mode::require) {
    refuse(text_response(400, "this node takes TLS only; use https://"));
    return std::nullopt;
  }
  auto taken = take_request(input_, allows_post);
  if (auto* whole = std::get_if<request>(&taken))
    return last_ = std::move(*whole);
  if (const auto* refusal = std::get_if<response>(&taken))
    refuse(*refusal);
  else if (tls_ && tls_->state() == tls::session::phase::ended)
    is_over_ = true;
  return std::nullopt;
}

void channel::refuse(const response& why) {
  last_ = {};
  respond(why);
}

void channel::respond(const response& what) {
  last_.keeps_alive = last_.keeps_alive && !what.is_chunked;
  go_on(wire_form(what, last_), !last_.keeps_alive && !what.is_chunked);
}

void channel::go_on(std::string_view bytes, bool is_last) {
  is_over_ = is_last;
  if (is_plain()) {
    output_.insert(output_.end(), bytes.begin(), bytes.end());
  } else if (tls_->can_send()) {
    tls_->send(bytes, output_);
    if (is_over_)
      tls_->end_output(output_);
  }
}

void channel::renew(const tls::shared_credentials& credentials) {
  if (tls_)
    tls_->renew(credentials);
}

} // namespace troupe::http
