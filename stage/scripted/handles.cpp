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
  for (auto& each : out.messages) {
    auto& over = connections_[each.host];
    travel(over, [relay = over.relay, port = over.port, bytes = std::move(each.bytes)] {
      seam::send_as(relay, port, caf::make_message(handle_protocol, bytes));
    });
  }
  for (const auto& [waiter, how] : out.replies)
    clients_.end_call(nobody, *calls_.extract(waiter).mapped(), how);
  is_running_ = !out.has_ended;
  for (const auto host : out.dials) {
    connections_[host].host = host;
    travel(connections_[host], [this, host] { dial(host); });
  }
  if (out.timer)
    runtime_.at(*out.timer, [this, due = *out.timer] { step(handle_event::timer{due}); });
}

void scripted_handle::dial(std::size_t host) {
  auto& own = connections_[host];
  own.port = find_port_(hosts_[host]);
  if (!own.port)
    return step(handle_event::disconnected{host, "it is down"});
  const auto relay = [this, &own, host](caf::event_based_actor* self) -> caf::behavior {
    self->monitor(own.port);
    self->set_down_handler([this, self, &own, host](const caf::down_msg&) {
      travel(own, [this, host] { step(handle_event::disconnected{host, "its connection has ended"}); });
      self->quit();
    });
    return {[this, &own, host](std::uint64_t, const std::string& bytes) {
      travel(own, [this, host, bytes] { step(handle_event::received{host, bytes}); });
    }};
  };
  runtime_.spawn_for(nobody, [&] { own.relay = runtime_.system().spawn(relay); });
  runtime_.adopt(caf::actor_cast<caf::strong_actor_ptr>(own.relay));
  step(handle_event::connected{host});
}

// TCP sends a lost packet again, and keeps the order.
void scripted_handle::travel(connection& over, std::function<void()> arrive) {
  const auto delay = clients_.draw_delay().value_or(std::chrono::milliseconds{200});
  over.last_arrival = std::max(over.last_arrival, runtime_.now() + delay);
  runtime_.at(over.last_arrival, [this, host = hosts_[over.host], arrive = std::move(arrive)] {
    const auto waiting = held_.find(host);
    waiting != held_.end() ? waiting->second.push_back(arrive) : arrive();
  });
}

} // namespace troupe
