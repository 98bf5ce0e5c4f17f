#include "app/server/gateway.hpp"

#include "actors/link/socket.hpp"
#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "actors/loop/loop_actor.hpp"
#include "app/node/process_memory.hpp"
#include "app/server/server.hpp"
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

/// Sockets around a server: see there for what becomes of what clients ask.
class gateway : public on_loop_with_sockets<gateway_actor::base>, public gauges {
public:
  gateway(caf::actor_config& config, peer_actor peer, gateway_options options, endpoint bound, std::vector<int> sockets)
      : on_loop_with_sockets<gateway_actor::base>{config}, peer_{std::move(peer)}, options_{std::move(options)},
        sockets_{std::move(sockets)}, local_address_{to_string(bound)}, port_{bound.port},
        server_{{options_.limits, options_.together, options_.gather, options_.batch_wait, true,
                 options_.shards != nullptr},
                *this} {
    auto& node = server_.node();
    node.settings = server_settings{shown_settings(), options_.most_clients};
    node.access.start(!options_.insecure);
    node.replica = options_.replica;
    node.home = options_.home;
    node.level = 0;
    node.may_have_remote_members = options_.insecure || options_.tls_of_nodes == tls_mode::require;
    node.listed_peers = options_.listed_peers;
    node.run_id = options_.run_id;
    if (!options_.announced.host.empty() && !cluster_address_.host.empty())
      cluster_address_.host = options_.announced.host;
    if (options_.announced.host.empty())
      options_.announced = bound;
    node.sentinel = {options_.sentinel_name, peer_id{options_.home.node}, own_announcement()};
  }

private:
  /// Returns whom to send `ask_state`. The shard actor adds what the data groups know of the disks.
  [[nodiscard]] peer_actor described_peer() const {
    return options_.shards ? caf::actor_cast<peer_actor>(options_.shards) : peer_;
  }

  [[nodiscard]] announcement own_announcement() const {
    return {options_.announced, options_.run_id, cluster_address_};
  }

  behavior_type make_behavior() override {
    started_ = clock().now();
    send(caf::actor_cast<level_actor>(peer_), watch_level{caf::actor_cast<level_listener>(this)});
    monitor(peer_);
    send(caf::actor_cast<governed_peer>(peer_), keep_operations{});
    send(caf::actor_cast<member_changer>(peer_), watch_members{caf::actor_cast<members_listener>(this)});
    send(caf::actor_cast<governed_peer>(peer_), watch_leader{caf::actor_cast<leader_listener>(this)});
    if (const auto links = std::exchange(options_.links, nullptr)) {
      send(links, announce{own_announcement(), caf::actor_cast<announcements_listener>(this)});
      health_actor_ =
          spawn_health_actor(system(), described_peer(), links, std::string{server_.node().settings.value_of("dir")},
                             caf::actor_cast<health_subscriber>(this));
    }
    if (options_.shards)
      send(options_.shards, sharding::serve_client{caf::actor_cast<sharding::shard_client>(this)});
    set_down_handler([this](const caf::down_msg& m) { lose_peer(m.reason); });
    run(event::watch_memory{});
    run(event::poll_users{});
    return {
        // CAF looks for a message's handler from the first on: the frequent ones stand first.
        [this](const submission_answered& m) { run(m); },
        [this](const submission_accepted& m) { run(m); },
        [this](server_due m) { run(m); },
        [this](const sharding::shard_outcomes& m) { run(m); },
        [this](const sharding::shard_news& m) { run(m); },
        [this](const submission_refused& m) { run(m); },
        [this](const founding_news& m) { server_.node().waits_for = m.waits_for; },
        [this](const replica_report& m) { run(m.events); },
        [this](linger_over m) { hang_up(m.line); },
        [this](handshake_due m) { end_handshake(m.line); },
        [this](const credentials_reloaded& m) { renew_tls(options_.credentials = m.credentials); },
        [this](const members_committed& m) { note_members(m.members); },
        [this](const level_state& m) { server_.node().promised = m.own.promised, note_level(m.in_force); },
        [this](leader_changed m) { run(event::leader_changed{m.leader}); },
        [this](const announcements& m) { run(m); },
        [this](const health_updated& m) { note_health(m); },
        [this](const report_order& m) { begin_reports(m); },
        [this](status_due) { look_at_question(); },
        [this](parted_due) { look_who_is_left(); },
        [this](part_from_clients) { return begin_parting(); },
    };
  }

