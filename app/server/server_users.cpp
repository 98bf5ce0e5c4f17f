// How all connections of a node follow the cluster's users.
#include "app/server/server.hpp"

#include <utility>

namespace troupe::resp {

namespace {

constexpr auto between_user_queries = std::chrono::seconds{1};

} // namespace

void server::handle(event::learn_users) {
  polls_users_ = true;
  ask_for_users();
  submit_soon();
}

void server::follow_users() {
  const auto& access = records_.access;
  if (access.table().version() > 0 && !std::exchange(polls_users_, true))
    ask_for_users();
  if (std::exchange(users_followed_, access.generation()) == access.generation())
    return;
  for (const auto id : ids_of({})) {
    auto* one = touch(id);
    one->core.follow_users(one->replies.end());
  }
}

/// A node whose replica lags, or whose disk is full, still passes commands to the leader. It must not do so for a user
/// who was deleted long ago. A cluster without users is asked only at the start.
void server::ask_for_users() {
  if (!has_peer_)
    return;
  const auto query = users::users_query(records_.access.table().version());
  batcher_.begin(operation::query, query.size()) += query;
  batcher_.end(operation::query, users_alarm, 0);
}

void server::ask_for_users_later() {
  polls_users_ = !records_.access.knows_users() || records_.access.table().version() > 0;
  if (!polls_users_)
    return;
  alarms_.emplace(now() + between_user_queries, users_alarm);
  ask_for_alarm();
}

} // namespace troupe::resp
