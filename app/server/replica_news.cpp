#include "app/server/replica_news.hpp"

#include <optional>

namespace troupe::resp {

namespace {

struct relay_state {
  news_listener to;
  std::optional<std::int64_t> due;                ///< The last one heard while nobody listened.
  std::shared_ptr<const users::user_table> users; ///< Likewise.
};

news_relay::behavior_type relay(news_relay::stateful_pointer<relay_state> self) {
  return {
      [self](const replica_news& m) {
        if (self->state.to)
          self->send(self->state.to, m);
        else if (m.news.due)
          self->state.due = m.news.due;
        if (m.news.users)
          self->state.users = m.news.users;
      },
      [self](const listen_for_news& m) {
        self->state.to = m.who;
        self->send(self->state.to, replica_news{{{}, true, self->state.due, {}, self->state.users}});
      },
  };
}

} // namespace

news_relay spawn_news_relay(caf::actor_system& system) {
  return system.spawn(relay);
}

std::function<void(const commands::waiting_news&)> teller_of(const news_relay& relay) {
  return [relay](const commands::waiting_news& news) { caf::anon_send(relay, replica_news{news}); };
}

} // namespace troupe::resp
