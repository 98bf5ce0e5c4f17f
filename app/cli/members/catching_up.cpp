#include "app/cli/members/catching_up.hpp"

#include "app/cli/cluster_table.hpp"
#include "app/cli/tool_client.hpp"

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

} // namespace

exit_code wait_for_members(const status_settings& settings) {
  using namespace std::chrono_literals;
  constexpr std::string_view not_yet = "ERR not done: ";
  const auto until = std::chrono::steady_clock::now() + settings.timeout;
  const auto left = [until] { return until - std::chrono::steady_clock::now(); };
  tool_client client{settings.at, settings.access, settings.timeout};
  std::string told;
  std::set<std::string> problems;
  for (; left() > 0s; std::this_thread::sleep_for(50ms)) {
    const auto result = client.call_any({"TROUPE", "WAIT"}, until);
    const auto& answer = result.replies.front();
    if (answer.is_ok())
      return exit_code::ok;
    const bool lags = answer.text.starts_with(not_yet);
    const auto why = server_error(answer.text.substr(lags ? not_yet.size() : 0));
    if (result.outcome == try_outcome::untrusted || (result.outcome == try_outcome::replied && !lags)) {
      std::cerr << "troupe status: " << to_string(result.from) << ": " << why << '\n';
      return exit_code::failed;
    }
    if (why != told && (left() > 0s || told.empty()))
      std::cerr << "troupe status: waiting: " << (told = why) << '\n';
    if (lags || answer.is_error("CLUSTERDOWN"))
      print_new_problems(client, problems);
  }
  std::cerr << "troupe status: " << to_string(settings.at) << ": --timeout is over: " << told << '\n';
  return client.has_connected() ? exit_code::failed : exit_code::unreachable;
}

} // namespace troupe
