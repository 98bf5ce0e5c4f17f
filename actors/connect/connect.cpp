// troupe/connect.hpp: the user's handle, and the actor of its session. Sockets and timers keep the second one alive.
// So only the first can show that the user has dropped the handle.
#include "troupe/connect.hpp"

#include "actors/connect/handle_core.hpp"
#include "actors/connect/host_connection.hpp"
#include "actors/link/resolver.hpp"
#include "actors/link/url_password.hpp"
#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "actors/loop/calling_thread.hpp"
#include "actors/loop/stray_messages.hpp"
#include "actors/placement.hpp"
#include "actors/support/log_throttle.hpp"
#include "messages/program_version.hpp"

#include <ctime>
#include <filesystem>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <unordered_map>

namespace troupe {

/// The handle delegates each request to its session's actor.
struct handle_request {
  std::uint64_t actor = 0;
  std::size_t signature = 0;
  std::string fields = {};
};
struct handle_due {
  instant due;
};

} // namespace troupe

TROUPE_LOCAL_MESSAGE(handle_request)
TROUPE_LOCAL_MESSAGE(handle_due)
TROUPE_LOCAL_MESSAGE(handle_event::actor_exited)
TROUPE_LOCAL_MESSAGE(handle_event::released)

namespace troupe {

namespace {

using client_signatures = std::vector<typed_parts::client_signature>;

/// Returns null without files.
tls::shared_credentials credentials_of(const tls_files& files) {
  return files.certificate.empty() ? nullptr : std::make_shared<const tls::credentials>(files);
}

/// It also reports its senders' exits. So an exit follows that sender's last request through one mailbox.
class handle_front final : public seam::actor<caf::event_based_actor> {
public:
  handle_front(caf::actor_config& config, caf::actor session, client_signatures signatures, tls_files certificates)
      : seam::actor<caf::event_based_actor>{config}, session_{std::move(session)},
        certificates_{std::move(certificates)}, signatures_{std::move(signatures)} {}

  /// Any thread may call it, because it reads only constant members.
  void reload_certificates() const {
    if (const auto loaded = credentials_of(certificates_))
      caf::anon_send(session_, credentials_reloaded{loaded});
  }

  [[nodiscard]] const char* name() const override { return "troupe.handle"; }

  [[nodiscard]] std::set<std::string> message_types() const override {
    std::set<std::string> names;
    for (const auto& each : signatures_)
      names.insert(each.name);
    return names;
  }

  caf::behavior make_behavior() override {
    set_error_handler([](caf::scheduled_actor*, caf::error&) {});
    set_default_handler([this](caf::scheduled_actor*, seam::default_input& message) { return take(message); });
    set_down_handler([this](const caf::down_msg& m) {
      if (const auto sender = senders_.extract(m.source))
        send(session_,
             handle_event::actor_exited{sender.mapped(), m.reason ? compat::render(system(), m.reason) : "normal"});
    });
    return {[](handle_due) {}}; // An actor without a handler would end.
  }

  void on_end() override {
    for (const auto& [sender, number] : std::exchange(senders_, {}))
      demonitor(sender);
  }

private:
  seam::default_result take(seam::default_input& input) try {
    const auto& message = seam::content_of(input);
    for (handle_request next; message.size() == 1 && next.signature < signatures_.size(); ++next.signature)
      if (signatures_[next.signature].encode(message, next.fields)) {
        next.actor = number_of(current_sender());
        delegate(session_, std::move(next));
        return caf::delegated<caf::message>{};
      }
    return drop_stray_message(this, input);
  } catch (...) {
    return caf::make_error(caf::sec::invalid_argument, current_exception_text());
  }

  std::uint64_t number_of(const caf::strong_actor_ptr& sender) {
    if (!sender)
      return 0;
    const auto [known, is_new] = senders_.try_emplace(sender->address(), last_sender_ + 1);
    if (is_new)
      ++last_sender_, monitor(sender);
    return known->second;
  }

  const caf::actor session_;
  const tls_files certificates_;
  client_signatures signatures_;
  std::map<caf::actor_addr, std::uint64_t> senders_;
  std::uint64_t last_sender_ = 0;
};

/// It has a thread of its own. So its signs of life leave while the program's actors keep all workers busy.
class handle_session final : public on_loop_with_sockets<caf::event_based_actor> {
public:
  handle_session(caf::actor_config& config, std::vector<endpoint> addresses, std::string cluster,
                 tls::shared_credentials credentials, client_signatures signatures, std::unique_ptr<handle_core> core)
      : on_loop_with_sockets<caf::event_based_actor>{config}, addresses_{std::move(addresses)}, cluster_{std::move(
                                                                                                    cluster)},
        credentials_{std::move(credentials)}, signatures_{std::move(signatures)}, core_{std::move(core)} {}

  [[nodiscard]] const char* name() const override { return "troupe.handle-session"; }

