#include "actors/client/cluster_connection.hpp"

#include "messages/phrases.hpp"

#include <algorithm>
#include <thread>
#include <utility>

namespace troupe {

namespace {

/// A pipeline may have run if any of its commands may have. Otherwise one refusal counts for all.
try_outcome outcome_of_all(const std::vector<resp_reply>& replies) {
  for (const auto outcome : {try_outcome::lost, try_outcome::uncertain, try_outcome::refused})
    if (std::ranges::any_of(replies, [&](const auto& each) { return outcome_of(each) == outcome; }))
      return outcome;
  return try_outcome::replied;
}

} // namespace

std::vector<std::string> login_command(const std::string& user, const std::string& password) {
  if (!user.empty())
    return {"AUTH", user, password};
  return password.empty() ? std::vector<std::string>{} : std::vector<std::string>{"AUTH", password};
}

cluster_connection::cluster_connection(std::vector<endpoint> addresses, std::vector<std::string> login,
                                       tls::shared_credentials credentials, duration try_timeout)
    : addresses_{std::move(addresses)}, login_{std::move(login)}, credentials_{std::move(credentials)},
      try_timeout_{try_timeout} {}

void cluster_connection::move_to(std::size_t position) {
  position %= addresses_.size();
  if (std::exchange(position_, position) != position)
    connection_.close();
}

void cluster_connection::select(unsigned database) {
  if (std::exchange(database_, database) != database)
    connection_.close();
}

std::optional<resp_reply> cluster_connection::open(instant deadline) {
  if (connection_.is_open())
    return std::nullopt;
  const auto& at = addresses_[position_];
  if (!credentials_ && !login_.empty() && !is_loopback(at)) {
    // A forgotten CA must not send the password over the network in plain text, to a node that would refuse it.
    connection_ = resp_client::connect(at, deadline - instant::clock::now());
    auto probe = connection_.call({"PING"}, deadline - instant::clock::now());
    connection_.close(); // Protected mode may have ended the connection.
    if (probe.is_lost() || probe.text == phrases::tls_only)
      return probe;
  }
  connection_ = resp_client::connect(at, deadline - instant::clock::now(), credentials_);
  if (!connection_.is_open())
    return resp_reply{resp_reply::kind::lost, connection_.trouble()};
  has_connected_ = true;
  command_list greeting;
  if (!login_.empty())
    greeting.push_back(login_);
  if (database_ != 0)
    greeting.push_back({"SELECT", std::to_string(database_)});
  // A frozen node still accepts connections, and TLS 1.3 refuses a client only after the handshake.
  // Both should show before a command is sent, which would leave its outcome unknown.
  if (greeting.empty() && (addresses_.size() > 1 || credentials_))
    greeting.push_back({"PING"});
  auto replies = connection_.call_all(greeting, deadline - instant::clock::now());
  for (std::size_t i = 0; i < replies.size(); ++i) {
    auto& reply = replies[i];
    const bool wants_no_password = greeting[i][0] == "AUTH" && reply.is_error("ERR");
    const bool may_not_ping = greeting[i][0] == "PING" && reply.is_error("NOPERM");
    if (outcome_of(reply) != try_outcome::replied || (reply.is_error() && !wants_no_password && !may_not_ping)) {
      connection_.close();
      return std::move(reply);
    }
  }
  return std::nullopt;
}

cluster_connection::result cluster_connection::try_once(const command_list& commands, retries::deadlines until) {
  result tried{{}, try_outcome::unreachable, addresses_[position_]};
  if (const auto failure = open(until.login)) {
    tried.replies.assign(commands.size(), *failure);
    if (!failure->is_lost())
      tried.outcome = outcome_of(*failure);
    else if (connection_.has_tls_failed())
      tried.outcome = try_outcome::untrusted;
  } else {
    tried.replies = connection_.call_all(commands, until.reply - instant::clock::now());
    tried.outcome = outcome_of_all(tried.replies);
  }
  return tried;
}

cluster_connection::result cluster_connection::call(const command_list& commands, retry_policy policy,
                                                    duration timeout) {
  constexpr duration longest = std::chrono::hours{24 * 365}; // `duration::max()` must not overflow.
  retries tries{policy, addresses_.size(), try_timeout_, instant::clock::now() + std::min(timeout, longest)};
  result best;
  for (std::size_t strangers = 0;;) {
    auto tried = try_once(commands, tries.begin_try(instant::clock::now()));
    const auto pause = tries.end_try(tried.outcome, instant::clock::now());
    const auto is_foreign = [](const resp_reply& each) {
      return each.is_lost() && each.text == resp_client::other_protocol;
    };
    strangers = std::ranges::any_of(tried.replies, is_foreign) ? strangers + 1 : 0;
    // Another protocol says more than a closed port: `troupe backup` then tries HTTP.
    const bool says_less = tried.outcome == try_outcome::unreachable && strangers == 0 && tried.from != best.from
        && std::ranges::any_of(best.replies, is_foreign);
    if (tried.outcome != try_outcome::replied)
      move_to(position_ + 1);
    if (!says_less
        && (tried.outcome >= best.outcome || tried.from == best.from || (tries.may_have_run() && !policy.repeats)))
      best = std::move(tried);
    if (!pause || (strangers == addresses_.size() && !policy.waits_for_nodes))
      break;
    std::this_thread::sleep_for(*pause);
  }
  best.may_have_run = tries.may_have_run();
  return best;
}

} // namespace troupe