  void on_exit() override {
    lines_.clear(); // Their sockets are closed with this actor.
    for (const int socket : sockets_)
      ::close(socket);
    if (!options_.unix_socket.empty())
      ::unlink(options_.unix_socket.c_str());
    peer_ = nullptr;
    options_.shards = nullptr;
    health_actor_ = nullptr;
  }

  [[nodiscard]] std::vector<std::pair<std::string, std::string>> shown_settings() const {
    const auto keepalive = std::chrono::duration_cast<std::chrono::seconds>(options_.vanished_after);
    auto all = options_.settings;
    all.insert(
        all.end(),
        {{"port", std::to_string(port_)},
         {"tls-port", std::to_string(options_.tls == tls_mode::off ? 0 : port_)},
         {"tls-auth-clients", options_.tls == tls_mode::off || options_.clients.needs_certificate ? "yes" : "no"},
         {"bind", options_.listen.host},
         {"protected-mode", options_.insecure ? "no" : "yes"},
         {"maxclients", std::to_string(options_.max_clients)},
         {"tcp-keepalive", std::to_string(keepalive.count())},
         {"proto-max-bulk-len", std::to_string(options_.limits.argument_bytes)},
         {"loglevel", log_level_of(logs().level())}});
    return all;
  }

  /// Redis's word for a level of our own.
  [[nodiscard]] static std::string log_level_of(spdlog::level::level_enum level) {
    return level <= spdlog::level::trace ? "debug"
        : level == spdlog::level::debug  ? "verbose"
        : level == spdlog::level::info   ? "notice"
                                         : "warning";
  }

  [[nodiscard]] std::size_t most_clients() { return server_.node().settings.now().max_clients; }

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
      delayed_send(this, handshake_deadline, handshake_due{from.id()});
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

