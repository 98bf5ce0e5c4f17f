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

} // namespace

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

resp_reply tool_client::call(const std::vector<std::string>& command) {
  const auto deadline = now() + timeout_;
  return try_once(command, {deadline, deadline}).replies.front();
}

cluster_connection::result tool_client::call_any(const std::vector<std::string>& command, instant deadline) {
  const auto count = nodes_.addresses().size();
  for (std::size_t tries = 1;; ++tries) {
    auto tried = try_once(command, {std::min(deadline, now() + share_of(timeout_, count)), deadline});
    if (!tried.replies.front().is_lost())
      return tried;
    nodes_.move_to(nodes_.position() + 1);
    if (tries == count || now() >= deadline)
      return tried;
  }
}

} // namespace troupe