  caf::behavior make_behavior() override {
    set_error_handler([](caf::scheduled_actor*, caf::error&) {});
    set_default_handler(drop_stray_message);
    request_end_of_turn();
    warn_of_expiry();
    return {
        [this](handle_request& m) { return take(m); },
        [this](handle_event::actor_exited& m) { step(std::move(m)); },
        [this](handle_event::released m) { step(m); },
        [this](handle_due m) {
          warn_of_expiry();
          step(handle_event::timer{m.due});
        },
        [this](const addresses_resolved& m) { note_addresses(m); },
        [this](const credentials_reloaded& m) { renew_tls(credentials_ = m.credentials); },
    };
  }

private:
  struct waiting_request {
    caf::response_promise promise;
    std::size_t signature = 0;
  };
  struct connection {
    stream* socket = nullptr;
    host_connection protocol;
    std::uint64_t received_bytes = 0; ///< Those that the core knows of.
  };

  caf::response_promise take(handle_request& m) {
    auto promise = make_response_promise();
    waiting_.emplace(++last_waiter_, waiting_request{promise, m.signature});
    step(handle_event::request{last_waiter_, m.actor, m.signature, std::move(m.fields)});
    return promise;
  }

  template <class Event>
  void step(Event event) {
    request_end_of_turn();
    execute(core_->step(std::move(event), clock().now()));
  }

  // On a thin link, one record of TLS may take longer to arrive than the core waits for a sign of life.
  void end_turn() override {
    const auto now = clock().now();
    for (auto& [host, each] : connections_)
      if (std::exchange(each.received_bytes, each.socket->received_bytes()) != each.socket->received_bytes())
        execute(core_->step(handle_event::alive{host}, now));
    execute(core_->step(handle_event::flush{}, now));
  }

  void execute(handle_output out) {
    for (const auto host : out.closes)
      connections_.extract(host).mapped().socket->close();
    for (auto& [host, bytes] : out.messages) {
      auto& to = connections_.at(host);
      to.protocol.channel().send(link_frame::client_message, std::move(bytes));
      write(to);
    }
    for (const auto& [waiter, how] : out.replies)
      reply(waiting_.extract(waiter).mapped(), how);
    if (out.has_ended)
      return quit();
    if (out.timer)
      delayed_send(this, std::max(*out.timer - clock().now(), duration::zero()), handle_due{*out.timer});
    for (const auto name : out.lookups)
      look_up(name);
    for (const auto& [host, address] : out.dials)
      dial(host, address);
  }

  // Certificates go by the system's clock, as OpenSSL does.
  void warn_of_expiry() {
    if (!credentials_ || credentials_->expiry_warning(std::time(nullptr)).empty())
      return;
    const auto words = "this client's certificate is valid only until " + tls::date_of(credentials_->expires_at())
        + "; replace it, and call troupe::reload_certificates";
    if (expiry_warnings_.times(words, clock().now()) > 0)
      logs().warn("event=certificate_expires words={}", in_log_quotes(words));
  }

  void reply(waiting_request& to, const outcome& how) try {
    if (how.refused)
      return to.promise.deliver(typed_parts::error_of(*how.refused, how.answer));
    const auto fields = std::string_view{how.answer}.substr(1);
    if (how.answer.front() == static_cast<char>(typed_parts::reply_kind::value))
      return seam::deliver(to.promise, signatures_[to.signature].decode_reply(fields));
    auto error = seam::unpack_error(fields);
    to.promise.deliver(error ? std::move(error) : caf::make_error(caf::sec::runtime_error, "the handler has failed"));
  } catch (...) {
    const auto words = "the request has run, but its reply does not fit this client: " + current_exception_text();
    to.promise.deliver(caf::make_error(caf::sec::runtime_error, words));
  }

  // -- sockets
  // ---------------------------------------------------------------------------------------------------------

  void look_up(std::size_t name) {
    if (auto numeric = numeric_addresses(addresses_[name]); !numeric.empty())
      note_addresses({name, std::move(numeric), {}});
    else
      spawn_resolver(system(), addresses_[name], name, caf::actor_cast<lookup_asker>(this));
  }

  void note_addresses(const addresses_resolved& m) {
    if (m.addresses.empty())
      return step(handle_event::looked_up{m.attempt, std::unexpected{m.trouble}});
    std::vector<std::string> all(m.addresses.size());
    std::ranges::transform(m.addresses, all.begin(), [](const socket_address& each) { return to_string(each); });
    step(handle_event::looked_up{m.attempt, std::move(all)});
  }

