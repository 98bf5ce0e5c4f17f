/// \file
/// The sockets of Redis clients, in the gateway itself or in actors with threads of their own.
#pragma once

#include "app/server/gateway.hpp"
#include "app/server/socket_buffers.hpp"

#include <unordered_map>

namespace troupe::resp {

struct client_tls {
  tls_mode mode;
  tls::shared_credentials credentials;
  tls::peer_rule rule;
};

/// Lets `Actor` execute orders on clients' sockets, and turns what those do into events.
template <class Actor>
class with_client_sockets : public with_sockets<Actor> {
public:
  template <class... Ts>
  explicit with_client_sockets(client_tls tls, Ts&&... args)
      : with_sockets<Actor>{std::forward<Ts>(args)...}, tls_{std::move(tls)} {}

protected:
  /// `bytes` are valid until this returns.
  virtual void handle_event(const socket_event& event, std::string_view bytes) = 0;

  void add_client(std::uint64_t client, stream& socket) { streams_.emplace(socket.tag = client, &socket); }
  void renew_credentials(const tls::shared_credentials& next) { this->renew_tls(tls_.credentials = next); }

  /// Only `end_handshake` may call `handle_event` before it returns.
  void execute_order(const socket_order& order, std::string_view bytes) {
    if (order.what == socket_order::open)
      add_client(order.client, this->add_stream(order.descriptor));
    const auto found = streams_.find(order.client);
    if (found == streams_.end())
      return;
    auto& socket = *found->second;
    switch (order.what) {
    case socket_order::open: return;
    case socket_order::start_tls: return socket.start_tls(tls_.credentials, tls_.rule);
    case socket_order::end_handshake: return end_handshake(socket);
    case socket_order::read: return socket.read(true);
    case socket_order::stop_reading: return socket.read(false);
    case socket_order::read_little: return socket.read_little(true);
    case socket_order::read_much: return socket.read_little(false);
    case socket_order::end_output: return socket.end_output();
    case socket_order::drop_at_close: return drop_unsent_at_close(socket.descriptor());
    case socket_order::close: streams_.erase(found); return socket.close();
    case socket_order::write:
      socket.output().insert(socket.output().end(), bytes.begin(), bytes.end());
      return socket.flush();
    }
  }

private:
  /// Where plain clients are served, a connection may stay silent for as long as it likes.
  void end_handshake(stream& socket) {
    const auto* session = socket.tls_session();
    if (session == nullptr || !session->is_opening()
        || (session->state() == tls::session::phase::undecided && tls_.mode == tls_mode::allow))
      return;
    report_loss(socket, "TLS: no handshake within 10 s");
    socket.close();
  }

  void report_loss(const stream& socket, std::string_view why) {
    if (streams_.erase(socket.tag) > 0)
      handle_event({socket_event::lost, socket.tag}, why);
  }

  void hear(stream& from, std::string_view bytes) final {
    handle_event({from.tls_session() != nullptr ? socket_event::decrypted : socket_event::received, from.tag}, bytes);
  }
  void hear_taken(stream& by, std::size_t bytes) final { handle_event({socket_event::written, by.tag, bytes}, {}); }
  void on_stream_last_byte(stream& from) final { handle_event({socket_event::input_ended, from.tag}, {}); }
  void lose(stream& lost) final { report_loss(lost, lost.tls_trouble()); }

  client_tls tls_;
  std::unordered_map<std::uint64_t, stream*> streams_; ///< By client.
};

/// A socket actor's timer: it reports its `socket_usage`.
struct usage_due {};

using socket_actor =
    caf::typed_actor<caf::reacts_to<socket_orders>, caf::reacts_to<credentials_reloaded>, caf::reacts_to<usage_due>>;
using socket_listener = caf::typed_actor<caf::reacts_to<socket_events>>;

/// Spawns an actor on a loop of its own. It receives, decrypts, encrypts and sends for the clients that it is given.
/// Throws `std::system_error` if there is no thread or descriptor to be had.
[[nodiscard]] socket_actor spawn_socket_actor(caf::actor_system& system, std::size_t number, client_tls tls);

} // namespace troupe::resp

TROUPE_LOCAL_MESSAGE(resp::socket_orders)
TROUPE_LOCAL_MESSAGE(resp::usage_due)
