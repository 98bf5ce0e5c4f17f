#include "app/server/socket_gateway.hpp"

#include "actors/link/socket.hpp"
#include "app/node/heap_trimmer.hpp"
#include "app/node/process_memory.hpp"
#include "app/server/unix_socket.hpp"

#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <unordered_map>

namespace troupe::resp {

namespace {

/// How long a client may take to read its last word.
constexpr auto linger_time = std::chrono::seconds{1};

/// How long, when the node ends, clients that have all their replies are given to hang up first.
constexpr auto farewell_time = std::chrono::milliseconds{50};

constexpr auto handshake_deadline = std::chrono::seconds{10};

/// So many connections beyond the limit are told so at a time; the ones behind them are closed without a word.
constexpr std::size_t most_refused_at_once = 100;

std::uint16_t own_port_of(int socket) {
  sockaddr_in6 address{}; // IPv4 has its port at the same place.
  socklen_t size = sizeof address;
  const bool is_known = ::getsockname(socket, reinterpret_cast<sockaddr*>(&address), &size) == 0;
  return is_known && address.sin6_family != AF_UNIX ? ntohs(address.sin6_port) : 0;
}

/// A client's connection.
struct line {
  std::uint64_t client = 0;
  stream* socket = nullptr;
  bool has_spoken = false;
  bool has_tls = false;   ///< Or may still turn out to have it, or needs none on the Unix socket.
  bool lingering = false; ///< Its last word is out, and no more can be said.
};

class socket_gateway final : public with_sockets<gateway> {
public:
  socket_gateway(caf::actor_config& config, peer_actor peer, gateway_options options, std::vector<int> sockets)
      : with_sockets{config, std::move(peer), std::move(options)}, sockets_{std::move(sockets)} {}

private:
  void on_exit() override {
    lines_.clear(); // Their sockets are closed with this actor.
    for (const int socket : sockets_)
      ::close(socket);
    if (!options_.unix_socket.empty())
      ::unlink(options_.unix_socket.c_str());
    gateway::on_exit();
  }

  void accept_clients() override {
    for (const int socket : std::exchange(sockets_, {}))
      listen_at(socket);
  }

  void attend(connection_due due) override {
    switch (due.what) {
    case connection_due::linger: return hang_up(due.line);
    case connection_due::handshake: return end_handshake(due.line);
    case connection_due::parting: return look_who_is_left();
    }
  }

  void renew(const tls::shared_credentials& credentials) override { renew_tls(options_.credentials = credentials); }

  void describe_process(node_status& status) override {
    server_.node().io = to_string(loop().its_sockets().interface());
    status.process = ::getpid();
    status.tls = {tls::name_of(options_.tls_of_nodes), tls::name_of(options_.tls), {}, {}, lines_.size() - tls_lines_};
    if (!options_.credentials)
      return;
    status.tls.expires_at = options_.credentials->expires_at();
    status.tls.warning = options_.credentials->expiry_warning(unix_microseconds() / 1'000'000);
  }

  // --- From the connections ------------------------------------------------------------------------------------------

  void let_in(stream& from) override {
    if (parting_)
      return from.close();
    if (server_.size() >= most_clients())
      run(event::make_room{most_clients()});
    if (server_.size() >= most_clients() + most_refused_at_once) {
      ++server_.node().traffic.refused_connections;
      return from.close();
    }
    const auto full = server_.size() >= most_clients();
    !options_.unix_socket.empty() && is_unix_socket(from.descriptor()) ? add_unix_client(from) : add_tcp_client(from);
    if (!full)
      return;
    ++server_.node().traffic.refused_connections;
    run(event::dismiss{last_client_, "ERR max number of clients reached"});
  }

