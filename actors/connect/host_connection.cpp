#include "actors/connect/host_connection.hpp"

#include "actors/link/hello.hpp"
#include "messages/phrases.hpp"

#include <limits>

namespace troupe {

namespace {

using blame = host_trouble::kind;

/// CAF's middleman greets each caller with these bytes. As a frame they would be an empty one, which no host begins
/// with.
constexpr std::string_view middleman_greeting{"\0\0\0\0", 4};

/// A host that ends an accepted connection takes the next one.
host_trouble trouble_of(std::string_view closing, bool was_accepted) {
  const auto notice = decode_closing(closing).value_or(refusal_notice{link_refusal::malformed, "it refuses"});
  const auto what = notice.reason == link_refusal::other ? blame::refuses_client : blame::wrong_host;
  return {was_accepted ? blame::out_of_reach : what, notice.words};
}

} // namespace

host_connection::host_connection(std::string_view cluster) {
  channel_.allow_messages(std::numeric_limits<std::size_t>::max()); // A state machine's reply has no limit.
  channel_.send(link_frame::client_hello, encode(client_hello{.cluster = cluster}));
}

host_connection::output host_connection::step(std::string_view bytes) {
  output out;
  first_bytes_ += bytes.substr(0, middleman_greeting.size() - first_bytes_.size());
  if (first_bytes_ == middleman_greeting) {
    out.end = {blame::wrong_host, "it is a port of CAF's middleman: " + std::string{client_upgrade_step}};
    return out;
  }
  channel_.feed(bytes);
  while (auto next = out.end ? std::nullopt : channel_.next()) {
    if (next->type == link_frame::closing)
      out.end = trouble_of(next->bytes, is_accepted_);
    else if (next->type == link_frame::hello_ack && !is_accepted_)
      out.is_accepted = is_accepted_ = true;
    else if (next->type == link_frame::client_message && is_accepted_)
      out.messages.push_back(std::move(next->bytes));
    else if (next->type != link_frame::pong)
      out.end = {blame::wrong_host, "it has sent an unexpected frame"};
  }
  if (const auto fault = channel_.fault(); !fault.empty())
    out.end = is_accepted_ ? host_trouble{blame::out_of_reach, "it has sent a " + std::string{fault}}
                           : host_trouble{blame::wrong_host, "it is not the port of a host's config.clients"};
  return out;
}

// With TLS 1.3, only a host whose own certificate was accepted sees this client's, and can refuse it.
host_trouble host_connection::trouble_at_end(const std::string& tls_trouble, bool was_answered_plainly) const {
  if (was_answered_plainly)
    return {blame::wrong_host,
            "it does not speak TLS. Set its config.tls. If it is an older host: " + std::string{client_upgrade_step}};
  if (tls_trouble.contains(phrases::other_end_refuses))
    return {blame::refuses_client,
            tls_trouble + ". Check the certificate, and that this is the port of config.clients"};
  if (!tls_trouble.empty() && !is_accepted_)
    return {blame::wrong_host, tls_trouble + ". That is the host's certificate; check the address and connect_options"};
  if (!tls_trouble.empty())
    return {blame::out_of_reach, tls_trouble};
  return {blame::out_of_reach, is_accepted_ ? "its connection has ended" : "it accepts no connection"};
}

} // namespace troupe
