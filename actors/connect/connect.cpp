// troupe/connect.hpp: the user's handle, and the actor of its session. Hosts and timers keep the second one alive.
// So only the first can show that the user has dropped the handle.
#include "troupe/connect.hpp"

#include "actors/connect/handle_core.hpp"
#include "actors/connect/probe.hpp"
#include "actors/link/url_password.hpp"
#include "actors/loop/calling_thread.hpp"
#include "actors/loop/stray_messages.hpp"
#include "actors/placement.hpp"
#include "messages/program_version.hpp"

#include <map>
#include <memory>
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
struct host_probed {
  std::size_t host = 0;
  std::expected<endpoint, std::string> found;
};

} // namespace troupe

TROUPE_LOCAL_MESSAGE(handle_request)
TROUPE_LOCAL_MESSAGE(handle_due)
TROUPE_LOCAL_MESSAGE(host_probed)
TROUPE_LOCAL_MESSAGE(handle_event::actor_exited)
TROUPE_LOCAL_MESSAGE(handle_event::released)

namespace troupe {

namespace {

using client_signatures = std::vector<typed_parts::client_signature>;

/// It also reports its senders' exits. So an exit follows that sender's last request through one mailbox.
class handle_front final : public seam::actor<caf::event_based_actor> {
public:
  handle_front(caf::actor_config& config, caf::actor session, client_signatures signatures)
      : seam::actor<caf::event_based_actor>{config}, session_{std::move(session)}, signatures_{std::move(signatures)} {}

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

  caf::actor session_;
  client_signatures signatures_;
  std::map<caf::actor_addr, std::uint64_t> senders_;
  std::uint64_t last_sender_ = 0;
};

/// It has a thread of its own. So its signs of life leave while the program's actors keep all workers busy.
class handle_session final : public on_loop<caf::event_based_actor> {
public:
  handle_session(caf::actor_config& config, caf::actor middleman, std::vector<endpoint> addresses,
                 client_signatures signatures, std::unique_ptr<handle_core> core, std::shared_ptr<prober> probes)
      : on_loop{config}, middleman_{std::move(middleman)}, addresses_{std::move(addresses)},
        signatures_{std::move(signatures)}, core_{std::move(core)}, probes_{std::move(probes)},
        hosts_(addresses_.size()) {}

  [[nodiscard]] const char* name() const override { return "troupe.handle-session"; }

  caf::behavior make_behavior() override {
    set_error_handler([](caf::scheduled_actor*, caf::error&) {});
    set_default_handler(drop_stray_message);
    set_down_handler([this](const caf::down_msg& m) { note_down(m); });
    request_end_of_turn();
    return {
        [this](handle_request& m) { return take(m); },
        [this](std::uint64_t protocol, const std::string& bytes) {
          const auto from = std::ranges::find(hosts_, caf::actor_cast<caf::actor>(current_sender()));
          if (protocol == handle_protocol && current_sender() && from != hosts_.end())
            step(handle_event::received{static_cast<std::size_t>(from - hosts_.begin()), bytes});
        },
        [this](handle_event::actor_exited& m) { step(std::move(m)); },
        [this](handle_event::released m) { step(m); },
        [this](handle_due m) { step(handle_event::timer{m.due}); },
        [this](const host_probed& m) {
          if (!has_ended_)
            m.found ? connect_to(m.host, *m.found) : lose(m.host, m.found.error());
        },
    };
  }

  void on_end() override {
    std::exchange(probes_, nullptr)->cancel(); // The middleman may keep this actor for long.
    for (const auto& each : std::exchange(hosts_, {}))
      if (each)
        demonitor(each.address());
    middleman_ = nullptr;
  }

private:
  struct waiting_request {
    caf::response_promise promise;
    std::size_t signature = 0;
  };

  /// A host may freeze right after its probe.
  static constexpr std::chrono::seconds reply_timeout{10};

  caf::response_promise take(handle_request& m) {
    auto promise = make_response_promise();
    waiting_.emplace(++last_waiter_, waiting_request{promise, m.signature});
    step(handle_event::request{last_waiter_, m.actor, m.signature, std::move(m.fields)});
    return promise;
  }

  void note_down(const caf::down_msg& m) {
    for (std::size_t host = 0; host < hosts_.size(); ++host)
      if (hosts_[host] && hosts_[host].address() == m.source)
        lose(host, "its connection has ended");
  }

  template <class Event>
  void step(Event event) {
    if (!has_ended_)
      execute(core_->step(std::move(event), clock().now()));
    request_end_of_turn();
  }

