// The server's part of Sentinel: it follows the leader, and sends the events to this node's subscribers.
#include "app/server/server.hpp"

namespace troupe::resp {

void server::handle(event::leader_changed change) {
  node_.sentinel.set_leader(change.leader);
  update_master();
}

void server::handle(const announcements& others) {
  node_.sentinel.set_others(others);
  update_master();
}

void server::update_master() {
  const bool had_master = node_.sentinel.has_master();
  for (const auto& each : node_.sentinel.update(node_.members, node_.now))
    publish(each);
  if (node_.sentinel.has_master())
    timers_.cancel(timer_kind::no_master);
  else if (had_master)
    timers_.set(timer_kind::no_master, node_.now + sentinel::patience);
  submit();
}

void server::publish(const sentinel_event& event) {
  for (const auto id : node_.subscribers) {
    auto& one = *clients_.touch(id);
    one.core.update_login(); // Its user may have lost the channel in this very step.
    const auto& client = one.core.client();
    const auto messages = client.is_closing ? std::string{} : client.subscribed.messages_for(event, client.resp3);
    one.core.push(messages);
    note_push(one, messages.size());
  }
}

/// The other nodes may have a new leader by now, and these clients would wait for that event in vain.
void server::close_subscribers() {
  while (!node_.subscribers.empty())
    clients_.close(*clients_.find(*node_.subscribers.begin()), "it waits for events, and this node has no leader");
  timers_.set(timer_kind::no_master, node_.now + sentinel::patience);
}

} // namespace troupe::resp
