#include "app/cli/tool_client.hpp"

#include "app/cli/real_time.hpp"
#include "messages/phrases.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

duration share_of(duration timeout, std::size_t addresses) {
  if (addresses == 1)
    return timeout;
  return std::min<duration>(timeout / static_cast<duration::rep>(addresses), std::chrono::seconds{10});
}

enum class usefulness { silent, error, leaderless, has_leader, preferred };

usefulness usefulness_of(const std::variant<node_status, no_status>& reply,
                         const std::function<bool(const node_status&)>& is_preferred) {
  if (const auto* none = std::get_if<no_status>(&reply)) {
    if (none->is_forbidden()) // No other node would show its status either.
      return usefulness::preferred;
    return none->reached ? usefulness::error : usefulness::silent;
  }
  const auto& status = std::get<node_status>(reply);
  if (status.leader == nobody)
    return usefulness::leaderless;
  return !is_preferred || is_preferred(status) ? usefulness::preferred : usefulness::has_leader;
}

/// A later one says more: waiting may end a refusal, but it changes no login.
enum class try_failure { unreachable, may_have_run, login, refused, none };

try_failure failure_of(const cluster_connection::result& tried) {
  switch (tried.outcome) {
  case try_outcome::unreachable: return try_failure::unreachable;
  case try_outcome::untrusted: return try_failure::login;
  case try_outcome::refused: return try_failure::refused;
  case try_outcome::replied: return is_login_refusal(tried.replies.front()) ? try_failure::login : try_failure::none;
  default: return try_failure::may_have_run;
  }
}

} // namespace

bool is_login_refusal(const resp_reply& reply) {
  return reply.is_error("WRONGPASS") || reply.is_error("NOAUTH") || reply.is_error("DENIED");
}

cluster_connection::result call_past_logins(cluster_connection& nodes, const cluster_connection::command_list& commands,
                                            retry_policy policy, duration timeout) {
  auto result = nodes.call(commands, policy, timeout);
  const auto is_refused = [&] {
    return !result.replies.empty() && std::ranges::all_of(result.replies, is_login_refusal);
  };
  for (auto left = nodes.addresses().size() - 1; left > 0 && is_refused(); --left) {
    nodes.move_to(nodes.position() + 1);
    const bool may_have_run = result.may_have_run;
    result = nodes.call(commands, policy, timeout);
    result.may_have_run |= may_have_run;
  }
  return result;
}

cluster_connection connection_to(const endpoint_list& at, const server_access& access, duration timeout) {
  return {at, access.login(), access.credentials, share_of(timeout, at.size())};
}

exit_code exit_code_of(const no_status& none) {
  if (none.why.starts_with("LOADING") || none.why.starts_with("CLUSTERDOWN"))
    return exit_code::no_leader;
  return none.reached ? exit_code::failed : exit_code::unreachable;
}

tool_client::tool_client(const endpoint_list& at, const server_access& access, duration timeout)
    : nodes_{connection_to(at, access, timeout)}, timeout_{timeout}, access_{access} {}

cluster_connection::result tool_client::try_once(const std::vector<std::string>& command, retries::deadlines until) {
  auto tried = nodes_.try_once({command}, until);
  if (auto& reply = tried.replies.front(); reply.is_lost() && reply.text == resp_client::other_protocol)
    if (auto fetched = call_over_http(tried.from, access_, http_use_, command, until.reply))
      tried.outcome = outcome_of(reply = *std::move(fetched));
  return tried;
}

std::variant<node_status, no_status> tool_client::choose(const std::function<bool(const node_status&)>& is_preferred) {
  const auto count = nodes_.addresses().size();
  std::variant<node_status, no_status> best;
  auto most_useful = usefulness::silent;
  std::size_t chosen = 0;
  std::string failures;
  bool is_login_slow = false;
  // A short first round passes a frozen node soon. The full one follows only if no node has replied.
  constexpr duration short_try = std::chrono::seconds{2};
  const auto share = share_of(timeout_, count);
  const std::size_t short_tries = count > 1 && share > 2 * short_try ? count : 0;
  for (std::size_t tries = 0; tries < short_tries + count && most_useful != usefulness::preferred; ++tries) {
    const auto i = tries % count;
    if (tries == count && most_useful != usefulness::silent)
      break;
    if (i == 0)
      failures.clear();
    nodes_.move_to(i);
    const auto deadline = now() + (short_tries == 0 ? share : tries < count ? short_try : share - short_try);
    const auto tried = try_once({"TROUPE", "STATUS"}, {deadline, deadline});
    const auto& reply = tried.replies.front();
    auto status = status_in(reply);
    if (const auto useful = usefulness_of(status, is_preferred); useful > most_useful) {
      best = std::move(status);
      most_useful = useful;
      chosen = i;
    } else if (most_useful == usefulness::silent) {
      failures += (i == 0 ? "" : "; " + to_string(tried.from) + ": ") + reply.text;
      is_login_slow |=
          !access_.login().empty() && tried.outcome == try_outcome::unreachable && reply.text == phrases::timed_out;
    }
  }
  nodes_.move_to(chosen);
  if (most_useful != usefulness::silent)
    return best;
  const auto* hint = "; a node that has had no leader since its start holds a login back: give a longer --timeout";
  return no_status{false, failures + (is_login_slow ? hint : "")};
}

cluster_connection::result tool_client::try_each(const std::vector<std::string>& command,
                                                 std::optional<instant> repeats_until) {
  const auto count = nodes_.addresses().size();
  const auto first = nodes_.position();
  cluster_connection::result best;
  auto best_at = first;
  for (auto at = first; at < first + count && (at == first || !repeats_until || now() < *repeats_until); ++at) {
    nodes_.move_to(at);
    const auto deadline = repeats_until.value_or(now() + timeout_);
    const bool is_chosen = at == first && !repeats_until;
    auto tried =
        try_once(command, {is_chosen ? deadline : std::min(deadline, now() + share_of(timeout_, count)), deadline});
    const auto failure = failure_of(tried);
    if (failure == try_failure::none || (failure == try_failure::may_have_run && !repeats_until))
      return tried;
    if (at == first || failure > failure_of(best)) {
      best = std::move(tried);
      best_at = at;
    }
  }
  nodes_.move_to(best.replies.front().is_lost() && repeats_until ? nodes_.position() + 1 : best_at);
  return best;
}

resp_reply tool_client::call(const std::vector<std::string>& command) {
  return try_each(command, std::nullopt).replies.front();
}

cluster_connection::result tool_client::call_any(const std::vector<std::string>& command, instant deadline) {
  return try_each(command, deadline);
}

std::variant<node_status, no_status> tool_client::poll_status(instant deadline) {
  auto status = status_in(call_any({"TROUPE", "STATUS"}, deadline).replies.front());
  const auto* known = std::get_if<node_status>(&status);
  if (known == nullptr || known->leader != nobody) {
    leaderless_since_.reset();
  } else if (!leaderless_since_) {
    leaderless_since_ = now();
  } else if (now() - *leaderless_since_ >= share_of(timeout_, nodes_.addresses().size()) / 2) {
    leaderless_since_.reset();
    nodes_.move_to(nodes_.position() + 1);
  }
  return status;
}

} // namespace troupe