  void add_tcp_client(stream& from) {
    notice_vanished(from.descriptor(), options_.vanished_after);
    const auto address = other_end_of(from.descriptor());
    lines_.emplace(from.id(), line{++last_client_, &from, false, options_.tls != tls_mode::off});
    tls_lines_ += options_.tls != tls_mode::off ? 1 : 0;
    const auto& cluster = options_.cluster_listen;
    const bool is_cluster_client = !cluster.host.empty() && own_port_of(from.descriptor()) == cluster.port;
    run(event::connected{{last_client_,
                          to_string(address),
                          is_cluster_client ? to_string(cluster) : local_address_,
                          now(),
                          {.is_loopback = is_loopback(address), .is_cluster_client = is_cluster_client}},
                         from.id()});
    if (options_.tls != tls_mode::off) {
      from.start_tls(options_.credentials, options_.clients);
      delayed_send(this, handshake_deadline, connection_due{connection_due::handshake, from.id()});
    }
  }

  /// As in Redis, such a client counts as loopback, uses no TLS, and has the address `PATH:0`.
  void add_unix_client(stream& from) {
    lines_.emplace(from.id(), line{.client = ++last_client_, .socket = &from, .has_spoken = true, .has_tls = true});
    ++tls_lines_;
    const auto address = options_.unix_socket + ":0";
    run(event::connected{{last_client_, address, address, now(), {.is_unix_socket = true}}, from.id()});
  }

  void hear(stream& from, std::string_view bytes) override {
    auto* at = find(from.id());
    if (at == nullptr)
      return;
    if (std::exchange(at->has_spoken, true))
      return run(event::received{at->client, bytes});
    const bool is_plain = from.tls_session() == nullptr;
    if (is_plain && std::exchange(at->has_tls, false))
      --tls_lines_;
    if (is_plain && options_.tls == tls_mode::require)
      return run(event::dismiss{at->client,
                                "DENIED this node takes TLS only; give redis-cli --tls --cacert FILE, or "
                                "troupe --tls-ca FILE"});
    if (is_plain && tls::begins_as_tls(bytes))
      return run(event::dismiss{at->client, "ERR the client tries TLS, which is off on this node"});
    run(event::received{at->client, bytes, !is_plain && options_.clients.needs_certificate});
  }

  /// Where plain clients are served, a connection may stay silent for as long as it likes.
  void end_handshake(std::uint64_t id) {
    const auto* session = lines_.contains(id) ? socket_of(id).tls_session() : nullptr;
    if (session != nullptr && session->is_opening()
        && (session->state() != tls::session::phase::undecided || options_.tls != tls_mode::allow))
      hang_up(id, "TLS: no handshake within 10 s");
  }

  void hear_taken(stream& by, std::size_t bytes) override {
    if (auto* at = find(by.id()))
      run(event::written{at->client, bytes});
  }

  void hear_last_byte(stream& from) override {
    if (auto* at = find(from.id()))
      run(event::input_ended{at->client});
  }

  /// The client has hung up, or the kernel has given it up.
  void lose(stream& lost) override {
    if (const auto gone = take_line(lost.id()))
      run(event::hung_up{gone->client, lost.tls_trouble()});
  }

  void await_parting(caf::typed_response_promise<bool> is_over) override {
    parting_ = std::move(is_over);
    parts_until_ = now() + linger_time;
    look_who_is_left();
  }

  void look_who_is_left() {
    if (!parting_ || !parting_->pending())
      return;
    // Clients that have all their replies may not look at their connections for long.
    if (std::all_of(lines_.begin(), lines_.end(), [](const auto& each) { return each.second.lingering; }))
      parts_until_ = std::min(parts_until_, now() + farewell_time);
    if (server_.size() == 0 || now() >= parts_until_)
      parting_->deliver(server_.size() == 0);
    else
      delayed_send(this, std::chrono::milliseconds{5}, connection_due{connection_due::parting});
  }

  void hang_up(std::uint64_t id, std::string_view why = {}) {
    if (const auto gone = take_line(id)) {
      run(event::hung_up{gone->client, why});
      gone->socket->close();
    }
  }

  std::optional<line> take_line(std::uint64_t id) {
    const auto gone = lines_.extract(id);
    if (!gone)
      return std::nullopt;
    tls_lines_ -= gone.mapped().has_tls ? 1 : 0;
    return gone.mapped();
  }

  line* find(std::uint64_t id) {
    const auto at = lines_.find(id);
    return at == lines_.end() ? nullptr : &at->second;
  }

  [[nodiscard]] stream& socket_of(std::uint64_t id) const { return *lines_.at(id).socket; }