  // An actor system of CAF 0.17 never ends if its middleman is connecting then. So this actor outlasts its connects.
  void end_turn() override {
    if (!has_ended_)
      execute(core_->step(handle_event::flush{}, clock().now()));
    if (has_ended_ && connects_ == 0)
      quit();
  }

  void execute(handle_output out) {
    for (auto& each : out.messages)
      each.may_be_rejected ? ask(each) : send(hosts_[each.host], handle_protocol, std::move(each.bytes));
    for (const auto& [waiter, how] : out.replies)
      reply(waiting_.extract(waiter).mapped(), how);
    has_ended_ = out.has_ended;
    if (has_ended_)
      return;
    for (const auto host : out.dials)
      probe(host);
    if (out.timer)
      delayed_send(this, std::max(*out.timer - clock().now(), duration::zero()), handle_due{*out.timer});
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

  // The thread shares only `prober`, and sends one message.
  void probe(std::size_t host) try {
    seam::start_thread(system(), [probes = probes_, host, where = addresses_[host], asker = caf::actor{this}] {
      caf::anon_send(asker, host_probed{host, probes->probe(where)});
    });
  } catch (const std::exception& failure) {
    send(this, host_probed{host, std::unexpected{std::string{"no thread could start: "} + failure.what()}});
  }

  void connect_to(std::size_t host, const endpoint& where) {
    ++connects_;
    request(middleman_, reply_timeout, caf::connect_atom_v, where.host, where.port)
        .then(
            [this, host](const caf::node_id&, const caf::strong_actor_ptr& found, const std::set<std::string>&) {
              --connects_;
              if (!found)
                return lose(host, "no actor is published there");
              monitor(hosts_[host] = caf::actor_cast<caf::actor>(found));
              step(handle_event::connected{host});
            },
            [this, host](const caf::error& why) {
              --connects_;
              lose(host, "it is no published actor's port, or has just failed: " + compat::render(system(), why));
            });
  }

  void lose(std::size_t host, std::string why) {
    hosts_[host] = nullptr;
    step(handle_event::disconnected{host, std::move(why)});
  }

  // Only a request brings an error back. A host's status comes as a message of its own.
  void ask(handle_output::message& ping) {
    request(hosts_[ping.host], reply_timeout, handle_protocol, std::move(ping.bytes))
        .then([] {},
              [this, host = ping.host, asked = hosts_[ping.host]](const caf::error& why) {
                if (why == caf::sec::unexpected_message && hosts_[host] == asked)
                  step(handle_event::ping_rejected{host});
              });
  }

  caf::actor middleman_;
  std::vector<endpoint> addresses_;
  client_signatures signatures_;
  std::unique_ptr<handle_core> core_;
  std::shared_ptr<prober> probes_;
  std::vector<caf::actor> hosts_; ///< Null while not connected.
  std::unordered_map<std::uint64_t, waiting_request> waiting_;
  std::uint64_t last_waiter_ = 0;
  std::size_t connects_ = 0; ///< Those that the middleman has not replied to.
  bool has_ended_ = false;
};

} // namespace

caf::actor typed_parts::spawn_handle(caf::actor_system& system, caf::actor middleman,
                                     const std::vector<std::string>& addresses, const connect_options& options,
                                     std::vector<client_signature> signatures) {
  if (addresses.empty())
    throw std::invalid_argument{"connect: there is no address. Name each host as HOST:PORT"};
  if (options.timeout <= duration::zero())
    throw std::invalid_argument{"connect: timeout must be positive"};
  std::vector<endpoint> parsed;
  for (const auto& each : addresses) {
    const auto where = parse_endpoint(each);
    if (!where || where->port == 0)
      throw std::invalid_argument{"connect: \"" + without_password(each)
                                  + "\" is no address; HOST:PORT or [V6]:PORT is"};
    parsed.push_back(*where);
  }
  std::vector<std::string> names;
  for (const auto& each : signatures)
    names.push_back(each.name);
  const logger_guard guard;
  const auto session = spawn_at<handle_session, caf::actor>(
      system, placement::detached, std::move(middleman), std::move(parsed), signatures,
      std::make_unique<handle_core>(addresses, std::move(names), options.timeout), std::make_shared<prober>());
  auto front = system.spawn<handle_front>(session, std::move(signatures));
  front->attach_functor([session] { caf::anon_send(session, handle_event::released{}); });
  return front;
}

} // namespace troupe
