#include "app/cli/members/catching_up.hpp"

#include "app/cli/cluster_table.hpp"
#include "app/cli/members/applied_watch.hpp"
#include "app/cli/real_time.hpp"
#include "app/cli/tool_client.hpp"
#include "messages/phrases.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <expected>
#include <iostream>
#include <set>
#include <thread>

namespace troupe {

namespace {

/// Prints each problem once. `printed` has their subjects.
void print_new_problems(tool_client& client, std::set<std::string>& printed) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{2};
  const auto reply = status_in(client.call_any({"TROUPE", "STATUS"}, deadline).replies.front());
  const auto* status = std::get_if<node_status>(&reply);
  if (status == nullptr || !status->waits_for.empty()) // The reply to TROUPE WAIT names what the founding lacks.
    return;
  for (const auto& each : problems_in(*status))
    if (printed.insert(each.subject).second)
      std::cerr << "troupe status: problem: " << each.text << "\ntroupe status: remedy: " << each.remedy << '\n';
}

/// Returns the last status of the node that it has asked, once nothing is missing.
std::expected<node_status, exit_code> wait_at(const endpoint_list& at, const status_settings& settings, instant until) {
  using namespace std::chrono_literals;
  constexpr std::string_view not_yet = phrases::not_done;
  const auto began = now();
  const auto left = [until] { return until - now(); };
  tool_client client{at, settings.access, settings.timeout};
  client.allow_http();
  applied_watch watch;
  std::string told;
  instant quiet_until = began + 2s; // The usual wait for reports needs no line, and neither does each new number.
  std::set<std::string> problems;
  for (; left() > 0s; std::this_thread::sleep_for(50ms)) {
    // TROUPE WAIT checks links, disks and logs, and makes all members report.
    auto result = client.call_any({"TROUPE", "WAIT"}, until);
    const auto waited = now() - began;
    // Each call asks for newer entries, which a slow disk never has. The goal of `watch` stays where it is.
    if (const auto& reply = result.replies.front();
        reply.is_ok() || reply.text.find(phrases::lacks_entries) != std::string::npos)
      result = client.call_any({"TROUPE", "STATUS"}, until);
    const auto& answer = result.replies.front();
    if (const auto status = read_status(answer.text)) {
      auto missing = watch.step(*status, waited);
      if (missing.empty())
        return *status;
      told = std::move(missing);
      if (now() >= quiet_until) {
        quiet_until = now() + 2s;
        std::cerr << "troupe status: waiting: " << told << '\n';
        print_new_problems(client, problems);
      }
      continue;
    }
    const bool lags = answer.text.starts_with(not_yet);
    const auto why = server_error(answer.text.substr(lags ? not_yet.size() : 0));
    if (result.outcome == try_outcome::untrusted || (result.outcome == try_outcome::replied && !lags)) {
      std::cerr << "troupe status: " << to_string(result.from) << ": " << why << '\n'
                << ignored_password_hint(settings.access, why);
      return std::unexpected{exit_code::failed};
    }
    if (why != told && (left() > 0s || told.empty()))
      std::cerr << "troupe status: waiting: " << (told = why) << '\n';
    if (lags || answer.is_error("CLUSTERDOWN"))
      print_new_problems(client, problems);
  }
  std::cerr << "troupe status: " << to_string(at) << ": --timeout is over: " << told << '\n';
  return std::unexpected{client.has_connected() ? exit_code::failed : exit_code::unreachable};
}

/// An address of --at may be that of a retired host.
bool is_host_among(const nlohmann::json& members, const endpoint& at, const status_settings& settings) {
  tool_client client{{at}, settings.access, std::min<duration>(settings.timeout, std::chrono::seconds{10})};
  client.allow_http();
  const auto status = client.choose();
  if (const auto* none = std::get_if<no_status>(&status)) {
    std::cerr << "troupe status: " << to_string(at) << ": its groups are not checked: " << none->why << '\n';
    return false;
  }
  return std::ranges::any_of(
      members, [&](const auto& each) { return each.at("id") == std::get<node_status>(status).id.value(); });
}

} // namespace

// Only a `group_host` itself knows which of its replicas run. So each one of --at is asked, at least once.
exit_code wait_for_members(const status_settings& settings) {
  const auto until = now() + settings.timeout;
  const auto first = wait_at(settings.at, settings, until);
  if (!first)
    return first.error();
  const auto json = nlohmann::json::parse(first->json);
  for (const auto& each : json.contains("hosted_groups") && settings.at.size() > 1 ? settings.at : endpoint_list{})
    if (is_host_among(json.at("members"), each, settings)
        && !wait_at({each}, settings, std::max(until, now() + std::chrono::seconds{1})))
      return exit_code::failed;
  return exit_code::ok;
}

} // namespace troupe
