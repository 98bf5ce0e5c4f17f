/// \file
/// What a node's replica tells its gateway, on its way there.
#pragma once

#include "app/store/waiting_calls.hpp"
#include "troupe/actors.hpp"

#include <caf/all.hpp>

#include <functional>

namespace troupe::resp {

/// The replica has something to say of clients that wait.
struct replica_news {
  commands::waiting_news news;
};

using news_listener = caf::typed_actor<caf::reacts_to<replica_news>>;

/// From now on news go there.
struct listen_for_news {
  news_listener who;
};

/// The replica works before its gateway is open: until then this keeps what matters.
using news_relay = news_listener::extend<caf::reacts_to<listen_for_news>>;

[[nodiscard]] news_relay spawn_news_relay(caf::actor_system& system);

/// What the replica is given to call: it may do so from any thread.
[[nodiscard]] std::function<void(const commands::waiting_news&)> teller_of(const news_relay& relay);

} // namespace troupe::resp

TROUPE_LOCAL_MESSAGE(resp::replica_news)
TROUPE_LOCAL_MESSAGE(resp::listen_for_news)