  // --- Gauges --------------------------------------------------------------------------------------------------------

  [[nodiscard]] std::int64_t unix_microseconds() const override {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::microseconds>(now).count();
  }

  [[nodiscard]] bool has_unread_input(std::uint64_t id) const override {
    int bytes = 0;
    return ::ioctl(socket_of(id).descriptor(), FIONREAD, &bytes) == 0 && bytes > 0;
  }

  [[nodiscard]] duration turn_time() const override { return loop().its_sockets().turn_time(); }

  [[nodiscard]] std::pair<std::uint64_t, duration> memory_in_use(std::uint64_t bound) const override {
    const auto begin = now();
    const auto all = resp::memory_in_use(bound);
    return {all - std::min<std::uint64_t>(all, loop().its_sockets().stranger_bytes()), now() - begin};
  }

  [[nodiscard]] std::uint64_t memory_allowed() const override {
    return options_.has_memory_backstop ? resp::memory_allowed() : 0;
  }

  [[nodiscard]] std::optional<duration> trim_heap(std::uint64_t needed_bytes) const override {
    const auto begin = now();
    return trimmer_.step(needed_bytes) ? std::nullopt : std::optional<duration>{now() - begin};
  }

  // --- To the connections --------------------------------------------------------------------------------------------

  void write(std::uint64_t id, std::string_view bytes) override {
    auto& socket = socket_of(id);
    socket.output().insert(socket.output().end(), bytes.begin(), bytes.end());
    socket.flush();
  }

  void execute(action::read order) override {
    auto& socket = socket_of(order.line);
    socket.read(order.is_wanted);
    socket.read_little(order.is_little);
  }

  void execute(action::close order) override {
    if (const auto gone = take_line(order.line))
      gone->socket->close();
  }

  /// What the client still sends is read and dropped for a while (`server_limits::lingers`).
  void execute(action::last_reply to) override {
    if (to.has_input_ended)
      return;
    delayed_send(this, linger_time, connection_due{connection_due::linger, to.line});
    socket_of(to.line).read(true);
  }

  void execute(action::end_output of) override {
    if (auto& at = lines_.at(of.line); !std::exchange(at.lingering, true))
      at.socket->end_output();
  }

  std::vector<int> sockets_; ///< Bound, until the actor listens at them.
  std::string local_address_ = to_string(options_.listen);
  std::optional<caf::typed_response_promise<bool>> parting_; ///< Once the node ends.
  instant parts_until_;
  std::unordered_map<std::uint64_t, line> lines_; ///< By the id of the stream.
  mutable heap_trimmer trimmer_;
  std::size_t tls_lines_ = 0;
  std::uint64_t last_client_ = 0;
};

} // namespace

std::variant<open_gateway, std::string> spawn_gateway(caf::actor_system& system, const peer_actor& peer,
                                                      const gateway_options& options) {
  auto listening = listen_on(options.listen);
  if (auto* words = std::get_if<std::string>(&listening))
    return std::move(*words);
  auto& opened = std::get<listening_sockets>(listening);
  auto complete = options;
  if (!options.cluster_listen.host.empty()) {
    auto cluster = listen_on(options.cluster_listen);
    if (auto* words = std::get_if<std::string>(&cluster)) {
      std::ranges::for_each(opened.sockets, ::close);
      return std::move(*words);
    }
    complete.cluster_listen.port = std::get<listening_sockets>(cluster).port;
    std::ranges::copy(std::get<listening_sockets>(cluster).sockets, std::back_inserter(opened.sockets));
  }
  if (!options.unix_socket.empty()) {
    auto local = listen_on_unix_socket(options.unix_socket, options.unix_socket_mode);
    if (auto* words = std::get_if<std::string>(&local)) {
      std::ranges::for_each(opened.sockets, ::close);
      return std::move(*words);
    }
    opened.sockets.push_back(std::get<int>(local));
  }
  complete.listen.port = opened.port;
  return open_gateway{spawn_on_loop<socket_gateway>(system, peer, complete, opened.sockets), complete.listen,
                      complete.cluster_listen};
}

} // namespace troupe::resp
