#include "app/resp/gateway.hpp"

#include "actors/link/log_throttle.hpp"
#include "actors/link/socket.hpp"
#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "actors/loop/loop_actor.hpp"
#include "actors/peer/handover.hpp"
#include "app/resp/member_commands.hpp"
#include "app/resp/process_memory.hpp"
#include "app/resp/server.hpp"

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

/// A client's connection.
struct line {
  client_connection* who = nullptr;
  stream* socket = nullptr;
  bool has_spoken = false;
  bool lingering = false; ///< Its last word is out, and no more can be said.
};

/// Sockets around a server: see there for what becomes of what clients ask.
class gateway : public on_loop_with_sockets<gateway_actor::base>, public outside {
public:
  gateway(caf::actor_config& config, peer_actor peer, gateway_options options, endpoint bound, std::vector<int> sockets)
      : on_loop_with_sockets<gateway_actor::base>{config}, peer_{std::move(peer)}, options_{std::move(options)},
        sockets_{std::move(sockets)}, local_address_{to_string(bound)}, port_{bound.port},
        server_{{options_.limits, options_.together, options_.gather, options_.batch_wait}, *this} {
    auto& records = server_.records();
    records.settings = server_settings{shown_settings(), options_.most_clients};
    records.access.start(!options_.insecure);
    records.figures = options_.figures;
    records.may_have_remote_members = options_.insecure || options_.tls_of_nodes == tls_mode::require;
    records.run_id = options_.run_id;
  }

private:
  behavior_type make_behavior() override {
    started_ = clock().now();
    for (const int socket : sockets_)
      listen_at(socket);
    monitor(peer_);
    send(caf::actor_cast<governed_peer>(peer_), keep_operations{});
    send(caf::actor_cast<member_changer>(peer_), watch_members{caf::actor_cast<members_listener>(this)});
    set_down_handler([this](const caf::down_msg& m) { lose_peer(m.reason); });
    server_.watch_memory();
    server_.learn_users();
    return {
        // CAF looks for a message's handler from the first on: the frequent ones stand first.
        [this](const submission_answered& m) { server_.hear_answers(m); },
        [this](const submission_accepted& m) { server_.hear_accepted(m); },
        [this](submit_due) { server_.submit_gathered(); },
        [this](const submission_refused& m) { server_.hear_refusal(m); },
        [this](const founding_news& m) { server_.hear_of_founding(m.waits_for); },
        [this](look_due) { server_.look_at_waiting(); },
        [this](wake_due) { server_.wake(); },
        [this](const replica_news& m) { server_.hear_news(m.news); },
        [this](linger_over m) { end_linger(m.client); },
        [this](handshake_due m) { end_handshake(m.client); },
        [this](const credentials_reloaded& m) { renew_tls(options_.credentials = m.credentials); },
        [this](const members_committed& m) { note_members(m.members); },
        [this](parted_due) { look_who_is_left(); },
        [this](part_from_clients) { return begin_parting(); },
    };
  }

  void on_exit() override {
    lines_.clear(); // Their sockets are closed with this actor.
    peer_ = nullptr;
  }

