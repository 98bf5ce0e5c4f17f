#include "app/cli/members/joining.hpp"

#include "app/cli/resp_client.hpp"
#include "persistence/data_directory.hpp"

#include <iostream>
#include <thread>

namespace troupe {

join_ticket check_ticket(const node_settings& node, const tls::shared_credentials& credentials) {
  using namespace std::chrono_literals;
  const auto& ticket = *node.ticket;
  const auto& at = node.join;
  const auto noted = data_directory::read_identity(*real_file_system(), node.data_directory);
  if (noted && noted->ticket.empty())
    return ticket;
  auto client = resp_client::connect(at, 10s, credentials);
  resp_reply answer;
  for (int tries = 0; tries < 20; ++tries) { // A follower learns of a ticket a moment after the operator has it.
    answer = client.call({"TROUPE", "JOIN", std::to_string(ticket.id.value()), ticket.secret}, 10s);
    if (answer.text.find("no such ticket") == std::string::npos)
      break;
    std::this_thread::sleep_for(100ms);
  }
  if (node.client_password.empty() && client.call({"PING"}, 1s).is_error("NOAUTH"))
    std::cerr << "troupe node: warning: " << to_string(at)
              << " wants a password, and this node has none of its own; give it the same --password-file\n";
  if (const auto checked = parse_ticket(answer.text);
      checked && checked->id == ticket.id && checked->members.cluster_id == ticket.members.cluster_id)
    return *checked;
  if (noted)
    return ticket; // This very disk may have used it, and crashed before it heard so.
  const auto words =
      "--join " + to_string(at) + ": " + in_plain(answer.text.substr(answer.is_error("ERR") ? 4 : 0), 400);
  if (answer.is_error("DENIED"))
    throw join_error{exit_code::failed,
                     "--join " + to_string(at) + " takes TLS only; give --tls-cert, --tls-key and --tls-ca"};
  if (answer.is_lost())
    throw join_error{exit_code::unreachable,
                     words + "; give a member's client address, or leave --join out: the ticket names the members"};
  throw join_error{exit_code::failed,
                   words + "; check the address, or get a new ticket with troupe member add or replace"};
}

} // namespace troupe
