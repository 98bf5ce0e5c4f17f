#include "app/server/replica_relay.hpp"

namespace troupe::resp {

namespace {

struct relay_state {
  replica_listener to;
  // The last ones that came before the listener.
  commands::users_changed users;
  commands::entry_due due;
  commands::settings_changed settings;
};

replica_relay::behavior_type relay(replica_relay::stateful_pointer<relay_state> self) {
  return {
      [self](const replica_report& m) {
        if (self->state.to)
          return self->send(self->state.to, m);
        if (const auto* users = commands::find_event<commands::users_changed>(m.events))
          self->state.users = *users;
        if (const auto* due = commands::find_event<commands::entry_due>(m.events))
          self->state.due = *due;
        if (const auto* settings = commands::find_event<commands::settings_changed>(m.events))
          self->state.settings = *settings;
      },
      [self](const listen_to_replica& m) {
        self->state.to = m.who;
        self->send(
            m.who,
            replica_report{{self->state.users, commands::state_replaced{}, self->state.due, self->state.settings}});
      },
  };
}

} // namespace

replica_relay spawn_replica_relay(caf::actor_system& system) {
  return system.spawn(relay);
}

std::function<void(const commands::replica_events&)> notifier_of(const replica_relay& relay) {
  return [relay](const commands::replica_events& events) { caf::anon_send(relay, replica_report{events}); };
}

} // namespace troupe::resp
