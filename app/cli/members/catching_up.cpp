#include "app/cli/members/catching_up.hpp"

#include "app/cli/node_status.hpp"

#include <iostream>
#include <thread>

namespace troupe {

exit_code wait_for_members(const status_settings& settings) {
  using namespace std::chrono_literals;
  constexpr std::string_view not_yet = "ERR not done: ";
  const auto left = [until = std::chrono::steady_clock::now() + settings.timeout] {
    return until - std::chrono::steady_clock::now();
  };
  std::string told;
  bool was_reached = false;
  for (; left() > 0s; std::this_thread::sleep_for(50ms)) {
    auto client = resp_client::connect(settings.at, left(), settings.access.credentials);
    was_reached = was_reached || client.is_open();
    const auto refused = log_in(client, settings.access, left());
    const auto answer = refused
        ? resp_reply{refused->reached ? resp_reply::kind::error : resp_reply::kind::lost, refused->why, 0, {}}
        : client.call({"TROUPE", "WAIT"}, left());
    if (answer.is_ok())
      return exit_code::ok;
    const bool lags = answer.text.starts_with(not_yet);
    const auto why = server_error(answer.text.substr(lags ? not_yet.size() : 0));
    if (client.has_tls_failed()
        || !(lags || answer.is_lost() || answer.is_error("LOADING") || answer.is_error("CLUSTERDOWN"))) {
      std::cerr << "troupe status: " << to_string(settings.at) << ": " << why << '\n';
      return exit_code::failed;
    }
    if (why != told && (left() > 0s || told.empty()))
      std::cerr << "troupe status: waiting: " << (told = why) << '\n';
  }
  std::cerr << "troupe status: " << to_string(settings.at) << ": --timeout is over: " << told << '\n';
  return was_reached ? exit_code::failed : exit_code::unreachable;
}

} // namespace troupe
