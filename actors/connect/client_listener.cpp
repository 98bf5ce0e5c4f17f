#include "actors/connect/client_listener.hpp"

#include "actors/connect/client_connections.hpp"
#include "actors/link/url_password.hpp"
#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "actors/loop/loop_actor.hpp"
#include "actors/support/log_throttle.hpp"

#include <sys/resource.h>
#include <unistd.h>

namespace troupe {

namespace {

/// Returns how many descriptors the process may have.
int descriptor_limit() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  return static_cast<int>(std::min<rlim_t>(limit.rlim_cur, std::numeric_limits<int>::max()));
}

connection_event::handshake handshake_of(const stream& socket) {
  using connection_event::handshake;
  const auto* session = socket.tls_session();
  if (session == nullptr)
    return handshake::none;
  if (session->state() != tls::session::phase::undecided)
    return handshake::begun;
  return socket.is_queued() ? handshake::waits_for_host : handshake::none;
}

class client_listener final : public on_loop_with_sockets<client_listener_actor::base> {
public:
  client_listener(caf::actor_config& config, const client_rules& rules, tls::shared_credentials credentials,
                  node_port_actor port, std::vector<int> sockets)
      : on_loop_with_sockets<client_listener_actor::base>{config}, core_{rules},
        credentials_{std::move(credentials)}, port_{std::move(port)}, sockets_{std::move(sockets)} {
    drain_mailbox_in_each_turn();
  }

  [[nodiscard]] const char* name() const override { return "troupe.client-listener"; }

private:
  struct client {
    stream* socket = nullptr;
    std::shared_ptr<const client_address> address;
  };

  behavior_type make_behavior() override {
    for (const int each : sockets_)
      listeners_.push_back(&listen_at(each));
    monitor(port_);
    set_down_handler([this](const caf::down_msg&) { // The port's last answers leave before the timer.
      port_ = nullptr;
      delayed_send(this, duration::zero(), link_due{});
    });
    return {
        frequent([this](client_message& m) {
          step(connection_event::answered{m.client->id, std::move(m.bytes)});
        }),
        [this](link_due m) { port_ ? fire_timer(m.epoch) : quit(); },
        [this](const credentials_reloaded& m) { renew_tls(credentials_ = m.credentials); },
        [this](ask_client_counts) { return core_.counts(); },
    };
  }

  void on_end() override {
    clients_.clear();
    gathered_.all.clear();
    port_ = nullptr;
  }

  // The kernel gives out the lowest free descriptor. So a high one shows how few are left for the log and the links.
  void let_in(stream& from) override {
    const auto limit = descriptor_limit();
    const auto reserve = std::min(limit / 4, 512);
    const auto free = limit - from.descriptor();
    using connection_event::descriptors;
    const auto left = free > reserve ? descriptors::enough
        : free > reserve / 2         ? descriptors::few
                                     : descriptors::too_few_to_reply;
    clients_[from.id()] = {&from, std::make_shared<client_address>(client_outlet{this}, from.id())};
    if (credentials_)
      from.start_tls(credentials_, {}); // The core judges the certificate's name, and so the client learns the reason.
    step(connection_event::accepted{from.id(), other_end_of(from.descriptor()).host, left});
  }

  void hear(stream& from, std::string_view bytes) override {
    const auto* session = from.tls_session();
    step(connection_event::received{from.id(), bytes, session != nullptr ? &session->peer_uris() : nullptr});
  }

  void hear_taken(stream& by, std::size_t /*bytes*/) override { step(connection_event::sent{by.id(), by.unsent()}); }
  void lose(stream& lost) override { step(connection_event::lost{lost.id(), lost.tls_trouble()}); }

  void fire_timer(std::uint64_t epoch) {
    if (epoch != timer_epoch_)
      return;
    timer_at_ = instant::max();
    step(connection_event::timer{[this](std::uint64_t id) { return handshake_of(*clients_.at(id).socket); }});
  }

  template <class Event>
  void step(Event event) {
    const auto now = clock().now();
    execute(core_.step(std::move(event), now), now);
  }

  void execute(client_connections::output out, instant now) {
    for (auto& [id, bytes] : out.for_port)
      gathered_.all.push_back({clients_.at(id).address, std::move(bytes)});
    if (!out.for_port.empty())
      request_end_of_turn();
    for (const auto id : out.writes) {
      auto& socket = *clients_.at(id).socket;
      core_.fill(id, socket.output(), socket.unsent());
      socket.flush();
    }
    for (const auto id : out.closes)
      clients_.extract(id).mapped().socket->close();
    for (const auto& [address, why] : out.refusals)
      if (const auto times = logged_.times(address + why, now); times > 0)
        logs().warn("event=remote_client_refused addr={} times={} why={}", address, times, in_log_quotes(why));
    if (const bool is_crowded = core_.is_crowded(); std::exchange(is_crowded_, is_crowded) || is_crowded)
      for (auto* each : listeners_)
        each->read(!is_crowded);
    if (const auto due = core_.due(); due < timer_at_) {
      timer_at_ = due;
      delayed_send(this, std::max(due - now, duration::zero()), link_due{++timer_epoch_});
    }
  }

  // One message for each turn, however many frames arrive. So the port's mailbox cannot grow.
  void end_turn() override {
    if (auto gathered = std::exchange(gathered_, {}); port_)
      send(port_, std::move(gathered));
  }

  client_connections core_;
  tls::shared_credentials credentials_; ///< Null if TLS is off.
  node_port_actor port_;                ///< Null once it has ended.
  std::vector<int> sockets_;
  std::vector<stream*> listeners_;
  std::unordered_map<std::uint64_t, client> clients_;
  client_messages gathered_;
  bool is_crowded_ = false;
  instant timer_at_ = instant::max();
  std::uint64_t timer_epoch_ = 0;
  log_throttle logged_;
};

} // namespace

client_sockets::client_sockets(const client_access& access) {
  const auto where = parse_endpoint(access.listen);
  if (!where)
    return;
  auto opened = listen_on(*where);
  if (!opened)
    throw listen_error{"config.clients: " + opened.error()};
  sockets_ = std::move(opened->sockets);
  bound_ = to_string(endpoint{where->host, opened->port});
}

client_sockets::~client_sockets() {
  for (const int each : sockets_)
    ::close(each);
}

client_listener_actor client_sockets::serve(caf::actor_system& system, const node_config& config,
                                            tls::shared_credentials credentials, const node_port_actor& port) {
  if (sockets_.empty())
    return {};
  client_rules rules{config.cluster, config.tls, config.clients.certificates, config.clients.max_connections};
  rules.most_strangers = std::min(rules.most_strangers, static_cast<std::size_t>(descriptor_limit() / 4));
  auto listener = spawn_on_loop<client_listener>(system, rules, std::move(credentials), port, sockets_);
  sockets_.clear();
  return listener;
}

} // namespace troupe