  void dial(std::size_t host, const std::string& address) {
    link_options options;
    options.dead_after = host_watch::dial_deadline; // The kernel then gives up only after the core.
    const auto numeric = numeric_addresses(parse_endpoint(address).value_or(endpoint{}));
    const auto begun = numeric.empty() ? std::unexpected{"it is no address"} : begin_connect(numeric.front(), options);
    if (!begun)
      return step(handle_event::disconnected{host, {.words = begun.error()}});
    auto& socket = add_stream(*begun);
    socket.tag = host;
    if (credentials_)
      socket.start_tls(credentials_, tls::to_any_node(cluster_));
    write(connections_.emplace(host, connection{&socket, host_connection{cluster_}}).first->second);
  }

  static void write(connection& to) {
    to.protocol.channel().fill(to.socket->output(), to.socket->unsent());
    to.socket->flush();
  }

  void hear(stream& from, std::string_view bytes) override {
    const std::size_t host = from.tag;
    auto out = connections_.at(host).protocol.step(bytes);
    request_end_of_turn();
    if (out.is_accepted)
      step(handle_event::connected{host});
    for (const auto& each : out.messages)
      if (!from.is_closed())
        step(handle_event::received{host, each});
    if (out.end && !from.is_closed())
      disconnect(from, *std::move(out.end));
  }

  // A shrinking backlog shows that the host reads. A few bytes that fit into the kernel's buffer do not.
  void hear_taken(stream& by, std::size_t /*bytes*/) override {
    auto& own = connections_.at(by.tag);
    if (by.unsent() > 0 || own.protocol.channel().queued_bytes() > 0)
      step(handle_event::alive{by.tag});
    write(own);
  }

  void lose(stream& lost) override {
    const bool was_answered_plainly = lost.tls_session() != nullptr && lost.tls_session()->was_answered_plainly();
    disconnect(lost, connections_.at(lost.tag).protocol.trouble_at_end(lost.tls_trouble(), was_answered_plainly));
  }

  void disconnect(stream& socket, host_trouble why) {
    socket.close();
    connections_.erase(socket.tag);
    step(handle_event::disconnected{socket.tag, std::move(why)});
  }

  std::vector<endpoint> addresses_;
  std::string cluster_;
  tls::shared_credentials credentials_; ///< Null without TLS.
  client_signatures signatures_;
  std::unique_ptr<handle_core> core_;
  std::map<std::size_t, connection> connections_; ///< By host.
  std::unordered_map<std::uint64_t, waiting_request> waiting_;
  std::uint64_t last_waiter_ = 0;
  log_throttle expiry_warnings_{std::chrono::hours{24}};
};

/// Returns the files with absolute paths, which also hold after a `chdir`.
tls_files checked_certificates(tls_files files) {
  auto& [certificate, key, ca, crl] = files;
  if (!(certificate + key + ca + crl).empty() && (certificate.empty() || key.empty() || ca.empty()))
    throw std::invalid_argument{"connect: certificates need a certificate, its key and a ca. "
                                "troupe cert makes all three"};
  for (auto* path : {&certificate, &key, &ca, &crl})
    if (!path->empty())
      *path = std::filesystem::absolute(*path).string();
  return files;
}

} // namespace

void typed_parts::reload_handle_certificates(const caf::actor& handle) {
  const auto* front =
      handle ? dynamic_cast<const handle_front*>(caf::actor_cast<caf::abstract_actor*>(handle)) : nullptr;
  if (front == nullptr)
    throw std::invalid_argument{"reload_certificates: this is no handle from troupe::connect"};
  front->reload_certificates();
}

caf::actor typed_parts::spawn_handle(caf::actor_system& system, const std::vector<std::string>& addresses,
                                     const connect_options& options, std::vector<client_signature> signatures) {
  if (addresses.empty())
    throw std::invalid_argument{"connect: there is no address. Name each host as HOST:PORT"};
  if (options.timeout <= duration::zero())
    throw std::invalid_argument{"connect: timeout must be positive"};
  if (options.cluster.empty() || options.cluster.size() > longest_cluster_name)
    throw std::invalid_argument{"connect: cluster must have 1 to 255 bytes. Give the hosts' config.cluster"};
  std::vector<endpoint> parsed;
  for (const auto& each : addresses) {
    const auto where = parse_endpoint(each);
    if (!where || where->port == 0)
      throw std::invalid_argument{"connect: \"" + without_password(each)
                                  + "\" is no address; HOST:PORT or [V6]:PORT is"};
    parsed.push_back(*where);
  }
  auto certificates = checked_certificates(options.certificates);
  std::vector<std::string> names;
  names.reserve(signatures.size());
  for (const auto& each : signatures)
    names.push_back(each.name);
  const logger_guard guard;
  const auto session = spawn_at<handle_session, caf::actor>(
      system, placement::detached, std::move(parsed), options.cluster, credentials_of(certificates), signatures,
      std::make_unique<handle_core>(addresses, std::move(names), options.timeout, std::random_device{}()));
  auto front = system.spawn<handle_front>(session, std::move(signatures), std::move(certificates));
  front->attach_functor([session] { caf::anon_send(session, handle_event::released{}); });
  return front;
}

} // namespace troupe