  [[nodiscard]] std::vector<std::pair<std::string, std::string>> shown_settings() const {
    const auto keepalive = std::chrono::duration_cast<std::chrono::seconds>(options_.vanished_after);
    auto all = options_.settings;
    all.insert(all.end(),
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

  [[nodiscard]] std::size_t most_clients() { return server_.records().settings.now().max_clients; }

  // --- From the connections ------------------------------------------------------------------------------------------

  void let_in(stream& from) override {
    if (parting_)
      return from.close();
    if (server_.size() >= most_clients() + most_refused_at_once) {
      ++server_.records().seen.refused_connections;
      return from.close();
    }
    notice_vanished(from.descriptor(), options_.vanished_after);
    const auto full = server_.size() >= most_clients();
    const auto address = other_end_of(from.descriptor());
    auto& one = server_.let_in({++last_client_, to_string(address), local_address_, now(), {is_loopback(address)}},
                                  static_cast<std::int64_t>(from.id()));
    lines_.emplace(from.id(), line{&one, &from});
    if (options_.tls != tls_mode::off) {
      from.start_tls(options_.credentials, options_.clients);
      delayed_send(this, handshake_deadline, handshake_due{one.id()});
    }
    if (!full)
      return;
    ++server_.records().seen.refused_connections;
    server_.dismiss(one, "ERR max number of clients reached");
  }

  void hear(stream& from, std::string_view bytes) override {
    auto* at = find(from);
    if (at == nullptr)
      return;
    if (!std::exchange(at->has_spoken, true)) {
      const bool is_plain = from.tls_session() == nullptr;
      if (is_plain && options_.tls == tls_mode::require)
        return server_.dismiss(*at->who, "DENIED this node takes TLS only; give redis-cli --tls --cacert FILE, or "
                                            "troupe --tls-ca FILE");
      if (is_plain && tls::begins_as_tls(bytes))
        return server_.dismiss(*at->who, "ERR the client tries TLS, which is off on this node");
      if (!is_plain && options_.clients.needs_certificate)
        at->who->core.note_certificate();
    }
    server_.hear(*at->who, bytes);
  }

  /// Where plain clients are served, a connection may stay silent for as long as it likes.
  void end_handshake(std::uint64_t id) {
    const auto* one = server_.find(id);
    const auto* session = one != nullptr ? socket_of(*one).tls_session() : nullptr;
    if (session == nullptr || !session->is_opening()
        || (session->state() == tls::session::phase::undecided && options_.tls == tls_mode::allow))
      return;
    note_end(*one, "TLS: no handshake within 10 s");
    end_linger(id);
  }

  void hear_taken(stream& by, std::size_t bytes) override {
    if (auto* at = find(by))
      server_.hear_taken(*at->who, bytes);
  }

  void hear_last_byte(stream& from) override {
    if (auto* at = find(from))
      server_.hear_end(*at->who);
  }

  /// The client has hung up, or the kernel has given it up.
  void lose(stream& lost) override {
    const auto* at = find(lost);
    if (at == nullptr)
      return;
    const auto& one = *at->who;
    if (const auto why = lost.tls_trouble(); !why.empty())
      note_end(one, why);
    else if (!one.leaving && one.core.output_bytes() > 0)
      note_end(one, "it was gone before it took its replies", spdlog::level::info);
    server_.forget(one);
    lines_.erase(lost.id());
  }

  /// True once nobody is left.
  caf::typed_response_promise<bool> begin_parting() {
    parting_ = make_response_promise<bool>();
    parts_until_ = now() + linger_time;
    server_.part_from_all();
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

  void end_linger(std::uint64_t id) {
    if (auto* one = server_.find(id)) {
      auto& socket = socket_of(*one);
      server_.forget(*one);
      hang_up_on(socket);
    }
  }

  line* find(const stream& which) {
    const auto at = lines_.find(which.id());
    return at == lines_.end() ? nullptr : &at->second;
  }

  // --- To the connections --------------------------------------------------------------------------------------------

  [[nodiscard]] instant now() const override { return clock().now(); }

  [[nodiscard]] bool knows_all_commands() const override {
    return !options_.releases || options_.releases->are_all_new();
  }

  [[nodiscard]] std::int64_t unix_time() const override {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
  }

  [[nodiscard]] std::int64_t unix_microseconds() const override {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::microseconds>(now).count();
  }

  void settings_changed(const server_settings& settings) override {
    if (const auto level = settings.value_of("loglevel"); level != log_level_of(logs().level()))
      logs().set_level(level == "debug"         ? spdlog::level::trace
                           : level == "verbose" ? spdlog::level::debug
                           : level == "notice"  ? spdlog::level::info
                                                : spdlog::level::warn);
    if (options_.make_room)
      options_.make_room(settings.now().max_clients);
  }

  void log(std::string_view line) override { logs().warn("event=client_says text={}", in_log_quotes(line)); }

  /// Every use is a line, also at the level `warn`, which is as far as CONFIG SET can turn the log down.
  void audit(const session& of, std::span<const std::string_view> command, bool is_allowed) override {
    if (!is_allowed && refusals_said_.times(std::string{host_of(of.who)}.append(of.as.user).append(command[1].substr(0, 32)), now()) == 0)
      return;
    constexpr auto most_bytes = 4 * users::most_rule_bytes; // No rule of an ACL SETUSER that is taken is cut off.
    std::string text;
    for (std::size_t i = 0; i < command.size() && text.size() < most_bytes; ++i)
      text.append(i == 0 ? "" : " ").append(command[i].substr(0, most_bytes - text.size()));
    logs().log(is_allowed && logs().should_log(spdlog::level::info) ? spdlog::level::info : spdlog::level::warn,
               "event=admin user={} addr={} allowed={} command={}", in_log_quotes(of.as.user), of.who.address,
               is_allowed, in_log_quotes(text));
  }

  /// Without the user's name: people type passwords there.
  void log_failed_login(const session& of) override {
    if (const auto times = said_.times(host_of(of.who), now()); times > 0)
      logs().warn("event=login_failed addr={} times={}", of.who.address, times);
  }

  static std::string_view host_of(const client_identity& who) {
    return std::string_view{who.address}.substr(0, who.address.rfind(':'));
  }

  void say(client_connection& to) override {
    auto& socket = socket_of(to);
    if (to.replies.hand_over(socket.output()))
      socket.flush();
  }

  void listen(const client_connection& to, bool wanted) override { socket_of(to).read(wanted); }

  bool has_unread_input(const client_connection& of) override {
    int bytes = 0;
    return ::ioctl(socket_of(of).descriptor(), FIONREAD, &bytes) == 0 && bytes > 0;
  }

  [[nodiscard]] commands::node_start home() const override { return options_.home; }

  [[nodiscard]] std::uint64_t memory_in_use(std::uint64_t bound) override { return resp::memory_in_use(bound); }

  void memory_changed(bool is_full, std::uint64_t used, std::uint64_t bound) override {
    logs().log(is_full ? spdlog::level::warn : spdlog::level::info, "event=memory_{} used_bytes={} max_bytes={}",
               is_full ? "full" : "has_room", used, bound);
  }

  void wake_at(instant when) override { delayed_send(this, std::max(when - now(), duration{0}), wake_due{}); }

  void look_later() override { delayed_send(this, patience_with_readers, look_due{}); }

  /// Once its last word is out, the client sees the end of the stream; what it still sends is read and dropped for a
  /// while, because closing on unread bytes would reset the connection and take the last word with it.
  void last_word_said(const client_connection& to) override {
    if (!to.core.dismissal().empty())
      note_end(to, to.core.dismissal());
    if (to.silent)
      return;
    delayed_send(this, linger_time, linger_over{to.id()});
    socket_of(to).read(true);
  }

  bool last_word_out(const client_connection& to) override {
    auto& at = line_of(to);
    if (!std::exchange(at.lingering, true))
      at.socket->end_output();
    return true;
  }

  void part_from(const client_connection& whom, std::string_view why) override {
    if (!why.empty())
      note_end(whom, why);
    hang_up_on(socket_of(whom));
  }

  void hang_up_on(stream& socket) {
    lines_.erase(socket.id());
    socket.close();
  }

  [[nodiscard]] line& line_of(const client_connection& one) { return lines_.at(static_cast<std::uint64_t>(one.line)); }
  [[nodiscard]] stream& socket_of(const client_connection& one) { return *line_of(one).socket; }

  /// Says why a connection ends: once a minute for each host and reason.
  void note_end(const client_connection& one, std::string_view why, spdlog::level::level_enum level = spdlog::level::warn) {
    const auto& who = one.core.about().who;
    if (const auto times = said_.times(std::string{host_of(who)}.append(why), clock().now()); times > 0)
      logs().log(level, "event=client_ended client={} addr={} input_bytes={} output_bytes={} times={} why={}", who.id,
                 who.address, one.input_bytes, one.core.output_bytes(), times, in_log_quotes(why));
  }

  // --- The peer ------------------------------------------------------------------------------------------------------

  void hand_in(request_batcher::submission batch) override {
    send(peer_, submit{caf::actor_cast<client_actor>(this), batch.number, batch.what, std::move(batch.block), batch.reads});
  }

  /// Many sockets may be readable in one turn of the loop: what they bring goes as one batch.
  void remind() override { send(this, submit_due{}); }

  void ask_state() override {
    request(peer_, status_deadline, troupe::ask_state{})
        .then([this](const peer_state& state) { tell_status(state); },
              [this](const caf::error&) { server_.hear_no_status(); });
  }

  void hand_over(peer_id to) override {
    request(caf::actor_cast<governed_peer>(peer_), status_deadline, troupe::hand_over{to})
        .then(
            [](const std::string& why) {
              if (!why.empty())
                logs().warn("event=handover_refused why={}", in_log_quotes(why));
            },
            [](const caf::error&) {});
  }

  bool change_members(std::uint64_t client, const member_command& command) override {
    const auto& prepared = command.asks;
    const auto end = [this, client](const change_result& result) { server_.hear_member_reply(client, member_reply(result)); };
    request(caf::actor_cast<member_changer>(peer_), caf::infinite, prepared.request)
        .then(
            [this, prepared, end](const change_outcome& outcome) {
              note_members(outcome.members); // The client's next MEMBER LIST shows its change.
              end(prepared.result_of(outcome, options_.cluster));
            },
            [end](const caf::error&) { end({change_result::kind::unknown, "the node has stopped"}); });
    return true;
  }

  void note_members(const membership& members) {
    if (auto& known = server_.records().members; !members.members.empty() && members.version >= known.version)
      known = members;
  }

  void tell_status(const peer_state& state) {
    const auto uptime = std::chrono::duration_cast<std::chrono::seconds>(now() - started_);
    server_.records().io = to_string(loop().its_sockets().interface());
    server_.hear_status({state, server_.size(), most_clients(), port_, uptime,
                            static_cast<std::int64_t>(::getpid()), server_.waiting(), state_of_tls()});
  }

  [[nodiscard]] tls_status state_of_tls() const {
    tls_status state{tls::name_of(options_.tls_of_nodes), tls::name_of(options_.tls), {}, {}, lines_.size()};
    if (!options_.credentials)
      return state;
    state.expires_at = options_.credentials->expires_at();
    state.warning = options_.credentials->expiry_warning(unix_time() / 1000);
    for (const auto& [id, each] : lines_)
      state.plain_clients -= each.socket->tls_session() != nullptr ? 1 : 0;
    return state;
  }

  void lose_peer(const caf::error& why) {
    if (why != caf::exit_reason::user_shutdown)
      logs().error("event=gateway_lost_peer clients={} lots={}", server_.size(), server_.open_batches());
    peer_ = nullptr;
    server_.lose_peer();
  }

  peer_actor peer_;
  gateway_options options_;
  std::vector<int> sockets_;
  std::string local_address_;
  std::uint16_t port_;
  server server_;
  instant started_;
  std::optional<caf::typed_response_promise<bool>> parting_; ///< Once the node ends.
  instant parts_until_;
  std::unordered_map<std::uint64_t, line> lines_; ///< By the id of the stream.
  std::uint64_t last_client_ = 0;
  log_throttle said_;
  log_throttle refusals_said_; ///< Of administration.
};

} // namespace

std::variant<open_gateway, std::string> spawn_gateway(caf::actor_system& system, const peer_actor& peer,
                                                      const gateway_options& options) {
  auto listening = listen_on(options.listen);
  if (auto* words = std::get_if<std::string>(&listening))
    return std::move(*words);
  const auto& door = std::get<listening_sockets>(listening);
  const auto bound = endpoint{options.listen.host, door.port};
  auto handle = spawn_on_loop<gateway>(system, peer, options, bound, door.sockets);
  return open_gateway{std::move(handle), bound};
}

} // namespace troupe::resp