  /// True once nobody is left.
  caf::typed_response_promise<bool> begin_parting() {
    parting_ = make_response_promise<bool>();
    parts_until_ = now() + linger_time;
    run(event::stop{});
    auto answer = *parting_;
    look_who_is_left();
    return answer;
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
      delayed_send(this, std::chrono::milliseconds{5}, parted_due{});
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
  [[nodiscard]] instant now() const { return clock().now(); }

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

  // --- The server's output. Sockets and actors answer later, never from within these calls. --------------------------

  template <class Event>
  void run(const Event& what) {
    execute_all(server_.step(what, now()));
  }

  void execute_all(server_output& out) {
    output_ = &out;
    for (auto& each : out.actions)
      std::visit([this](auto& one) { execute(one); }, each);
  }

  void execute(action::apply_settings) {
    const auto& settings = server_.node().settings;
    if (const auto level = settings.value_of("loglevel"); level != log_level_of(logs().level()))
      logs().set_level(level == "debug"         ? spdlog::level::trace
                           : level == "verbose" ? spdlog::level::debug
                           : level == "notice"  ? spdlog::level::info
                                                : spdlog::level::warn);
    if (options_.make_room)
      options_.make_room(settings.now().max_clients);
  }

  static void execute(const action::log& line) {
    const bool is_info =
        line.level == action::log::info || (line.level == action::log::audit && logs().should_log(spdlog::level::info));
    logs().log(is_info ? spdlog::level::info : spdlog::level::warn, "{}", line.text);
  }

  void execute(action::write part) {
    auto& socket = socket_of(part.line);
    const auto bytes = output_->bytes_of(part);
    socket.output().insert(socket.output().end(), bytes.begin(), bytes.end());
    socket.flush();
  }

  void execute(action::read order) {
    auto& socket = socket_of(order.line);
    socket.read(order.is_wanted);
    socket.read_little(order.is_little);
  }

  void execute(action::close order) {
    if (const auto gone = take_line(order.line))
      gone->socket->close();
  }

  void execute(action::set_timer timer) {
    timer.due.what == server_due::submit ? send(this, timer.due)
                                         : delayed_send(this, timer.after, timer.due, timer.slack);
  }

  /// What the client still sends is read and dropped for a while (`server_limits::lingers`).
  void execute(action::last_reply to) {
    if (to.has_input_ended)
      return;
    delayed_send(this, linger_time, linger_over{to.line});
    socket_of(to.line).read(true);
  }

  void execute(action::end_output of) {
    if (auto& at = lines_.at(of.line); !std::exchange(at.lingering, true))
      at.socket->end_output();
  }

  void execute(request_batcher::submission& batch) {
    send(peer_,
         submit{caf::actor_cast<client_actor>(this), batch.number, batch.what, std::move(batch.block), batch.reads});
  }

  /// The deadline is the loop's timer: a request's own would wake CAF's clock thread twice.
  void execute(action::ask_state) {
    const auto question = ++question_;
    answer_due_ = now() + status_deadline;
    if (!is_question_watched_)
      look_at_question();
    request(described_peer(), caf::infinite, troupe::ask_state{})
        .then([this, question](const peer_state& state) { end_question(question, &state); },
              [this, question](const caf::error&) { end_question(question, nullptr); });
  }

  /// One timer serves all questions.
  void look_at_question() {
    is_question_watched_ = answer_due_ && now() < *answer_due_;
    if (is_question_watched_)
      delayed_send(this, *answer_due_ - now(), status_due{}, {.late = std::chrono::milliseconds{200}});
    else if (answer_due_)
      end_question(question_, nullptr);
  }

  /// Only the first end of a question counts.
  void end_question(std::uint64_t question, const peer_state* state) {
    if (question != question_ || !std::exchange(answer_due_, std::nullopt))
      return;
    state != nullptr ? run(status_of(*state)) : run(event::no_status{});
  }

  void execute(action::hand_over order) {
    request(caf::actor_cast<governed_peer>(peer_), status_deadline, troupe::hand_over{order.to})
        .then(
            [](const std::string& why) {
              if (!why.empty())
                logs().warn("event=handover_refused why={}", in_log_quotes(why));
            },
            [](const caf::error&) {});
  }

  void execute(sharding::shard_batch& batch) { send(options_.shards, std::move(batch)); }
  void execute(sharding::shard_notice& notice) { send(options_.shards, std::move(notice)); }
  void execute(sharding::room_changed change) { send(options_.shards, change); }

  void execute(const action::change_shards& order) {
    const auto end = [this, client = order.client](const change_result& result) {
      run(event::members_changed{client, result});
    };
    request(options_.shards, caf::infinite, sharding::ask_controller{.change = order.change})
        .then(
            [end](const shard_result& result) {
              const bool is_done = result.what == change_result::kind::done;
              end({result.what, result.why, is_done ? std::to_string(result.map.configuration.number) : ""});
            },
            [end](const caf::error&) {
              end({change_result::kind::unknown, "the node has stopped"});
            });
  }

  void execute(const action::change_members& order) {
    const auto changer =
        options_.shards ? caf::actor_cast<member_changer>(options_.shards) : caf::actor_cast<member_changer>(peer_);
    const auto& prepared = *order.change;
    const auto end = [this, client = order.client](const change_result& result) {
      run(event::members_changed{client, result});
    };
    request(changer, caf::infinite, prepared.request)
        .then(
            [this, prepared, end](const change_outcome& outcome) {
              note_members(outcome.members); // The client's next MEMBER LIST shows its change.
              end(prepared.result_of(outcome, options_.cluster));
            },
            [end](const caf::error&) {
              end({change_result::kind::unknown, "the node has stopped"});
            });
  }

  void execute(action::raise_level order) {
    const auto end = [this, client = order.client](const level_outcome& outcome) {
      run(event::level_decided{client, outcome});
    };
    request(caf::actor_cast<level_actor>(peer_), caf::infinite, want_level{order.level})
        .then(end, [end](const caf::error&) {
          end({false, nobody, "the node has stopped"});
        });
  }

  /// Clients are accepted once the level is known. Before that, most of their commands would be refused.
  void note_level(feature_level level) {
    server_.node().level = std::max(server_.node().level, level);
    accept_clients();
  }

  void accept_clients() {
    for (const int socket : std::exchange(sockets_, {}))
      listen_at(socket);
  }

  void note_members(const membership& members) {
    if (auto& known = server_.node().members; !members.members.empty() && members.version >= known.version)
      known = members;
  }

  void note_health(const health_updated& update) {
    health_ = update.records;
    if (const bool is_reached = server_.size() >= most_clients(); is_reached != std::exchange(is_at_limit_, is_reached))
      send(health_actor_, client_limit{is_reached});
    server_.node().why_writes_are_busy = update.why_writes_are_busy;
    server_.node().why_reads_are_busy = update.why_reads_are_busy;
  }

  void begin_reports(const report_order& order) {
    if (std::ranges::count(order.requests, report_subject::readiness, &report_request::subject) > 0)
      run(event::probe{});
    if (peer_ == nullptr)
      return finish_reports(order, std::nullopt);
    request(described_peer(), caf::infinite, troupe::ask_state{})
        .then([this, order](const peer_state& state) { finish_reports(order, status_of(state)); },
              [this, order](const caf::error&) { finish_reports(order, std::nullopt); });
  }

  void finish_reports(const report_order& order, const std::optional<node_status>& status) {
    run(event::update_clocks{});
    order.reply(make_reports(server_.node(), status ? &*status : nullptr, server_.can_read(now()), order.requests));
  }

  [[nodiscard]] node_status status_of(peer_state state) {
    state.level = std::max(state.level, server_.node().level);
    const auto uptime = std::chrono::duration_cast<std::chrono::seconds>(now() - started_);
    server_.node().io = to_string(loop().its_sockets().interface());
    node_status status{state,
                       server_.size(),
                       most_clients(),
                       port_,
                       uptime,
                       static_cast<std::int64_t>(::getpid()),
                       server_.blocked(),
                       state_of_tls()};
    status.is_importing = options_.replica && options_.replica->is_importing();
    status.is_memory_full = server_.node().is_memory_full();
    status.set_health(health_);
    status.shards = server_.node().shards ? server_.node().shards->view : nullptr;
    return status;
  }

  [[nodiscard]] tls_status state_of_tls() const {
    tls_status state{
        tls::name_of(options_.tls_of_nodes), tls::name_of(options_.tls), {}, {}, lines_.size() - tls_lines_};
    if (!options_.credentials)
      return state;
    state.expires_at = options_.credentials->expires_at();
    state.warning = options_.credentials->expiry_warning(unix_microseconds() / 1'000'000);
    return state;
  }

  void lose_peer(const caf::error& why) {
    if (why != caf::exit_reason::user_shutdown)
      logs().error("event=gateway_lost_peer clients={} lots={}", server_.size(), server_.open_batches());
    peer_ = nullptr;
    accept_clients();
    run(event::peer_lost{});
    run(event::leader_changed{nobody});
  }

  peer_actor peer_;
  gateway_options options_;
  std::vector<int> sockets_; ///< Bound, until the actor listens at them.
  std::string local_address_;
  std::uint16_t port_;
  endpoint cluster_address_ = options_.cluster_listen; ///< As announced.
  server server_;
  std::shared_ptr<const health_records> health_; ///< Null until the first report.
  client_limit_listener health_actor_;
  bool is_at_limit_ = false; ///< The last `client_limit` that was sent.
  instant started_;
  std::optional<caf::typed_response_promise<bool>> parting_; ///< Once the node ends.
  instant parts_until_;
  std::unordered_map<std::uint64_t, line> lines_; ///< By the id of the stream.
  std::size_t tls_lines_ = 0;
  std::uint64_t last_client_ = 0;
  std::uint64_t question_ = 0;        ///< The number of the last one for the peer's state.
  std::optional<instant> answer_due_; ///< Until it has ended.
  bool is_question_watched_ = false;
  const server_output* output_ = nullptr; ///< Of the present step.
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
  const auto bound = endpoint{options.listen.host, opened.port};
  auto handle = spawn_on_loop<gateway>(system, peer, complete, bound, opened.sockets);
  return open_gateway{std::move(handle), bound, complete.cluster_listen};
}

} // namespace troupe::resp
