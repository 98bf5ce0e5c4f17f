#include "app/server/group_client.hpp"

#include "app/users/confirmations.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

namespace {

constexpr auto between_user_polls = std::chrono::seconds{1};
constexpr duration probe_validity = std::chrono::seconds{1};

} // namespace

void group_client::receive(const operation_outcome& ended) {
  if (ended.tag.client == own_users)
    return receive_users(ended);
  is_probing_ = false;
  probed_at_ = ended.refused ? std::nullopt : std::optional{node_.now};
}

// -- the peer's status -----------------------------------------------------------------------------------------------

void group_client::fetch_status(std::uint64_t client) {
  status_wanted_.push_back(client);
  request_status();
}

void group_client::request_status() {
  if (std::exchange(awaits_status_, true))
    return;
  status_requested_ = std::exchange(status_wanted_, {});
  out_.add(action::ask_state{});
}

std::vector<std::uint64_t> group_client::end_status_request() {
  awaits_status_ = false;
  auto clients = std::exchange(status_requested_, {});
  if (!status_wanted_.empty())
    request_status();
  return clients;
}

std::vector<std::uint64_t> group_client::lose_peer() {
  node_.has_peer = false;
  return std::exchange(status_wanted_, {});
}

// -- users -----------------------------------------------------------------------------------------------------------

// A node whose replica lags, or whose disk is full, learns of deleted users only by asking.
void group_client::poll_users() {
  if (awaits_users_ || !node_.has_peer)
    return;
  awaits_users_ = true;
  users_asked_at_ = node_.now;
  reported_users_ = node_.access.table().version();
  submissions_.add(root_store, operation::query, {own_users},
                   users::confirming_query(reported_users_, node_.home.node));
}

void group_client::poll_users_when_due() {
  const auto due = next_user_poll();
  if (due && *due > node_.now)
    timers_.set(timer_kind::users, *due);
  else if (due)
    poll_users();
}

// A node with clients keeps its lease, so that a quiet client's command need not wait for one.
// A refused query renews nothing. The next one then counts from its start, so that refusals cause no busy loop.
std::optional<instant> group_client::next_user_poll() const {
  if (!node_.clients.empty() && !node_.is_stopping && node_.members.members.size() > 1)
    return std::max(node_.access.renewal_due_at(), users_asked_at_ + access_control::between_renewals);
  if (!node_.access.knows_users() || node_.access.table().version() > 0)
    return users_answered_at_ + between_user_polls;
  return std::nullopt;
}

void group_client::receive_users(const operation_outcome& ended) {
  if (!ended.refused) {
    node_.access.update(users::read_answer(ended.answer, node_.access.table()).table, true);
    node_.access.renew(users_asked_at_, node_.now);
  }
  awaits_users_ = false;
  users_answered_at_ = node_.now;
  if (!ended.refused && !node_.access.is_confirmed())
    poll_users();
  else
    poll_users_when_due();
}

// -- probes ----------------------------------------------------------------------------------------------------------

// Any query would do. The one for the users touches no key, and its answer is small.
void group_client::probe() {
  if (is_probing_ || !node_.has_peer || (probed_at_ && node_.now - *probed_at_ < probe_validity / 2))
    return;
  is_probing_ = true;
  submissions_.add(root_store, operation::query, {own_probe}, users::users_query(node_.access.table().version()),
                   {read_policy::kind::local});
}

bool group_client::can_read(instant now) const {
  return probed_at_ && now - *probed_at_ < probe_validity;
}

} // namespace troupe::resp
