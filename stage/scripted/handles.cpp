#include "stage/scripted/handles.hpp"

#include "messages/text.hpp"

#include <utility>

namespace troupe {

namespace {

std::vector<std::string> names_of_hosts(const std::vector<peer_id>& hosts) {
  std::vector<std::string> names;
  names.reserve(hosts.size());
  for (const auto id : hosts)
    names.push_back("peer " + text(id));
  return names;
}

/// Scripted peers skip the founding, so their cluster has no id. A handle would wait for one.
std::string with_cluster_id(const std::string& bytes) {
  auto message = decode_handle_message(bytes);
  auto* status = std::get_if<host_status>(&message);
  if (status == nullptr)
    return bytes;
  status->cluster.id = 1;
  return encode(*status);
}

} // namespace

template <class Event>
void scripted_handle::step(Event event) {
  if (is_running_)
    execute(core_.step(std::move(event), runtime_.now()));
  if (is_running_)
    execute(core_.step(handle_event::flush{}, runtime_.now()));
}

scripted_handle::scripted_handle(stage_runtime& runtime, scripted_clients& clients, const std::vector<peer_id>& hosts,
                                 port_finder find_port, duration timeout)
    : runtime_{runtime}, clients_{clients}, hosts_{hosts},
      find_port_{std::move(find_port)}, core_{names_of_hosts(hosts), {}, timeout}, connections_(hosts.size()) {
  step(handle_event::flush{});
}

std::shared_ptr<const scripted_call> scripted_handle::call(std::string content) {
  auto made = clients_.begin_call(nobody, content);
  calls_.emplace(made->invoked, made);
  step(handle_event::request{made->invoked, 1, std::nullopt, std::move(content)});
  return made;
}

void scripted_handle::close() {
  is_usable_ = false;
  step(handle_event::released{});
}

void scripted_handle::cut(peer_id host, bool is_cut) {
  if (is_cut)
    held_.try_emplace(host);
  else if (const auto waiting = held_.extract(host))
    for (const auto& arrive : waiting.mapped())
      arrive();
}

void scripted_handle::execute(handle_output out) {
  for (const auto host : out.closes) {
    ++connections_[host].closes;
    if (const auto address = std::exchange(connections_[host].address, nullptr))
      caf::anon_send_exit(address->outlet, caf::exit_reason::user_shutdown);
  }
  for (auto& each : out.messages) {
    const auto& over = connections_[each.host];
    travel(each.host, [port = over.port, message = client_message{over.address, std::move(each.bytes)}] {
      caf::anon_send(port, client_messages{{message}});
    });
  }
  for (const auto& [waiter, how] : out.replies)
    clients_.end_call(nobody, *calls_.extract(waiter).mapped(), how);
  is_running_ = !out.has_ended;
  for (const auto& [host, address] : out.dials)
    travel_while_open(host, [this, host] { dial(host); });
  if (out.timer)
    runtime_.at(*out.timer, [this, due = *out.timer] { step(handle_event::timer{due}); });
  for (const auto name : out.lookups) // Each name has one address, so it has the number of its host.
    step(handle_event::looked_up{name, names_of_hosts({hosts_[name]})});
}

void scripted_handle::dial(std::size_t host) {
  auto& own = connections_[host];
  own.port = find_port_(hosts_[host]);
  if (!own.port)
    return step(handle_event::disconnected{host, {.words = "it is down"}});
  const auto relay = [this, host, port = own.port](client_outlet::pointer self) -> client_outlet::behavior_type {
    self->monitor(port);
    self->set_down_handler([this, self, host](const caf::down_msg&) {
      travel_while_open(host, [this, host] {
        step(handle_event::disconnected{host, {.words = "its connection has ended"}});
      });
      self->quit();
    });
    return {[this, host](const client_message& m) {
      if (m.client == connections_[host].address)
        travel_while_open(host, [this, host, bytes = with_cluster_id(m.bytes)] {
          step(handle_event::received{host, bytes});
        });
    }};
  };
  runtime_.spawn_for(nobody, [&] { own.address = std::make_shared<client_address>(runtime_.system().spawn(relay)); });
  runtime_.adopt(caf::actor_cast<caf::strong_actor_ptr>(own.address->outlet));
  step(handle_event::connected{host});
}

void scripted_handle::travel_while_open(std::size_t host, std::function<void()> arrive) {
  travel(host, [this, host, closes = connections_[host].closes, arrive = std::move(arrive)] {
    if (connections_[host].closes == closes)
      arrive();
  });
}

// TCP sends a lost packet again, and keeps the order.
void scripted_handle::travel(std::size_t host, std::function<void()> arrive) {
  auto& over = connections_[host];
  const auto delay = clients_.draw_delay().value_or(std::chrono::milliseconds{200});
  over.last_arrival = std::max(over.last_arrival, runtime_.now() + delay);
  runtime_.at(over.last_arrival, [this, id = hosts_[host], arrive = std::move(arrive)] {
    const auto waiting = held_.find(id);
    waiting != held_.end() ? waiting->second.push_back(arrive) : arrive();
  });
}

} // namespace troupe
